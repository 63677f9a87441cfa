// The pipelines of one client connection: one for each shard that has calls of the connection in
// flight. Keeps the order of calls across lock conflicts, and limits the calls in flight after one.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"
#include "routing/router/sharded/routed_call.h"
#include "routing/router/sharded/session_services.h"
#include "routing/router/sharded/shard_routers.h"

#include <cstddef>
#include <memory>
#include <vector>

namespace ostraka::router {

class ShardPipelines {
 public:
  explicit ShardPipelines(SessionServices& services)
      : services_(services), context_(services.context) {}

  // Opens the pipeline if it has nothing in flight.
  ShardChannel& shard_channel_to(model::ShardId shard);
  // Returns the command to send, with the steps that order it after earlier calls on its keys.
  [[nodiscard]] base::Buffer keep_order(ShardChannel& shard_channel, const RoutedCall& routed,
                                        base::Buffer command);
  // One call of the pipeline has its answer.
  void release(ShardChannel& shard_channel);
  // Completes all calls in flight with `cancelled`. Required before destruction.
  void close();

  // The window is the number of calls that one pipeline may have in flight. It is unlimited until a
  // shard refuses a call, and then grows by one with each answer that is not a refusal.
  [[nodiscard]] bool is_full(model::ShardId shard) const;
  void on_refusal(ShardChannel& shard_channel);
  void grow_window() { window_ += window_ == kWindowOpen ? 0 : 1; }
  void open_window() { window_ = kWindowOpen; }

 private:
  static constexpr std::size_t kWindowOpen = ~std::size_t{0};

  SessionServices& services_;
  ShardedContext& context_;
  std::vector<std::unique_ptr<ShardChannel>> shard_channels_;  // sorted by shard
  std::size_t window_ = kWindowOpen;
  bool is_closing_ = false;
};

}  // namespace ostraka::router
