// Removes former rows that nobody can read any more, in small steps.
//
// They are in the order of keys, so all are looked through: each time that a quarter of them may
// have become useless. Each replica does it when it likes. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "kv/state/shard_state.h"
#include "port/engine.h"

#include <cstddef>
#include <optional>
#include <string>

namespace ostraka::kv {

class MvccGarbageCollector {
 public:
  explicit MvccGarbageCollector(ShardState& state) : state_(state) {}

  void reset();
  // One step, if any is due; the removals go into `batch`. True when there is more. Errors:
  // io_error, corruption, busy.
  [[nodiscard]] base::Result<bool> collect(port::WriteBatch& batch);

 private:
  [[nodiscard]] bool is_due();
  // Both move the walk on, and count that against the budget.
  void remove_all(port::EngineIterator& iter, base::ByteView upper, port::WriteBatch& batch);
  [[nodiscard]] base::Status remove_old(port::EngineIterator& iter, port::WriteBatch& batch);

  ShardState& state_;
  std::optional<std::string> from_;         // where the look goes on; none: there is none under way
  codec::Timestamp last_gc_threshold_ = 0;  // what was kept when the last one began
  bool may_have_rows_ = true;
  std::size_t spent_ = 0;  // in this step
};

}  // namespace ostraka::kv
