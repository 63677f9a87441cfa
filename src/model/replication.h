// How the copies of a keyspace are kept alike: what its operator has chosen. Values only; stored as
// in docs/formats/directory.md. Numbers are stored: never re-used.
#pragma once

#include <cstdint>

namespace ostraka::model {

enum class ReplicationKind : std::uint8_t {
  consensus = 0,
  primary_backup = 1,
  chain = 2,
  leaderless = 3,
};

// What a write of a primary waits for.
enum class BackupMode : std::uint8_t {
  protection = 0,    // its synchronous backups, however long
  availability = 1,  // them, until they have been unreachable for a while
  performance = 2,   // its own disk
};

// What becomes of writes to a key of which neither has seen the other.
enum class ConflictRule : std::uint8_t { siblings = 0, last_writer_wins = 1 };

struct Replication {
  ReplicationKind kind = ReplicationKind::consensus;
  // Of primary_backup:
  BackupMode mode = BackupMode::protection;
  std::uint8_t synchronous = 0;      // backups that a write waits for; 0 = all
  std::uint32_t alone_after_ms = 0;  // in the mode availability
  // Of leaderless; copies that answer before the client is answered:
  std::uint8_t read_quorum = 0;
  std::uint8_t write_quorum = 0;
  ConflictRule conflicts = ConflictRule::siblings;
  friend bool operator==(const Replication&, const Replication&) = default;
};

}  // namespace ostraka::model
