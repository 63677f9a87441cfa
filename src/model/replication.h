// The replication settings of a keyspace, as chosen by the operator. Values only. Format:
// docs/formats/directory.md. The enum values are stored; never reuse one.
#pragma once

#include <cstdint>

namespace ostraka::model {

enum class ReplicationKind : std::uint8_t {
  consensus = 0,
  primary_backup = 1,
  chain = 2,
  leaderless = 3,
};

// What the primary waits for before it acknowledges a write.
enum class BackupMode : std::uint8_t {
  protection = 0,    // the synchronous backups, indefinitely
  availability = 1,  // the synchronous backups, unless unreachable for alone_after_ms
  performance = 2,   // only its own disk
};

// How concurrent writes to one key are resolved.
enum class ConflictRule : std::uint8_t { siblings = 0, last_writer_wins = 1 };

struct Replication {
  ReplicationKind kind = ReplicationKind::consensus;
  // For primary_backup:
  BackupMode mode = BackupMode::protection;
  std::uint8_t synchronous = 0;      // backups that a write waits for; 0 = all
  std::uint32_t alone_after_ms = 0;  // in availability mode
  // For leaderless. A quorum is the number of replicas that must respond before the reply:
  std::uint8_t read_quorum = 0;
  std::uint8_t write_quorum = 0;
  ConflictRule conflicts = ConflictRule::siblings;
  friend bool operator==(const Replication&, const Replication&) = default;
};

}  // namespace ostraka::model
