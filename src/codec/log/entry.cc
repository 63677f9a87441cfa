#include "codec/log/entry.h"

#include "base/assert.h"
#include "codec/cluster/directory.h"

#include <cstring>
#include <tuple>

namespace ostraka::codec {
namespace {

constexpr std::uint8_t kSplitFormatVersion = 1;
constexpr std::uint8_t kSplitWithEpoch = 2;
constexpr std::uint8_t kMergeFormatVersion = 1;

bool is_known_type(std::uint8_t type) {
  // An external byte may match no enumerator. The enum has a fixed type, so the cast is defined.
  // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): see above
  switch (static_cast<EntryType>(type)) {
    case EntryType::commands:
    case EntryType::register_session:
    case EntryType::advance_time:
    case EntryType::state_hash:
    case EntryType::raise_cluster_version:
    case EntryType::define_shard:
    case EntryType::split_shard:
    case EntryType::merge_shards:
    case EntryType::consistency_check:
    case EntryType::manifest_step:
      return true;
  }
  return false;
}

bool may_carry(EntryType type, std::uint32_t commands) {
  const bool has_body = type == EntryType::raise_cluster_version ||
                        type == EntryType::define_shard || type == EntryType::split_shard ||
                        type == EntryType::merge_shards || type == EntryType::consistency_check ||
                        type == EntryType::manifest_step;
  return type == EntryType::commands || commands == (has_body ? 1U : 0U);
}

void write_session(const EntryHeader& header, base::Writer& writer) {
  writer.varint(header.session.value());
  writer.varint(header.first_serial.value());
  writer.varint(header.acknowledged.value());
}

void read_session(base::Reader& in, EntryHeader& header) {
  header.session = model::SessionId(in.varint());
  header.first_serial = model::Serial(in.varint());
  header.acknowledged = model::Serial(in.varint());
}

}  // namespace

void encode_split(const ShardSplit& split, std::string& out) {
  base::Writer writer(out);
  const bool has_epoch = split.epoch != model::Epoch();
  writer.u8(has_epoch ? kSplitWithEpoch : kSplitFormatVersion);
  writer.varint(split.child.value());
  writer.bytes(split.at);
  if (has_epoch) {
    writer.varint(split.epoch.value());
  }
}

base::Result<ShardSplit> decode_split(base::ByteView encoded) {
  base::Reader in(encoded);
  const std::uint8_t version = in.u8();
  if (in.ok() && version != kSplitFormatVersion && version != kSplitWithEpoch) {
    return base::fail(base::ErrorCode::format_unknown, "split of a shard");
  }
  ShardSplit split;
  split.child = model::ShardId(in.varint());
  split.at = in.bytes();
  split.epoch = version == kSplitWithEpoch ? model::Epoch(in.varint()) : model::Epoch();
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "split of a shard");
  }
  return split;
}

void encode_merge(const ShardMerge& merge, std::string& out) {
  base::Writer writer(out);
  writer.u8(kMergeFormatVersion);
  writer.u8(static_cast<std::uint8_t>(merge.step));
  writer.varint(merge.other.value());
  writer.varint(merge.epoch.value());
  if (merge.step == MergeStep::thaw || merge.step == MergeStep::absorb) {
    writer.varint(merge.frozen_at.value());
  }
  if (merge.step == MergeStep::absorb) {
    writer.varint(merge.configuration.value());
    writer.i64(merge.log_time.as_milliseconds());
    writer.varint(merge.version);
    std::string bounds;
    encode_bounds(merge.bounds, bounds);
    writer.bytes(bounds);
  }
}

base::Result<ShardMerge> decode_merge(base::ByteView encoded) {
  base::Reader in(encoded);
  const std::uint8_t version = in.u8();
  const std::uint8_t step = in.u8();
  if (version != kMergeFormatVersion || step < 1 || step > 4) {
    return base::fail(in.ok() ? base::ErrorCode::format_unknown : base::ErrorCode::malformed,
                      "merge of shards");
  }
  ShardMerge merge;
  merge.step = static_cast<MergeStep>(step);
  merge.other = model::ShardId(in.varint());
  merge.epoch = model::Epoch(in.varint());
  if (merge.step == MergeStep::thaw || merge.step == MergeStep::absorb) {
    merge.frozen_at = model::LogIndex(in.varint());
  }
  if (in.ok() && merge.step == MergeStep::absorb) {
    merge.configuration = model::LogIndex(in.varint());
    merge.log_time = base::WallTime::from_milliseconds(in.i64());
    merge.version = in.varint();
    OSTRAKA_ASSIGN(merge.bounds, decode_bounds(in.bytes()));
  }
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "merge of shards");
  }
  return merge;
}

EntryBuilder::EntryBuilder(std::string& out) : out_(out) {}

void EntryBuilder::begin(const EntryHeader& header) {
  base::Writer writer(out_);
  writer.u8(kEntryFormatVersion);
  writer.u8(static_cast<std::uint8_t>(header.type));
  writer.u8(header.semantics_version);
  write_session(header, writer);
  writer.i64(header.log_time.as_milliseconds());
  count_offset_ = out_.size();
  writer.u32(0);
  count_ = 0;
}

void EntryBuilder::add_command(base::ByteView encoded_command) {
  OSTRAKA_ASSERT(count_offset_ != 0, "begin() comes first");
  base::Writer(out_).bytes(encoded_command);
  ++count_;
}

void EntryBuilder::set_log_time(base::WallTime log_time) {
  OSTRAKA_ASSERT(count_offset_ != 0, "begin() comes first");
  std::string time;
  base::Writer(time).i64(log_time.as_milliseconds());
  std::memcpy(out_.data() + count_offset_ - time.size(), time.data(), time.size());
}

void EntryBuilder::finish() {
  OSTRAKA_ASSERT(count_offset_ != 0, "begin() comes first");
  std::string count;
  base::Writer(count).u32(count_);
  std::memcpy(out_.data() + count_offset_, count.data(), count.size());
  count_offset_ = 0;
}

void mark_as_continuing(std::string& entry) {
  constexpr std::size_t kSemanticsOffset = 2;
  char& semantics = entry.at(kSemanticsOffset);
  semantics = static_cast<char>(static_cast<std::uint8_t>(semantics) | kContinuesTimeline);
}

void append_section(std::string& entry, base::ByteView other) {
  constexpr std::size_t kPrefixBytes = 3;  // format version, type, semantics version
  constexpr auto kCommands = static_cast<char>(EntryType::commands);
  OSTRAKA_ASSERT(entry.at(1) == kCommands && other.at(1) == kCommands &&
                     other.front() == char{kEntryFormatVersion},
                 "only commands form sections");
  base::Reader in(other.substr(kPrefixBytes));
  EntryHeader header;
  read_session(in, header);
  std::ignore = in.i64();  // the log time
  OSTRAKA_ASSERT(in.ok(), "the entry is finished");
  entry.front() = char{kEntryFormatSections};
  base::Writer writer(entry);
  write_session(header, writer);
  entry.append(other.substr(other.size() - in.remaining()));
}

base::Result<EntryHeader> EntryReader::header() {
  const std::uint8_t version = in_.u8();
  const std::uint8_t type = in_.u8();
  const std::uint8_t semantics = in_.u8();
  if (!in_.ok()) {
    return base::fail(base::ErrorCode::malformed, "log entry: too short");
  }
  has_sections_ =
      version == kEntryFormatSections && type == static_cast<std::uint8_t>(EntryType::commands);
  if ((version != kEntryFormatVersion && !has_sections_) || !is_known_type(type) ||
      (semantics & ~unsigned{kContinuesTimeline}) != kSemanticsVersion) {
    in_.mark_bad();
    return base::fail(base::ErrorCode::format_unknown, "log entry: format, type or semantics");
  }
  EntryHeader header;
  header.type = static_cast<EntryType>(type);
  header.semantics_version = semantics;
  read_session(in_, header);
  header.log_time = base::WallTime::from_milliseconds(in_.i64());
  header.command_count = in_.u32();
  // Each command takes at least one byte for its length.
  if (!in_.ok() || header.command_count > in_.remaining() ||
      !may_carry(header.type, header.command_count)) {
    in_.mark_bad();
    return base::fail(base::ErrorCode::malformed, "log entry: header");
  }
  count_ = header.command_count;
  return header;
}

base::Result<bool> EntryReader::next(base::ByteView& encoded_command) {
  while (has_sections_ && given_ == count_ && in_.ok() && !in_.finished()) {
    EntryHeader ignored;
    OSTRAKA_TRY(next_section(ignored));
  }
  return next_in_section(encoded_command);
}

base::Result<bool> EntryReader::next_section(EntryHeader& header) {
  if (!has_sections_) {
    return false;
  }
  for (; given_ < count_; ++given_) {
    std::ignore = in_.bytes();
  }
  if (in_.finished()) {
    return false;
  }
  read_session(in_, header);
  header.command_count = in_.u32();
  if (!in_.ok() || header.command_count > in_.remaining()) {
    in_.mark_bad();
    return base::fail(base::ErrorCode::malformed, "log entry: section");
  }
  count_ = header.command_count;
  given_ = 0;
  return true;
}

base::Result<bool> EntryReader::next_in_section(base::ByteView& encoded_command) {
  if (!in_.ok()) {
    return base::fail(base::ErrorCode::malformed, "log entry");
  }
  if (given_ == count_) {
    if (!has_sections_ && !in_.finished()) {
      return base::fail(base::ErrorCode::malformed, "log entry: bytes behind the last command");
    }
    return false;
  }
  encoded_command = in_.bytes();
  if (!in_.ok()) {
    return base::fail(base::ErrorCode::malformed, "log entry: command");
  }
  ++given_;
  return true;
}

}  // namespace ostraka::codec
