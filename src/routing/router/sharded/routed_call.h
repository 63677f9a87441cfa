// The routing state of a client's call on a sharded keyspace.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "routing/router/router.h"
#include "routing/router/sharded/command_route.h"
#include "routing/router/sharded/scatter.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

namespace ostraka::router {

class CommandTransaction;
class ShardedSession;
struct ShardChannel;
struct RoutedCall;

// The request to one shard on behalf of a RoutedCall.
class ShardCall final : public Call {
 public:
  void complete(const base::Result<base::ByteView>& results) override;

  RoutedCall* of = nullptr;
  ShardChannel* shard_channel = nullptr;
  ShardSubrequest piece;  // for a scattered call
};

// The state of a call that is scattered over several shards.
struct Scattered {
  std::unique_ptr<Scatter> scatter;
  std::deque<ShardCall> calls;      // of the current round
  std::size_t open = 0;             // calls without an answer
  bool returned = false;            // a part must be rerouted in this round
  bool blocks_later_calls = false;  // because a part may have to be resent
  std::size_t answer_bytes = 0;
  std::optional<base::Error> error;  // the first error
};

struct RoutedState {
  Call* call = nullptr;  // the client's call
  ShardedSession* session = nullptr;
  RoutedCall* earlier = nullptr;  // in the same session, in program order
  RoutedCall* later = nullptr;
  bool sent = false;
  bool waiting = false;              // queued in its session: never sent, or returned
  bool returned = false;             // refused with wrong_shard, or no shard was found
  bool overtaken = false;            // a later call on the same key has been executed
  std::uint32_t returns = 0;         // how often it was returned
  std::uint64_t map_generation = 0;  // of the map used for its last lookup
  KeyBits keys = kAllKeys;
  KeyBits sent_later = 0;  // keys of later calls that are in flight
  base::Instant retry_at;
  std::unique_ptr<Scattered> scattered;

  // Used when cross-shard transactions are available.
  struct Horizon {
    std::uint64_t map_generation = 0;
    std::uint64_t version = 0;
  };
  model::ShardId shard;                // from the last lookup
  bool scans = false;                  // CommandRoute::scans
  bool had_lock_conflict = false;      // and has not been resent yet
  bool runs_alone = false;             // as a transaction, with no concurrent call on its keys
  bool is_cross_shard_script = false;  // a script that has used keys of several shards
  std::uint32_t lock_conflicts = 0;
  std::optional<Horizon> horizon;  // for a scan: later write intents do not block it
  std::shared_ptr<CommandTransaction> run;

  // Set for a write if any keyspace has a commit wait.
  std::optional<base::Instant> began;
  base::Instant commit_wait_ends;
};

struct RoutedCall : RoutedState {
  RoutedCall() { whole.of = this; }
  // Resets the object for another call.
  void renew() { static_cast<RoutedState&>(*this) = RoutedState{}; }

  // Whether some of the call will or may be resent, possibly to another shard.
  [[nodiscard]] bool blocks_later_calls() const {
    return returned || run != nullptr || (scattered != nullptr && scattered->blocks_later_calls);
  }

  ShardCall whole;
};

}  // namespace ostraka::router
