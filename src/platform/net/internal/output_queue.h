// The output queue of a stream: copied bytes in one growing arena, interleaved in order with shared
// buffers. It is sent with one scatter-gather system call.
//
// The arena keeps its capacity, so the steady state allocates nothing. Threads: the reactor's.
#pragma once

#include "base/bytes.h"

#include <sys/uio.h>

#include <cstddef>
#include <span>
#include <string>
#include <vector>

namespace ostraka::net::internal {

class OutputQueue {
 public:
  void append(base::ByteView bytes);
  void append(base::Buffer buffer);
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool empty() const { return bytes_ == 0; }
  void clear();

  // Fills `room`, which must not be empty, with the first pieces to send. Returns their number.
  [[nodiscard]] std::size_t gather(std::span<iovec> room) const;
  // Removes `count` bytes that have been sent.
  void consume(std::size_t count);
  // Calls sendmsg once. Returns errno on failure, and otherwise 0, even if the kernel accepted only
  // some of the bytes or none.
  [[nodiscard]] int send(int fd);

 private:
  // A run of arena bytes, or an attached buffer (then copied == 0).
  struct Segment {
    base::Buffer buffer;
    std::size_t copied = 0;
    [[nodiscard]] std::size_t size() const { return copied != 0 ? copied : buffer.size(); }
  };
  void pop_segment();

  std::string arena_;
  std::vector<Segment> segments_;
  std::size_t arena_sent_ = 0;     // arena bytes that have been sent
  std::size_t first_segment_ = 0;  // the first segment that is not fully sent
  std::size_t segment_sent_ = 0;   // bytes of that segment that have been sent
  std::size_t bytes_ = 0;
};

}  // namespace ostraka::net::internal
