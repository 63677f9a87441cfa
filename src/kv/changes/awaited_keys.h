// Keys that somebody waits for, and which of them were written since anybody asked.
//
// A key is known by a number that its keyspace and position give, so that it stays the same when
// the keyspace is emptied. Two keys may share one: whoever is told looks at the key. Not part of
// the state. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "kv/state/keyspaces.h"
#include "model/ids.h"

#include <cstdint>
#include <unordered_map>
#include <vector>

namespace ostraka::kv {

class AwaitedKeys {
 public:
  // The keyspaces outlive it.
  explicit AwaitedKeys(const Keyspaces& keyspaces) : keyspaces_(keyspaces) {}

  // As often as remove().
  std::uint64_t add(model::KeyspaceId keyspace, base::ByteView position);
  void remove(std::uint64_t number);

  // Of a key as it is stored. Called for every write of every key: nothing is done while nobody
  // waits.
  void note(base::ByteView stored_key) {
    if (!waits_for_.empty()) {
      note_if_awaited(stored_key);
    }
  }
  [[nodiscard]] bool has_any() const { return !waits_for_.empty(); }
  // Any of them may have another value now.
  void note_all() { all_written_ = !waits_for_.empty(); }
  [[nodiscard]] bool has_written() const { return all_written_ || !written_.empty(); }
  [[nodiscard]] std::vector<std::uint64_t> take_written();

 private:
  void note_if_awaited(base::ByteView stored_key);

  const Keyspaces& keyspaces_;
  std::unordered_map<std::uint64_t, std::uint32_t> waits_for_;  // how many do
  std::vector<std::uint64_t> written_;                          // each once in a row
  // Listed when asked: a transaction may flush thousands of times while thousands are awaited.
  bool all_written_ = false;
};

}  // namespace ostraka::kv
