// What one point of a backup consists of. Format: docs/formats/backup.md.
//
// Threads: values and pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "model/directory.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::backup {

// Stands for the whole home shard: databases 0 to 15, the directory, functions and scripts.
inline constexpr model::KeyspaceId kMetaShardPart{1};
inline constexpr std::uint32_t kMetaShardDatabases = 16;
inline constexpr std::size_t kRowKinds =
    static_cast<std::size_t>(codec::RowKind::old_keyspaces) + 1;

// Rows of these kinds are stored where they differ from the point before; the others each time.
[[nodiscard]] constexpr bool is_inherited(codec::RowKind kind) {
  return kind == codec::RowKind::record || kind == codec::RowKind::element;
}

// It has no moments: its rows are gathered from all members as they are, behind those of shards.
[[nodiscard]] inline bool is_leaderless(const model::KeyspaceRecord& keyspace) {
  return keyspace.replication.kind == model::ReplicationKind::leaderless;
}

// Whether clients use this keyspace, and not its database in the home shard.
[[nodiscard]] inline bool is_serving_keys(const model::KeyspaceRecord& keyspace) {
  return keyspace.phase != model::MigrationPhase::filling &&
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

// A keyspace, or the home shard.
struct Part {
  model::KeyspaceRecord keyspace = {};  // of the home shard: `id` and `history_ms`
  codec::Timestamp since = 0;           // from here to the moment of the point it can be restored
  std::uint64_t rows = 0;               // that the cluster gave
  std::vector<RowsFile> files = {};     // those of one kind in the order of their keys
  // Of a leaderless one: members without which some of it was read; sorted.
  std::vector<std::string> absent = {};
  friend bool operator==(const Part&, const Part&) = default;
};

// Where a point that is not finished goes on.
struct Place {
  std::size_t part = 0;
  std::string position = {};
  std::string cursor = {};
  std::array<std::string, kRowKinds> last_keys = {};  // of that part; empty: none came yet
  std::int64_t saved_ms = 0;                          // by the clock of the tool
  friend bool operator==(const Place&, const Place&) = default;
};

struct Manifest {
  std::string cluster = {};
  std::uint32_t number = 0;
  codec::Timestamp timestamp = 0;
  // Of the point that this one has the differences from; 0: it has everything.
  std::uint32_t base = 0;
  codec::Timestamp base_timestamp = 0;
  std::vector<Part> parts = {};  // the home shard first
  std::optional<Place> unfinished = {};
  friend bool operator==(const Manifest&, const Manifest&) = default;

  // Null: there is none.
  [[nodiscard]] const Part* find(model::KeyspaceId keyspace) const;
  // Of its own files of rows.
  [[nodiscard]] std::uint64_t bytes() const;
};

// "2026-03-01T14:30:05.250Z": the millisecond in which it lies.
[[nodiscard]] std::string format_timestamp(codec::Timestamp timestamp);
// "databases 0 to 15", or "keyspace 'orders' (database 17)".
[[nodiscard]] std::string name_of(const model::KeyspaceRecord& keyspace);
// "keyspace 'carts' (database 23) was read without n3: …". Requires somebody who was absent.
[[nodiscard]] std::string partial_read_warning(const Part& part);

[[nodiscard]] std::string encode(const Manifest& manifest);
// Errors: corruption, format_unknown.
[[nodiscard]] base::Result<Manifest> decode_manifest(base::ByteView encoded);
// A record of the directory, of a keyspace or of a shard, without its key. Errors: malformed,
// format_unknown.
[[nodiscard]] base::Result<model::KeyspaceRecord> decode_keyspace(base::ByteView encoded);
[[nodiscard]] base::Result<model::ShardRecord> decode_shard(base::ByteView encoded);

}  // namespace ostraka::backup
