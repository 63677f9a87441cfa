// The calls that one client connection has in flight on sharded keyspaces.
//
// Invariant: two calls with a common key are executed in program order.
// 1. One map sends a key to one shard, whose NodeRouter keeps the order. While no keys move, no
//    call waits here, and calls on different shards run concurrently.
// 2. After a map change, a call waits for earlier calls with a common key that were sent by an
//    older map, because those may still be returned with wrong_shard.
// 3. A returned call goes first, and later calls with a common key wait. Later calls already in
//    flight are likely to be returned too, so it waits for them, and all are resent in order.
// 4. A shard that lags the map may return the first call and accept the second, because it received
//    the keys in between or a merge was cancelled. A read is then repeated after the first call. A
//    write is refused as in 5, since cluster version 4. In earlier versions the first call fails
//    with stale_epoch, and is never executed late. The same holds for the parts of a scattered
//    call.
// 5. A call that meets a lock is returned, together with all later calls on its keys
//    (shard_pipelines.h).
// 6. A call that runs as a transaction starts when no earlier call with a common key is left, and
//    later calls wait for it.
//
// Common keys are detected by a 64-bit mask (KeyBits), so a call occasionally waits without need.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "routing/router/router.h"
#include "routing/router/sharded/routed_call.h"
#include "routing/router/sharded/session_services.h"
#include "routing/router/sharded/shard_pipelines.h"
#include "routing/router/sharded/shard_routers.h"
#include "routing/router/sharded/sharded_context.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

namespace ostraka::router {

class ShardedSession {
 public:
  explicit ShardedSession(SessionServices& services)
      : services_(services), context_(services.context) {}
  ShardedSession(const ShardedSession&) = delete;
  ShardedSession& operator=(const ShardedSession&) = delete;
  // Completes the calls in flight with `cancelled`.
  ~ShardedSession();

  void submit(Call& call);
  [[nodiscard]] std::size_t in_flight() const { return calls_; }
  [[nodiscard]] bool has_waiting() const { return waiting_ > 0; }

  // Sends the calls that are ready, and ends those past their deadline. Returns when to call it
  // again at the latest. A client's completion callback may destroy the session.
  base::Instant advance(base::Instant now);

  std::size_t position = 0;  // index in the context's list of scheduled sessions
  bool is_scheduled = false;

 private:
  friend class ShardCall;
  struct Scan {
    RoutedCall* next = nullptr;
    KeyBits blocked = 0;  // keys of earlier calls that wait or may still be returned
    KeyBits earlier = 0;  // keys of all earlier calls
    bool session_lives = true;
  };

  [[nodiscard]] bool fits(std::size_t bytes) const;
  [[nodiscard]] bool is_settled() const;
  // Returns false if the call has no commit wait.
  [[nodiscard]] bool begin_commit_wait(RoutedCall& routed);
  void link(RoutedCall& routed, Call& call);
  void unlink(RoutedCall& routed);
  void start(RoutedCall& routed, bool in_turn);
  void fail(RoutedCall& routed, const base::Error& error);
  void ask(ShardCall& part, model::ShardId shard, base::Buffer command);
  // Scattered calls (sharded_session_scatter.cc).
  [[nodiscard]] base::Status scatter(RoutedCall& routed);
  void send_requests(RoutedCall& routed);
  void block_later_calls(RoutedCall& routed);
  void on_part_result(ShardCall& part, const base::Result<base::ByteView>& results,
                      bool needs_retry);
  void end_round(RoutedCall& routed);
  // Whether the answer is a lock conflict, so that the call must be retried.
  [[nodiscard]] bool has_lock_conflict(ShardCall& part,
                                       const base::Result<base::ByteView>& results);
  void retry_after_conflict(RoutedCall& routed);
  [[nodiscard]] bool is_held_back(const RoutedCall& routed) const;
  void run_alone(RoutedCall& routed);
  // Also handles a call that was never sent.
  void end(RoutedCall& routed, const base::Error& error);
  void wait(RoutedCall& routed);
  void requeue(RoutedCall& routed);
  void on_answer(ShardCall& part, const base::Result<base::ByteView>& results);
  void finish(RoutedCall& routed, const base::Result<base::ByteView>& results);
  [[nodiscard]] bool needs_reroute(const base::Result<base::ByteView>& results) const;
  void mark_overtaken(const RoutedCall& done, base::ByteView command);
  void record_sent_later();
  [[nodiscard]] bool must_wait(const RoutedCall& routed, base::Instant now) const;
  [[nodiscard]] std::optional<base::Error> abort_reason(const RoutedCall& routed,
                                                        base::Instant now) const;

  SessionServices& services_;
  ShardedContext& context_;
  ShardPipelines pipelines_{services_};
  RoutedCall* first_ = nullptr;
  RoutedCall* last_ = nullptr;
  std::size_t calls_ = 0;
  std::size_t bytes_ = 0;
  std::size_t waiting_ = 0;
  std::size_t blocking_calls_ = 0;    // scattered calls that may have to be resent
  std::uint64_t map_generation_ = 0;  // of the map by which all calls in flight were sent
  Scan* scan_ = nullptr;
  bool ending_ = false;
};

}  // namespace ostraka::router
