// A shard that is a piece of a keyspace is emptied by removing a range, which leaves no former
// rows. Where the past is kept, they are written before the entry that does it, some at a time:
// the shard is sealed, so nothing changes meanwhile.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/log/entry.h"
#include "codec/txn/mvcc.h"
#include "kv/state/shard_state.h"
#include "model/ids.h"

#include <string>

namespace ostraka::kv {

class MvccFlush {
 public:
  explicit MvccFlush(ShardState& state) : state_(state) {}

  // Before the commands of the entry at `index` of a shard that is sealed. False: there is more to
  // do. Errors: those of the engine.
  [[nodiscard]] base::Result<bool> step(codec::EntryReader commands, model::LogIndex index);
  void reset() { index_ = {}; }

 private:
  // Of the flush that the entry releases; 0: there is none.
  [[nodiscard]] codec::Timestamp flush_timestamp_in(codec::EntryReader commands) const;

  ShardState& state_;
  model::LogIndex index_;  // for which it is under way
  std::string from_;
};

}  // namespace ostraka::kv
