// The plaintext that a connection has yet to encrypt: copied bytes and shared buffers, in order.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::tls::internal {

class SendQueue {
 public:
  void append(base::ByteView bytes) {
    copied_.append(bytes);
    bytes_ += bytes.size();
  }
  void append(base::Buffer buffer) {
    if (buffer.size() <= kCopyMax) {
      append(buffer.view());
      return;
    }
    if (!copied_.empty()) {
      pieces_.push_back(base::Buffer::take(std::exchange(copied_, {})));
    }
    bytes_ += buffer.size();
    pieces_.push_back(std::move(buffer));
  }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool empty() const { return bytes_ == 0; }

  // The first contiguous bytes. Empty only if the queue is empty.
  [[nodiscard]] base::ByteView front() const {
    return (first_ < pieces_.size() ? pieces_[first_].view() : copied_).substr(taken_);
  }
  // Removes `count` bytes, at most front().size().
  void consume(std::size_t count) {
    bytes_ -= count;
    taken_ += count;
    if (first_ < pieces_.size()) {
      if (taken_ == pieces_[first_].size()) {
        pieces_[first_++] = {};
        taken_ = 0;
      }
    } else if (taken_ == copied_.size()) {
      taken_ = 0;
      pieces_.clear();
      first_ = 0;
      if (copied_.capacity() > kKeptMax) {
        copied_ = std::string();
      }
      copied_.clear();
    }
  }

 private:
  static constexpr std::size_t kCopyMax = 4U << 10;
  static constexpr std::size_t kKeptMax = 16U << 10;  // capacity kept by an idle connection

  std::vector<base::Buffer> pieces_;  // sent before copied_
  std::string copied_;
  std::size_t first_ = 0;  // the first unconsumed element of pieces_
  std::size_t taken_ = 0;  // bytes consumed of the front piece
  std::size_t bytes_ = 0;
};

}  // namespace ostraka::tls::internal
