// The payload of a data entry of a shard's log: {format version, semantics version, session, first
// serial, acknowledged serial, log time, commands}. One entry carries the commands that one node
// proposed in one turn; serials are consecutive. Format: docs/formats/log_entry.md.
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
inline constexpr std::uint8_t kSemanticsVersion = 1;

enum class EntryType : std::uint8_t {
  commands = 1,
  register_session = 2,       // the session exists from here on
  advance_time = 3,           // only moves the log time (so that expiry goes on in an idle shard)
  state_hash = 4,             // every replica hashes its state at this index and compares
  raise_cluster_version = 5,  // to the one that stands in place of its only command
  // What the shard holds: its only command is codec::encode_bounds(). Only in clusters of
  // version 2.
  define_shard = 6,
  // The upper part of the shard becomes one of its own: its only command is encode_split(). Only in
  // clusters of version 2.
  split_shard = 7,
  // A step of the merging of two neighbours: its only command is encode_merge(). Only in clusters
  // of version 3.
  merge_shards = 8,
  // Every replica takes a snapshot to compute a checksum from: its only command is the identifier
  // of the check, a varint. Only in clusters of version 4.
  consistency_check = 9,
};

struct ShardSplit {
  model::ShardId child;
  std::string at;  // the position where it begins
  // Of the bounds that it was judged by: an order that comes late does nothing. 0: whichever, as in
  // clusters of version 2.
  model::Epoch epoch = {};
};
void encode_split(const ShardSplit& split, std::string& out);
// The whole of `encoded` must be one. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<ShardSplit> decode_split(base::ByteView encoded);

// Numbers are stored: never re-used.
enum class MergeStep : std::uint8_t {
  freeze = 1,    // the right one answers nobody from here on
  thaw = 2,      // and again it does
  absorb = 3,    // the keys of the right one are the left one's from here on
  renounce = 4,  // the left one will never absorb what was judged by its present epoch
};

struct ShardMerge {
  MergeStep step = MergeStep::freeze;
  // The other of the two: the left one of `freeze`, the right one of `absorb`.
  model::ShardId other = {};
  // Of the left one's bounds. The left one does nothing when it has another one by now.
  model::Epoch epoch = {};
  // What follows is of `thaw` and `absorb`: where the right one's log has its freeze.
  model::LogIndex frozen_at = {};
  // Of `absorb` only: the left one's configuration that was judged, by its index; and the right one
  // as it was frozen.
  model::LogIndex configuration = {};
  model::ShardBounds bounds = {};
  base::WallTime log_time = {};
  std::uint64_t version = 0;  // no key has a later one
  friend bool operator==(const ShardMerge&, const ShardMerge&) = default;
};
void encode_merge(const ShardMerge& merge, std::string& out);
// The whole of `encoded` must be one. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<ShardMerge> decode_merge(base::ByteView encoded);

struct EntryHeader {
  EntryType type = EntryType::commands;
  std::uint8_t semantics_version = kSemanticsVersion;
  model::SessionId session = {};    // who proposed; commands only when it is registered
  model::Serial first_serial = {};  // of the first command
  // replies up to here have arrived at the session's owner and may be forgotten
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
  // In the place of the header's; before finish().
  void set_log_time(base::WallTime log_time);
  void finish();

 private:
  std::string& out_;
  std::size_t count_offset_ = 0;
  std::uint32_t count_ = 0;
};

class EntryReader {
 public:
  explicit EntryReader(base::ByteView encoded) : in_(encoded) {}
  // Errors: malformed; format_unknown for an unknown format, type or semantics version (apply
  // stops).
  [[nodiscard]] base::Result<EntryHeader> header();
  // The next command; false at the end.
  [[nodiscard]] base::Result<bool> next(base::ByteView& encoded_command);

 private:
  base::Reader in_;
  std::uint32_t count_ = 0;
  std::uint32_t given_ = 0;
};

}  // namespace ostraka::codec
