// Background work outside apply: finds expired keys for the leader, rebuilds the expiry index after
// a split or merge, and collects garbage (old generations, orphaned elements, old versions and
// stale index entries).
//
// These writes bypass the log. They change nothing that apply or a read can see, so each replica
// runs them on its own schedule. Every call does bounded work. A step that fails, for example with
// not_in_memory, has no effect and is repeated by the next call. Threads: the shard's reactor. Not
// callable from within apply.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "storage/kv/mvcc/mvcc_garbage.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/types/collection/element_garbage.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv {

class Maintenance {
 public:
  explicit Maintenance(ShardState& state)
      : state_(state), elements_(state), mvcc_gc_(state), batch_(state.engine.new_batch()) {}

  [[nodiscard]] base::Result<std::string> expired_command(base::WallTime now, std::size_t max);
  // True when there is more to do.
  [[nodiscard]] base::Result<bool> collect_garbage(std::size_t max_keys);
  // After load().
  void reset() {
    batch_ = state_.engine.new_batch();
    sweep_from_.clear();
    front_.clear();
    expiry_resume_key_.clear();
    next_step_ = GarbageStep::old_versions;
    elements_.reset();
    mvcc_gc_.reset();
  }

 private:
  enum class GarbageStep : std::uint8_t { old_versions, elements, keys, index_entries };

  [[nodiscard]] base::Result<std::string> find_expired(base::WallTime now, std::size_t max);
  [[nodiscard]] base::Result<bool> run_garbage_steps(std::size_t max_keys);
  // Iterates over the expiry index from `from`, stopping at gaps in tombstone runs.
  [[nodiscard]] std::unique_ptr<port::EngineIterator> scan_expiry_index(
      const std::string& from) const;
  // Moves front_ back to this time if it is later.
  void note_indexed(std::int64_t expiry_ms);
  // Advances front_ to the first entry, or by a few thousand tombstones towards it.
  [[nodiscard]] base::Status find_front();
  // Whether the engine may hold garbage. Ignores buffered writes.
  [[nodiscard]] base::Result<bool> has_garbage();
  // Collects the elements of deleted collections. Returns true if more work is due now.
  [[nodiscard]] base::Result<bool> collect_elements();
  // For each keyspace with collectable generations, the first generation that may still be read.
  [[nodiscard]] base::Result<std::vector<versioned::KeyPrefix>> old_generations() const;
  // Deletes the keys of old generations.
  [[nodiscard]] base::Status collect_generations();
  // Indexes up to `budget` keys if the expiry index is incomplete.
  [[nodiscard]] base::Status build_index(std::size_t budget);
  [[nodiscard]] base::Result<bool> sweep_index(std::size_t& budget);
  // What expires at the time of an index entry; `nothing` means that the entry is stale.
  // `not_in_memory` is no error, so that one scan requests the records of all its entries at once.
  enum class ExpiryTarget : std::uint8_t { nothing, key, fields, not_in_memory };
  [[nodiscard]] base::Result<ExpiryTarget> expiry_target_at(base::ByteView index_key);
  [[nodiscard]] base::Status write();

  ShardState& state_;
  ElementGarbageCollector elements_;
  MvccGarbageCollector mvcc_gc_;
  std::unique_ptr<port::WriteBatch> batch_;
  std::string sweep_from_;  // resume key of the index sweep; empty: the beginning
  // The engine has no index entry before this key. Expired and renewed keys leave millions of
  // tombstones there, which every scan from the beginning would have to skip.
  std::string front_;
  // Where the next search for expired keys begins if the last search found none that may be
  // removed. Otherwise the keys of a migrating database would hide all others.
  std::string expiry_resume_key_;
  std::string record_;
  // collect_garbage() resumes at the step that had to wait for the disk. Otherwise the earlier
  // steps would go on to data that they must wait for too, and the later steps would never run.
  GarbageStep next_step_ = GarbageStep::old_versions;
  bool has_more_garbage_ = false;  // according to the steps before next_step_
};

}  // namespace ostraka::kv
