#include "storage/kv/state/meta_record.h"

namespace ostraka::kv {
namespace {

constexpr std::uint8_t kFrozen = 1;
constexpr std::uint8_t kAbsorbed = 2;

}  // namespace

void encode_applied(const AppliedState& applied, std::string& out) {
  out.clear();
  base::Writer writer(out);
  // Until the cluster version is raised, write the old format so that an older binary can open it.
  const bool raised = applied.cluster_version > model::kClusterVersionFirst;
  writer.u8(raised ? kAppliedWithVersion : kMetaFormatVersion);
  writer.u64(applied.index.value());
  writer.u64(applied.term.value());
  writer.i64(applied.log_time.as_milliseconds());
  if (raised) {
    writer.varint(applied.cluster_version.value());
  }
}

void encode_configuration_record(model::LogIndex index, base::ByteView configuration,
                                 std::string& out) {
  out.clear();
  base::Writer writer(out);
  writer.u8(kMetaFormatVersion);
  writer.u64(index.value());
  writer.raw(configuration);
}

void encode_merge_record(const MergeRecord& merge, std::string& out) {
  out.clear();
  base::Writer writer(out);
  writer.u8(kMetaFormatVersion);
  const std::optional<model::ShardFreeze>& freeze = merge.freeze;
  writer.u8(!freeze.has_value() ? 0 : freeze->absorbed ? kFrozen | kAbsorbed : kFrozen);
  writer.varint(merge.version_offset);
  if (freeze.has_value()) {
    writer.varint(freeze->left.value());
    writer.varint(freeze->left_epoch.value());
    writer.varint(freeze->at.value());
  }
}

base::Result<MergeRecord> decode_merge_record(base::ByteView record) {
  base::Reader in(record);
  const std::uint8_t version = in.u8();
  const std::uint8_t flags = in.u8();
  if (in.ok() && version != kMetaFormatVersion) {
    return base::fail(base::ErrorCode::format_unknown, "merge record");
  }
  MergeRecord merge;
  merge.version_offset = in.varint();
  if ((flags & kFrozen) != 0) {
    model::ShardFreeze& freeze = merge.freeze.emplace();
    freeze.left = model::ShardId(in.varint());
    freeze.left_epoch = model::Epoch(in.varint());
    freeze.at = model::LogIndex(in.varint());
    freeze.absorbed = (flags & kAbsorbed) != 0;
  }
  if (!in.finished() || flags > (kFrozen | kAbsorbed) || flags == kAbsorbed) {
    return base::fail(base::ErrorCode::corruption, "merge record");
  }
  return merge;
}

void encode_unindexed(base::ByteView position, std::string& out) {
  out.clear();
  base::Writer writer(out);
  writer.u8(kMetaFormatVersion);
  writer.raw(position);
}

}  // namespace ostraka::kv
