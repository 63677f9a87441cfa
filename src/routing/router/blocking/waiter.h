// A client that is blocked until a key has elements, as in the blocking commands of Redis.
//
// Waiting needs no deadline and no polling. Waiters are woken once, in the order in which they
// began to wait, across all nodes. A wakeup is only a hint: the client takes the element with an
// ordinary command, and may find that another client was faster. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "codec/types/collection.h"
#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::router {

// Used in place of a collection type when a transaction waits for a key lock. The mark is then the
// transaction's identifier.
inline constexpr codec::DataType kWaitsForLock = codec::DataType::string;

// Used in place of a collection type to wait until an etcd keyspace has passed a revision, which is
// then the mark. No blocking command waits for a hash.
inline constexpr codec::DataType kWaitsForRevision = codec::DataType::hash;

// Waits until any of these keys has elements.
struct WaitRequest {
  model::KeyspaceId keyspace;
  codec::DataType type = codec::DataType::list;
  std::vector<std::string> keys;
  // For streams, whose entries are not consumed: the position to read from, one per key
  // (codec/types/stream.h).
  std::vector<std::string> marks = {};
  base::Instant since;  // earlier waiters are woken first
  // The client has not waited yet, so a key of another type also wakes it: its command must report
  // the error.
  bool is_new = true;
};

class Waiter {
 public:
  Waiter() = default;
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;
  virtual ~Waiter() = default;

  // Set before Router::wait().
  WaitRequest wait_request;

  // Wakes the waiter for the key with this index. Never called from within wait(). Other waiters
  // may be held back until this one leaves or waits again.
  virtual void on_wakeup(std::size_t key) = 0;

  // Used by the router.
  struct Link {
    std::uint64_t number = 0;  // 0: not registered
    model::ShardId shard;
    bool waits = false;  // not woken yet
    // It was woken because the key had another type on arrival, not because of elements.
    bool saw_wrong_type = false;
    // Its keys are in several shards, so a key before the one that woke it may have elements too.
    bool is_cross_shard_wait = false;
  } link;
};

}  // namespace ostraka::router
