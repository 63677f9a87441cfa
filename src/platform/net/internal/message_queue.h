// The closures that other threads have posted to a reactor: a lock-free queue with any number of
// producers and one consumer.
//
// Producers push onto a linked stack, and the consumer takes the whole stack and reverses it. No
// thread removes a single node, so the ABA problem cannot occur.
#pragma once

#include "port/executor.h"

#include <atomic>
#include <vector>

namespace ostraka::net::internal {

class MessageQueue {
 public:
  MessageQueue() = default;
  MessageQueue(const MessageQueue&) = delete;
  MessageQueue& operator=(const MessageQueue&) = delete;
  ~MessageQueue() { clear(); }

  // Callable from any thread. push() and empty() are sequentially consistent.
  void push(port::Closure closure);
  [[nodiscard]] bool empty() const { return newest_.load() == nullptr; }
  // Fills the empty vector `out` with all closures, oldest first.
  void take_all(std::vector<port::Closure>& out);
  // Destroys all closures without calling them.
  void clear();

 private:
  struct Node {
    port::Closure closure;
    Node* older = nullptr;
  };
  std::atomic<Node*> newest_ = nullptr;  // owns the list
};

}  // namespace ostraka::net::internal
