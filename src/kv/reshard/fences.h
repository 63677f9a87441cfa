// The gates of a shard's keyspaces, while a database moves and afterwards, and the marks of what is
// written behind one that is leaving.
//
// A gate that has opened stays, for its epoch: a mover of the past must find nothing to do. Format:
// docs/formats/state.md; the protocol: docs/design/0020-cutting.md. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/cluster/migration_fence.h"
#include "model/ids.h"
#include "versioned/key.h"

#include <cstdint>
#include <map>
#include <string>

namespace ostraka::kv {

class ShardState;

struct MigrationFence {
  codec::FenceState state = codec::FenceState::open;
  std::uint64_t epoch = 0;
  std::uint64_t attempt = 0;
  std::uint64_t round = 0;
  versioned::KeyPrefix marked = {};  // of the stored keys when the attempt began
  bool is_invalidated = false;

  [[nodiscard]] bool marks() const {
    return state == codec::FenceState::leaving || state == codec::FenceState::closed;
  }
  [[nodiscard]] bool admits_clients() const {
    return state == codec::FenceState::open || state == codec::FenceState::leaving;
  }
};

// What the mark of a record has in front of the position. That of a row has kElementRow there.
inline constexpr char kDirtyRecordMark = 'k';

class MigrationFences {
 public:
  explicit MigrationFences(ShardState& state) : state_(state) {}

  // Errors: io_error, corruption, format_unknown.
  [[nodiscard]] base::Status load();
  // Null: there never was one.
  [[nodiscard]] const MigrationFence* find(model::KeyspaceId keyspace) const;
  // In the batch at once.
  void set(model::KeyspaceId keyspace, const MigrationFence& fence);
  // The entry of the last set().
  [[nodiscard]] model::LogIndex changed_at() const { return changed_at_; }
  // Marks do not tell of a flush, nor of a swap.
  [[nodiscard]] bool is_invalidated(model::KeyspaceId keyspace, const MigrationFence& fence) const;
  // Of a shard with bounds, which has no generations.
  void note_emptied(model::KeyspaceId keyspace);

  // Whether writes have to be marked: the one comparison that each of them pays.
  [[nodiscard]] bool marks() const { return marks_; }
  void mark_record_dirty(base::ByteView stored_key);
  // What the marks of a round begin with, in the family `meta`.
  [[nodiscard]] std::string dirty_marks_prefix(model::KeyspaceId keyspace,
                                               std::uint64_t round) const;
  void drop_dirty_marks_before(model::KeyspaceId keyspace, std::uint64_t round);

  // Marks stay with their shard, and the mover knows it by its bounds.
  [[nodiscard]] bool allows_split() const { return !marks_; }
  [[nodiscard]] bool allows_merge() const;
  // For a shard that goes on with these keys. `has_lost`: it may lack what was acknowledged.
  void copy_to(model::ShardId shard, bool has_lost) const;

 private:
  void mark(base::ByteView stored, base::ByteView kind);
  // Tells the parts that ask for every command.
  void publish();

  ShardState& state_;
  std::map<model::KeyspaceId, MigrationFence> fences_;
  bool marks_ = false;
  model::LogIndex changed_at_;
};

}  // namespace ostraka::kv
