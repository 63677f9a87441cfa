// The manifest of a restore point: its timestamp, base, parts and files. Format:
// docs/formats/backup.md.
//
// Threads: values and pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "model/directory.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::backup {

// The part for the entire meta shard: databases 0 to 15, the directory, functions and scripts.
inline constexpr model::KeyspaceId kMetaShardPart{1};
inline constexpr std::uint32_t kMetaShardDatabases = 16;
inline constexpr std::size_t kRowKinds =
    static_cast<std::size_t>(codec::RowKind::old_keyspaces) + 1;

// Rows of these kinds are stored as a delta to the previous point; other kinds are stored in full.
[[nodiscard]] constexpr bool is_inherited(codec::RowKind kind) {
  return kind == codec::RowKind::record || kind == codec::RowKind::element;
}

// A leaderless keyspace has no snapshots. Its current rows are read from all members, after the
// sharded parts.
[[nodiscard]] inline bool is_leaderless(const model::KeyspaceRecord& keyspace) {
  return keyspace.replication.kind == model::ReplicationKind::leaderless;
}

// Whether clients are served from this keyspace rather than from the meta shard or another
// keyspace.
[[nodiscard]] inline bool is_serving_keys(const model::KeyspaceRecord& keyspace) {
  return !is_hidden(keyspace) && keyspace.phase != model::MigrationPhase::filling &&
         keyspace.phase != model::MigrationPhase::taking_over;
}

struct RowsFile {
  std::uint32_t number = 0;  // within its point, from 1
  codec::RowKind kind = codec::RowKind::record;
  std::uint64_t bytes = 0;
  std::uint64_t index_at = 0;
  std::uint64_t checksum = 0;
  std::string last_key = {};
  friend bool operator==(const RowsFile&, const RowsFile&) = default;
};

// The backup of one keyspace, or of the meta shard.
struct Part {
  model::KeyspaceRecord keyspace = {};  // for the meta shard, only `id` and `history_ms`
  codec::Timestamp since = 0;           // restorable from here to the point's timestamp
  std::uint64_t rows = 0;               // rows received from the cluster
  std::vector<RowsFile> files = {};     // the files of each kind are in key order
  // Leaderless keyspaces only: the members that were absent for some of the reads, sorted.
  std::vector<std::string> absent = {};
  friend bool operator==(const Part&, const Part&) = default;
};

// The parts that support snapshots. Leaderless parts are sorted after them.
[[nodiscard]] inline std::span<const Part> with_timestamps(std::span<const Part> parts) {
  return {parts.begin(), std::ranges::find_if(parts, is_leaderless, &Part::keyspace)};
}

// The checkpoint at which an unfinished restore point resumes.
struct Checkpoint {
  std::size_t part = 0;
  std::string position = {};
  std::string cursor = {};
  std::array<std::string, kRowKinds> last_keys = {};  // in that part, by kind; empty: no row yet
  std::int64_t saved_ms = 0;                          // by the clock of the tool
  std::uint32_t streamed = 0;                         // of the plan for that part (read_plan.h)
  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

// A keyspace that a restore point lacks, because its shared storage could not be read.
struct Omission {
  model::KeyspaceId keyspace;
  std::string problem = {};  // names the keyspace
  friend bool operator==(const Omission&, const Omission&) = default;
};

struct Manifest {
  std::string cluster = {};
  std::uint32_t number = 0;
  codec::Timestamp timestamp = 0;
  // The number of the point that this incremental backup builds on; 0 for a full backup.
  std::uint32_t base = 0;
  codec::Timestamp base_timestamp = 0;
  std::vector<Part> parts = {};  // the meta shard first
  std::optional<Checkpoint> unfinished = {};
  // The sorted names of the only keyspaces in the backup. The meta shard's part then lacks
  // databases 0 to 15. Empty: the whole cluster.
  std::vector<std::string> selected = {};
  std::vector<Omission> omitted = {};
  friend bool operator==(const Manifest&, const Manifest&) = default;

  // Returns null if the point has no such part.
  [[nodiscard]] const Part* find(model::KeyspaceId keyspace) const;
  // Total size of this point's row files.
  [[nodiscard]] std::uint64_t bytes() const;
};

// For example "2026-03-01T14:30:05.250Z"; truncated to milliseconds.
[[nodiscard]] std::string format_timestamp(codec::Timestamp timestamp);
// "databases 0 to 15", or "keyspace 'orders' (database 17)".
[[nodiscard]] std::string name_of(const model::KeyspaceRecord& keyspace);
// "keyspace 'carts' (database 23) was read without n3: …". Requires an absent member.
[[nodiscard]] std::string partial_read_warning(const Part& part);

[[nodiscard]] std::string encode(const Manifest& manifest);
// Errors: corruption, format_unknown.
[[nodiscard]] base::Result<Manifest> decode_manifest(base::ByteView encoded);
// Decodes the value of a keyspace record or shard record of the directory. Errors: malformed,
// format_unknown.
[[nodiscard]] base::Result<model::KeyspaceRecord> decode_keyspace(base::ByteView encoded);
[[nodiscard]] base::Result<model::ShardRecord> decode_shard(base::ByteView encoded);

}  // namespace ostraka::backup
