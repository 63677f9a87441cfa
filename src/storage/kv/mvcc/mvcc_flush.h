// Saves old versions before a shard with bounds is flushed. The flush is a range deletion, which
// writes none. If the shard retains history, its records are therefore copied incrementally before
// the flushing entry is applied. The shard lock keeps them from changing meanwhile.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/log/entry.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "storage/kv/state/shard_state.h"

#include <string>

namespace ostraka::kv {

class MvccFlush {
 public:
  explicit MvccFlush(ShardState& state) : state_(state) {}

  // Call before executing the commands of the entry at `index` in a locked shard. Returns false if
  // more steps are needed. Errors: those of the engine.
  [[nodiscard]] base::Result<bool> step(codec::EntryReader commands, model::LogIndex index);
  void reset() { index_ = {}; }

 private:
  // The timestamp of the flush that the entry commits; 0 if there is none.
  [[nodiscard]] codec::Timestamp flush_timestamp_in(codec::EntryReader commands) const;

  ShardState& state_;
  model::LogIndex index_;  // the entry for which the copy is in progress
  std::string from_;
};

}  // namespace ostraka::kv
