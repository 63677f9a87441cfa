// MVCC garbage collection: incrementally deletes old versions that can no longer be read.
//
// Old versions are ordered by key, not by time, so a pass scans all of them. A pass starts whenever
// a quarter of them may have become garbage. Each replica collects on its own schedule. Threads:
// the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "port/engine.h"
#include "storage/kv/state/shard_state.h"

#include <cstddef>
#include <optional>
#include <string>

namespace ostraka::kv {

class MvccGarbageCollector {
 public:
  explicit MvccGarbageCollector(ShardState& state) : state_(state) {}

  void reset();
  // Runs one step if due and adds its deletions to `batch`. Returns true if more work remains.
  // Errors: io_error, corruption, busy.
  [[nodiscard]] base::Result<bool> collect(port::WriteBatch& batch);

 private:
  [[nodiscard]] bool is_due();
  // Both advance the iterator and charge the step's budget.
  void remove_all(port::EngineIterator& iter, base::ByteView upper, port::WriteBatch& batch);
  [[nodiscard]] base::Status remove_old(port::EngineIterator& iter, port::WriteBatch& batch);

  ShardState& state_;
  std::optional<std::string> from_;         // resume key; none: no pass in progress
  codec::Timestamp last_gc_threshold_ = 0;  // mvcc.since() when the last pass began
  bool may_have_rows_ = true;
  std::size_t spent_ = 0;  // in this step
};

}  // namespace ostraka::kv
