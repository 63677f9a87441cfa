// A client's call on its way to the shard that has its keys, or to several.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "router/router.h"
#include "router/sharded/command_route.h"
#include "router/sharded/scatter.h"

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

// What one shard is asked for it.
class ShardCall final : public Call {
 public:
  void complete(const base::Result<base::ByteView>& results) override;

  RoutedCall* of = nullptr;
  ShardChannel* shard_channel = nullptr;
  ShardSubrequest piece;  // when others are asked as well
};

// Of a call that several shards have a part in.
struct Scattered {
  std::unique_ptr<Scatter> scatter;
  std::deque<ShardCall> calls;      // of the present round
  std::size_t open = 0;             // of these, without an answer
  bool returned = false;            // one of them, in this round
  bool blocks_later_calls = false;  // what is behind it: some of it may have to go again
  std::size_t answer_bytes = 0;
  std::optional<base::Error> error;  // the first
};

struct RoutedState {
  Call* call = nullptr;  // the client's
  ShardedSession* session = nullptr;
  RoutedCall* earlier = nullptr;  // of the same session, in program order
  RoutedCall* later = nullptr;
  bool sent = false;
  bool waiting = false;              // in its session: never sent, or returned
  bool returned = false;             // by a shard that does not have its keys, or there was none
  bool overtaken = false;            // a later one with the same key was done meanwhile
  std::uint32_t returns = 0;         // how often
  std::uint64_t map_generation = 0;  // by which its shard was looked up last
  KeyBits keys = kAllKeys;
  KeyBits sent_later = 0;  // keys of later calls that are in flight
  base::Instant retry_at;
  std::unique_ptr<Scattered> scattered;

  // Where there are transactions over shards.
  struct Horizon {
    std::uint64_t map_generation = 0;
    std::uint64_t version = 0;
  };
  model::ShardId shard;                // by the map that it was looked up in last
  bool scans = false;                  // CommandRoute::walks
  bool had_lock_conflict = false;      // and has not gone again
  bool runs_alone = false;             // as a transaction, with no other call on its keys beside it
  bool is_cross_shard_script = false;  // a script that has used keys of several shards
  std::uint32_t lock_conflicts = 0;
  std::optional<Horizon> horizon;  // of a walk: what is staged later does not hold it up
  std::shared_ptr<CommandTransaction> run;

  // Of a write, where any keyspace has a commit wait.
  std::optional<base::Instant> began;
  base::Instant commit_wait_ends;
};

struct RoutedCall : RoutedState {
  RoutedCall() { whole.of = this; }
  // Ready for another call.
  void renew() { static_cast<RoutedState&>(*this) = RoutedState{}; }

  // Some of it goes again, to wherever the keys are then, or may have to.
  [[nodiscard]] bool blocks_later_calls() const {
    return returned || run != nullptr || (scattered != nullptr && scattered->blocks_later_calls);
  }

  ShardCall whole;
};

}  // namespace ostraka::router
