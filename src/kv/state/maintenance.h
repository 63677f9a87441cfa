// Work beside apply: finding expired keys for the leader, deleting what nobody can see (keys of old
// generations, elements without a collection, former rows, stale entries of the expiry index), and
// building that index behind a split.
//
// Its writes to the engine are not in the log: they change nothing that apply or a read can see, so
// each replica does them when it likes. Every call does bounded work. Threads: the shard's reactor;
// not from within apply.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "kv/mvcc/mvcc_garbage.h"
#include "kv/state/shard_state.h"
#include "kv/types/collection/element_garbage.h"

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
    elements_.reset();
    mvcc_gc_.reset();
  }

 private:
  // The expiry index from there on, with gaps.
  [[nodiscard]] std::unique_ptr<port::EngineIterator> scan_expiry_index(
      const std::string& from) const;
  // Moves front_ back to that time, unless it is earlier.
  void note_indexed(std::int64_t expiry_ms);
  // Moves front_ on to the first entry, or some thousand removed ones towards it.
  [[nodiscard]] base::Status find_front();
  // Whether there may be something to collect, asked of what the engine has.
  [[nodiscard]] base::Result<bool> has_garbage();
  // Of collections that are gone. True when there is more to do now.
  [[nodiscard]] base::Result<bool> collect_elements();
  // The first generation that somebody may read, of keyspaces that have earlier ones.
  [[nodiscard]] base::Result<std::vector<versioned::KeyPrefix>> old_generations() const;
  // Deletes keys of old generations; `budget` shrinks by the keys examined.
  [[nodiscard]] base::Status collect_generations();
  // Examines at most `budget` keys of a shard whose expiry index is not whole.
  [[nodiscard]] base::Status build_index(std::size_t budget);
  [[nodiscard]] base::Result<bool> sweep_index(std::size_t& budget);
  // What ends at the time of an entry of the expiry index; nothing: the entry is stale.
  enum class ExpiryTarget : std::uint8_t { nothing, key, fields };
  [[nodiscard]] base::Result<ExpiryTarget> expiry_target_at(base::ByteView index_key);
  [[nodiscard]] base::Status write();

  ShardState& state_;
  ElementGarbageCollector elements_;
  MvccGarbageCollector mvcc_gc_;
  std::unique_ptr<port::WriteBatch> batch_;
  std::string sweep_from_;  // where the next sweep of the index goes on; empty = at the beginning
  // The engine has no entry of the index in front of it. Keys that expire or get a new deadline
  // leave marks there by the million, which each look from the beginning would pass again.
  std::string front_;
  // Where the next look for expired keys begins, when the last one met none that may go: those of a
  // database that moves would else hide all others.
  std::string expiry_resume_key_;
  std::string record_;
};

}  // namespace ostraka::kv
