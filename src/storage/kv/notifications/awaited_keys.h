// The keys that blocking commands wait for, and which of them were written since the last poll.
//
// A key's identifier is derived from its keyspace and position, so it survives a flush. Two keys
// may share an identifier, so a woken waiter must check its key. Not replicated. Threads: the
// shard's reactor.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"
#include "storage/kv/state/keyspaces.h"

#include <cstdint>
#include <unordered_map>
#include <vector>

namespace ostraka::kv {

class AwaitedKeys {
 public:
  // `keyspaces` outlives this object.
  explicit AwaitedKeys(const Keyspaces& keyspaces) : keyspaces_(keyspaces) {}

  // Reference-counted: each add() needs one remove().
  std::uint64_t add(model::KeyspaceId keyspace, base::ByteView position);
  void remove(std::uint64_t number);

  // Called for every write of every key; does nothing if there are no waiters.
  void note(base::ByteView stored_key) {
    if (!waits_for_.empty()) {
      note_if_awaited(stored_key);
    }
  }
  [[nodiscard]] bool has_any() const { return !waits_for_.empty(); }
  // Any awaited key may have changed.
  void note_all() { all_written_ = !waits_for_.empty(); }
  [[nodiscard]] bool has_written() const { return all_written_ || !written_.empty(); }
  [[nodiscard]] std::vector<std::uint64_t> take_written();

 private:
  void note_if_awaited(base::ByteView stored_key);

  const Keyspaces& keyspaces_;
  std::unordered_map<std::uint64_t, std::uint32_t> waits_for_;  // number of waiters
  std::vector<std::uint64_t> written_;                          // without consecutive duplicates
  // Expanded lazily: a transaction may flush thousands of times while thousands of keys are
  // awaited.
  bool all_written_ = false;
};

}  // namespace ostraka::kv
