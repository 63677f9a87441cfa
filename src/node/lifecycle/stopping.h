// Graceful shutdown: leadership is transferred while clients are still served, the front ends
// drain, and a last checkpoint shortens the next start.
//
// Threads: one reactor. Ends within options.stop_limit.
#pragma once

#include "node/lifecycle/node_context.h"

#include <cstddef>
#include <functional>

namespace ostraka::node {

class Stopping {
 public:
  // `on_closing` stops the other phases, before the last checkpoint.
  Stopping(NodeContext& node, std::move_only_function<void()> on_closing);

  void begin(std::move_only_function<void()> on_stopped);

 private:
  [[nodiscard]] model::NodeId successor() const;
  void hand_over();
  void drain();
  void close();
  void stop_parts();

  NodeContext& node_;
  std::move_only_function<void()> on_closing_;
  std::move_only_function<void()> on_stopped_;
  base::Instant deadline_ = base::Instant::never();
  std::size_t draining_ = 0;  // front ends that have not finished draining
};

}  // namespace ostraka::node
