// The payload of a data entry of a shard's log: {format version, semantics version, session, first
// serial, acknowledged serial, log time, commands}. The commands of one session form a section, in
// which serials are consecutive. An entry has several sections if the leader received commands from
// several nodes. Format: docs/formats/log_entry.md.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "model/shard.h"

#include <cstdint>
#include <string>

namespace ostraka::codec {

inline constexpr std::uint8_t kEntryFormatVersion = 1;
// Since cluster version 6: an entry of commands with more than one section.
inline constexpr std::uint8_t kEntryFormatSections = 2;
inline constexpr std::uint8_t kSemanticsVersion = 1;
// A bit of the semantics version, since cluster version 6: the leader of the previous entry has
// proposed this entry too. Without it, the entry begins a timeline (storage/kv/state/lineage.h).
inline constexpr std::uint8_t kContinuesTimeline = 0x80;

enum class EntryType : std::uint8_t {
  commands = 1,
  register_session = 2,       // creates the session
  advance_time = 3,           // only advances the log time, so that keys expire in an idle shard
  state_hash = 4,             // every replica hashes its state at this index and compares
  raise_cluster_version = 5,  // the new version is stored in place of its only command
  // Defines the shard's range. Its only command is codec::encode_bounds(). Since cluster version 2.
  define_shard = 6,
  // The upper part of the shard becomes a new shard. Its only command is encode_split(). Since
  // cluster version 2.
  split_shard = 7,
  // A step in the merge of two adjacent shards. Its only command is encode_merge(). Since cluster
  // version 3.
  merge_shards = 8,
  // Every replica takes a snapshot and computes a checksum from it. Its only command is the check's
  // identifier, a varint. Since cluster version 4.
  consistency_check = 9,
  // Begins or commits a flush or compaction of a shard with shared storage. Its only command is a
  // kv::ManifestStep. Since cluster version 5.
  manifest_step = 10,
};

struct ShardSplit {
  model::ShardId child;
  std::string at;  // the child's first position
  // The epoch of the bounds on which the split was planned, so that a late request has no effect.
  // 0: any epoch, as in cluster version 2.
  model::Epoch epoch = {};
};
void encode_split(const ShardSplit& split, std::string& out);
// `encoded` must contain exactly one split. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<ShardSplit> decode_split(base::ByteView encoded);

// The numbers are stored and are never reused.
enum class MergeStep : std::uint8_t {
  freeze = 1,    // the right shard stops serving
  thaw = 2,      // the right shard resumes serving
  absorb = 3,    // the left shard takes over the keys of the right shard
  renounce = 4,  // the left shard will never absorb a merge planned for its current epoch
};

struct ShardMerge {
  MergeStep step = MergeStep::freeze;
  // The other shard: the left shard for `freeze`, the right shard for `absorb`.
  model::ShardId other = {};
  // The epoch of the left shard's bounds. That shard ignores the step if its epoch has changed.
  model::Epoch epoch = {};
  // For `thaw` and `absorb`: the index of the freeze in the right shard's log.
  model::LogIndex frozen_at = {};
  // For `absorb` only: the index of the left shard's configuration on which the merge was planned,
  // and the state of the right shard at its freeze.
  model::LogIndex configuration = {};
  model::ShardBounds bounds = {};
  base::WallTime log_time = {};
  std::uint64_t version = 0;  // no key has a later version
  friend bool operator==(const ShardMerge&, const ShardMerge&) = default;
};
void encode_merge(const ShardMerge& merge, std::string& out);
// `encoded` must contain exactly one merge step. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<ShardMerge> decode_merge(base::ByteView encoded);

struct EntryHeader {
  EntryType type = EntryType::commands;
  std::uint8_t semantics_version = kSemanticsVersion;
  model::SessionId session = {};    // the proposer; commands require it to be registered
  model::Serial first_serial = {};  // of the first command
  // The session's owner has received the replies up to this serial, so they may be dropped.
  model::Serial acknowledged = {};
  base::WallTime log_time = {};  // max(previous, leader's clock)
  std::uint32_t command_count = 0;
};

// Appends an encoded entry to `out`: header, then each command with its length.
class EntryBuilder {
 public:
  explicit EntryBuilder(std::string& out);
  void begin(const EntryHeader& header);  // command_count is filled in by finish()
  void add_command(base::ByteView encoded_command);
  [[nodiscard]] std::uint32_t command_count() const { return count_; }
  // Overrides the header's log time. Call before finish().
  void set_log_time(base::WallTime log_time);
  void finish();

 private:
  std::string& out_;
  std::size_t count_offset_ = 0;
  std::uint32_t count_ = 0;
};

// Sets kContinuesTimeline in an encoded entry.
void mark_as_continuing(std::string& entry);

// Appends the commands of `other` to `entry` as a further section. Both are finished entries of the
// type `commands`, and `other` has one section. The log time of `entry` applies to all sections.
void append_section(std::string& entry, base::ByteView other);

class EntryReader {
 public:
  explicit EntryReader(base::ByteView encoded) : in_(encoded) {}
  // Errors: malformed; format_unknown for an unknown format, type or semantics version (apply
  // stops).
  [[nodiscard]] base::Result<EntryHeader> header();
  // The next command of any section; false at the end of the entry.
  [[nodiscard]] base::Result<bool> next(base::ByteView& encoded_command);

  // For readers that need each command's session. False at the end of the section.
  [[nodiscard]] base::Result<bool> next_in_section(base::ByteView& encoded_command);
  // Skips the rest of the section. Stores the next section's session, serials and number of
  // commands in `header`, or returns false at the end of the entry.
  [[nodiscard]] base::Result<bool> next_section(EntryHeader& header);

 private:
  base::Reader in_;
  bool has_sections_ = false;
  std::uint32_t count_ = 0;
  std::uint32_t given_ = 0;
};

}  // namespace ostraka::codec
