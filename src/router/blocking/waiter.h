// Somebody who waits until a key has elements: what blocks in Redis.
//
// Waiting takes nothing: no deadline, no question that is repeated. Who waits is told once that it
// is its turn, in the order in which they began to wait, over all nodes. That is a hint: whoever
// takes the element does so by an ordinary command, and may find that another one was faster.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "codec/types/collection.h"
#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::router {

// In place of a type that has elements: a transaction waits for its turn at a key. Its mark is its
// identifier.
inline constexpr codec::DataType kWaitsForLock = codec::DataType::string;

// Any of these keys is to have elements.
struct WaitRequest {
  model::KeyspaceId keyspace;
  codec::DataType type = codec::DataType::list;
  std::vector<std::string> keys;
  // Of streams, whose entries stay for others: from where on they are read, a mark for each key
  // (codec/types/stream.h).
  std::vector<std::string> marks = {};
  base::Instant since;  // who began earlier comes first
  // It has not waited yet: a key of another type is its turn too, since its command has to say so.
  bool is_new = true;
};

class Waiter {
 public:
  Waiter() = default;
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;
  virtual ~Waiter() = default;

  // Filled before Router::wait().
  WaitRequest wait_request;

  // Its turn, by the key of this number. Never from within wait(). Others may be kept waiting until
  // it leaves, or waits again.
  virtual void on_wakeup(std::size_t key) = 0;

  // Used by the router.
  struct Link {
    std::uint64_t number = 0;  // 0: known to nobody
    model::ShardId shard;
    bool waits = false;  // it is not its turn
    // Why it is its turn: the key had another type when it came, and not elements.
    bool saw_wrong_type = false;
    // Its keys are in several shards: one in front of that of its turn may have elements, too.
    bool is_cross_shard_wait = false;
  } link;
};

}  // namespace ostraka::router
