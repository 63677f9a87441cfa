#include "storage/kv/state/shard_meta.h"

#include "base/assert.h"
#include "codec/cluster/directory.h"
#include "codec/log/configuration.h"
#include "storage/kv/state/stored_keys.h"

#include <utility>

namespace ostraka::kv {

ShardMeta::ShardMeta(model::ShardId shard, port::Engine& engine, const StateMachineOptions& options)
    : extent(options),
      shard_(shard),
      engine_(engine),
      options_(options),
      applied_key_(meta_key(shard, MetaKind::applied)) {}

base::Status ShardMeta::load_applied() {
  applied = {};
  std::string value;
  OSTRAKA_ASSIGN(const bool present, engine_.get(port::Family::meta, applied_key_, value));
  if (!present) {
    emitted_ = applied.index;
    return {};
  }
  base::Reader in(value);
  const std::uint8_t version = in.u8();
  applied.index = model::LogIndex(in.u64());
  applied.term = model::Term(in.u64());
  applied.log_time = base::WallTime::from_milliseconds(in.i64());
  if (!value.empty() && version != kMetaFormatVersion && version != kAppliedWithVersion) {
    return base::fail(base::ErrorCode::format_unknown, "applied record");
  }
  const std::uint64_t cluster_version =
      version == kAppliedWithVersion ? in.varint() : model::kClusterVersionFirst.value();
  if (!in.finished()) {
    return base::fail(base::ErrorCode::corruption, "applied record");
  }
  OSTRAKA_TRY(check_version_known(cluster_version));
  applied.cluster_version =
      model::ClusterVersion(static_cast<model::ClusterVersion::rep>(cluster_version));
  emitted_ = applied.index;
  return {};
}

base::Status ShardMeta::check_version_known(std::uint64_t version) const {
  if (version > options_.version_known.value()) {
    return base::fail(base::ErrorCode::format_unknown,
                      "the cluster is at version " + std::to_string(version) +
                          ", and this program knows none above " +
                          std::to_string(options_.version_known.value()));
  }
  return {};
}

base::Status ShardMeta::load_configuration() {
  std::string value;
  OSTRAKA_ASSIGN(const bool present,
                 engine_.get(port::Family::meta, meta_key(shard_, MetaKind::configuration), value));
  if (!present) {
    return {};
  }
  base::Reader in(value);
  const std::uint8_t version = in.u8();
  applied.configuration_index = model::LogIndex(in.u64());
  if (in.ok() && version != kMetaFormatVersion) {
    return base::fail(base::ErrorCode::format_unknown, "configuration record");
  }
  auto decoded = codec::decode_configuration(in.rest());
  if (!in.ok() || !decoded.has_value()) {
    return base::fail(base::ErrorCode::corruption, "configuration record");
  }
  applied.configuration = std::make_shared<const model::Configuration>(*std::move(decoded));
  return {};
}

base::Status ShardMeta::load_bounds() {
  extent.set_bounds({});
  extent.set_frozen(false, false);
  merge = {};
  unindexed.reset();
  if (!options_.learns_bounds) {
    return {};
  }
  std::string value;
  OSTRAKA_ASSIGN(const bool present,
                 engine_.get(port::Family::meta, meta_key(shard_, MetaKind::bounds), value));
  if (!present) {
    return {};
  }
  auto bounds = codec::decode_bounds(value);
  if (!bounds.has_value()) {
    return base::fail(bounds.error().code == base::ErrorCode::format_unknown
                          ? base::ErrorCode::format_unknown
                          : base::ErrorCode::corruption,
                      "bounds record");
  }
  extent.set_bounds(*std::move(bounds));
  return {};
}

base::Status ShardMeta::load_merge() {
  std::string value;
  OSTRAKA_ASSIGN(const bool present,
                 engine_.get(port::Family::meta, meta_key(shard_, MetaKind::merge), value));
  if (present) {
    OSTRAKA_ASSIGN(merge, decode_merge_record(value));
    extent.set_frozen(merge.freeze.has_value(), merge.freeze.has_value() && merge.freeze->absorbed);
  }
  return {};
}

base::Status ShardMeta::load_unindexed() {
  std::string value;
  OSTRAKA_ASSIGN(const bool present,
                 engine_.get(port::Family::meta, meta_key(shard_, MetaKind::unindexed), value));
  if (!present) {
    return {};
  }
  base::Reader in(value);
  const std::uint8_t version = in.u8();
  if (!in.ok() || version != kMetaFormatVersion) {
    return base::fail(in.ok() ? base::ErrorCode::format_unknown : base::ErrorCode::corruption,
                      "record of the expiry index");
  }
  unindexed = in.rest();
  return {};
}

void ShardMeta::set_configuration(port::WriteBatch& batch,
                                  std::shared_ptr<const model::Configuration> configuration,
                                  model::LogIndex index, base::ByteView encoded) {
  applied.configuration = std::move(configuration);
  applied.configuration_index = index;
  std::string value;
  encode_configuration_record(index, encoded, value);
  batch.put(port::Family::meta, meta_key(shard_, MetaKind::configuration), value);
}

void ShardMeta::set_bounds(port::WriteBatch& batch, model::ShardBounds bounds) {
  // Snapshot installation relies on this to tell a merged shard from a live one.
  const std::optional<model::ShardBounds>& before = extent.bounds();
  OSTRAKA_ASSERT(!before.has_value() ||
                     (bounds.keyspace == before->keyspace &&
                      bounds.partition == before->partition && bounds.lower == before->lower),
                 "split and merge move only the upper bound");
  OSTRAKA_ASSERT(!extent.frozen(), "the bounds of a frozen shard do not change");
  std::string value;
  codec::encode_bounds(bounds, value);
  batch.put(port::Family::meta, meta_key(shard_, MetaKind::bounds), value);
  extent.set_bounds(std::move(bounds));
}

void ShardMeta::set_merge(port::WriteBatch& batch, const MergeRecord& now) {
  OSTRAKA_ASSERT(now.version_offset >= merge.version_offset, "key versions never go back");
  OSTRAKA_ASSERT(!merge.freeze.has_value() || !merge.freeze->absorbed,
                 "an absorbed shard never serves again");
  merge = now;
  extent.set_frozen(merge.freeze.has_value(), merge.freeze.has_value() && merge.freeze->absorbed);
  std::string value;
  encode_merge_record(merge, value);
  batch.put(port::Family::meta, meta_key(shard_, MetaKind::merge), value);
}

void ShardMeta::mark_absorbed() {
  OSTRAKA_ASSERT(merge.freeze.has_value(), "only a frozen shard is absorbed");
  merge.freeze->absorbed = true;
  extent.set_frozen(true, true);
}

void ShardMeta::emit_applied(port::WriteBatch& batch) {
  if (emitted_ == applied.index) {
    return;
  }
  encode_applied(applied, record_);
  batch.put(port::Family::meta, applied_key_, record_);
  emitted_ = applied.index;
}

}  // namespace ostraka::kv
