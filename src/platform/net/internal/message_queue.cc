#include "platform/net/internal/message_queue.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace ostraka::net::internal {

void MessageQueue::push(port::Closure closure) {
  Node* const node = std::make_unique<Node>(std::move(closure)).release();
  node->older = newest_.load(std::memory_order_relaxed);
  while (!newest_.compare_exchange_weak(node->older, node)) {
  }
}

void MessageQueue::take_all(std::vector<port::Closure>& out) {
  for (Node* next = newest_.exchange(nullptr); next != nullptr;) {
    const std::unique_ptr<Node> node(next);
    next = node->older;
    out.push_back(std::move(node->closure));
  }
  std::ranges::reverse(out);
}

void MessageQueue::clear() {
  std::vector<port::Closure> dropped;
  take_all(dropped);
}

}  // namespace ostraka::net::internal
