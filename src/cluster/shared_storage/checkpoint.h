// A checkpoint: an immutable object from which a shard can be opened without any of its replicas.
// It has no data rows, because the tables of its manifest have them all.
//
// Design: docs/design/0059. Format: docs/formats/tables.md. Threads: values and pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/cluster/store_state.h"
#include "model/keyspace.h"
#include "model/shard.h"
#include "storage/kv/checkpoint_rows.h"
#include "storage/tables/manifest.h"

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

namespace ostraka::cluster {

// The object is built in memory. Its size is mostly that of the locks and the stored replies.
inline constexpr std::uint64_t kCheckpointBytesMax = std::uint64_t{512} << 20;

// Of two checkpoints that hold a key, the one with the higher name is newer.
struct CheckpointName {
  model::Epoch epoch = {};
  model::ShardId shard = {};
  model::LogIndex index = {};
  std::uint64_t taken_ms = 0;  // the keyspace's record may change while the index does not
  std::uint64_t random = 0;    // so that no upload ever replaces another checkpoint
  friend auto operator<=>(const CheckpointName&, const CheckpointName&) = default;
};
[[nodiscard]] std::string name_of(const CheckpointName& name);
// None for any other name.
[[nodiscard]] std::optional<CheckpointName> parse_checkpoint_name(base::ByteView text);

struct Checkpoint {
  model::ShardId shard = {};
  model::ShardBounds bounds = {};
  // The last entry that the rows reflect.
  model::LogIndex index = {};
  model::Term term = {};
  base::WallTime log_time = {};
  base::WallTime taken = {};  // by the leader's clock; it has the writes acknowledged before
  model::KeyspaceRecord keyspace = {};
  codec::StoreState store = {};
  std::uint64_t sequence = 0;  // of the manifest
  std::set<tables::TableId> tables = {};
  kv::CheckpointRows rows = {};
};
// Whether a migration still copies keys into the keyspace, so that a checkpoint may lack old ones.
[[nodiscard]] inline bool is_being_filled(const model::KeyspaceRecord& keyspace) {
  return keyspace.phase == model::MigrationPhase::filling ||
         keyspace.phase == model::MigrationPhase::taking_over;
}

[[nodiscard]] std::string encode(const Checkpoint& checkpoint);
// Errors: object_damaged, format_unknown.
[[nodiscard]] base::Result<Checkpoint> decode_checkpoint(base::ByteView encoded);

}  // namespace ostraka::cluster
