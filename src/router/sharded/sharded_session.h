// What one client connection has in flight on keyspaces that are cut into shards.
//
// Invariant: two calls with a common key are done in program order. As long as nothing has moved,
// the same key means the same shard, whose router keeps the order. When the map changes, or a shard
// returns a call because it does not have the keys, calls wait here for earlier ones that may still
// come back. README.md has the whole argument. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "router/router.h"
#include "router/sharded/routed_call.h"
#include "router/sharded/session_services.h"
#include "router/sharded/shard_pipelines.h"
#include "router/sharded/shard_routers.h"
#include "router/sharded/sharded_context.h"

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
  // Completes what is in flight with `cancelled`.
  ~ShardedSession();

  void submit(Call& call);
  [[nodiscard]] std::size_t in_flight() const { return calls_; }
  [[nodiscard]] bool has_waiting() const { return waiting_ > 0; }

  // Sends what may go now and ends what is past its deadline. Returns when to call it again if
  // nothing happens before. May end the session, by way of a client that hears of its call.
  base::Instant advance(base::Instant now);

  std::size_t position = 0;  // in the context's list of sessions with calls that wait
  bool is_scheduled = false;

 private:
  friend class ShardCall;
  struct Scan {
    RoutedCall* next = nullptr;
    KeyBits blocked = 0;  // keys of earlier calls that wait, or may still come back
    KeyBits earlier = 0;  // keys of all earlier calls
    bool session_lives = true;
  };

  [[nodiscard]] bool fits(std::size_t bytes) const;
  [[nodiscard]] bool is_settled() const;
  // False: it has none.
  [[nodiscard]] bool begin_commit_wait(RoutedCall& routed);
  void link(RoutedCall& routed, Call& call);
  void unlink(RoutedCall& routed);
  void start(RoutedCall& routed, bool in_turn);
  void fail(RoutedCall& routed, const base::Error& error);
  void ask(ShardCall& part, model::ShardId shard, base::Buffer command);
  // Of a call for several shards.
  [[nodiscard]] base::Status scatter(RoutedCall& routed);
  void send_requests(RoutedCall& routed);
  void block_later_calls(RoutedCall& routed);
  void on_part_result(ShardCall& part, const base::Result<base::ByteView>& results,
                      bool needs_retry);
  void end_round(RoutedCall& routed);
  // Whether the answer does not count, and the call has to go again.
  [[nodiscard]] bool has_lock_conflict(ShardCall& part,
                                       const base::Result<base::ByteView>& results);
  void retry_after_conflict(RoutedCall& routed);
  [[nodiscard]] bool is_held_back(const RoutedCall& routed) const;
  void run_alone(RoutedCall& routed);
  // Also of one that was not sent.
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
  std::size_t blocking_calls_ = 0;    // sent to several shards, and may have to go again
  std::uint64_t map_generation_ = 0;  // by which everything in flight was sent
  Scan* scan_ = nullptr;
  bool ending_ = false;
};

}  // namespace ostraka::router
