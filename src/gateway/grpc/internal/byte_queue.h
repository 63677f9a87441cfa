// A contiguous FIFO of bytes. Dropping a small piece of a large queue costs amortised constant time
// per byte, and an empty queue keeps no large allocation.
#pragma once

#include "base/assert.h"
#include "base/bytes.h"

#include <cstddef>
#include <string>

namespace ostraka::gateway::grpc {

class ByteQueue {
 public:
  [[nodiscard]] base::ByteView view() const { return base::ByteView(bytes_).substr(dropped_); }
  [[nodiscard]] std::size_t size() const { return bytes_.size() - dropped_; }
  [[nodiscard]] bool empty() const { return size() == 0; }

  void append(base::ByteView bytes) { bytes_.append(bytes); }
  // Appends both pieces with at most one allocation.
  void append(base::ByteView first, base::ByteView second) {
    bytes_.reserve(bytes_.size() + first.size() + second.size());
    bytes_.append(first).append(second);
  }
  void drop(std::size_t count) {
    OSTRAKA_ASSERT(count <= size(), "only queued bytes are dropped");
    dropped_ += count;
    if (dropped_ < size()) {
      return;
    }
    bytes_.erase(0, dropped_);
    dropped_ = 0;
    if (bytes_.capacity() > kKeptBytes && bytes_.size() <= bytes_.capacity() / 4) {
      bytes_.shrink_to_fit();
    }
  }

 private:
  static constexpr std::size_t kKeptBytes = 1U << 10;

  std::string bytes_;
  std::size_t dropped_ = 0;
};

}  // namespace ostraka::gateway::grpc
