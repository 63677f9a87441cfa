// What a node reports about a change stream that it is reading. Threads: values.
#pragma once

#include "base/time.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"

#include <cstddef>
#include <optional>
#include <string>

namespace ostraka::changes {

// The shard that a stream is waiting for.
struct Holdup {
  model::ShardId shard;  // none if this node does not know it
  std::string reason;    // continues "shard 7 ...", such as "has a pending transaction"

  [[nodiscard]] std::string to_string() const {
    return (shard.is_none() ? "a shard" : "shard " + std::to_string(shard.value())) + " " + reason;
  }
};

struct StreamStatus {
  std::string keyspace;
  std::size_t readers = 0;
  codec::Timestamp frontier = 0;  // every change up to here can be read; 0: not known yet
  // Every change that was acknowledged at least this long ago can be read. Measured on the
  // monotonic clock, so clock skew does not distort it.
  base::Duration lag;
  std::optional<Holdup> holdup;
};

}  // namespace ostraka::changes
