// Batched socket calls: io_uring performs all reads of a turn in one system call, and all writes in
// another, instead of one call for each connection.
//
// The calls are non-blocking, so all of them have completed when run() returns. epoll still reports
// readiness, and does not watch this ring. A connection lends its buffer only during run(), so idle
// connections cost nothing. A turn with a single socket uses a plain call.
//
// An echo server with 64 connections and 7 µs of work per request handles 71,800 requests/s with
// one call for each socket (6.2 µs of system time each), 77,100 with batched writes (5.7 µs), and
// 79,000 with batched reads too (5.4 µs). Multishot receive into shared buffers, without epoll,
// reaches 80,800 (5.4 µs), which does not justify receiving bytes that no handler has asked for.
// Edge-triggered epoll, registered descriptors and other congestion control make no difference.
//
// Threads: the reactor's.
#pragma once

#include "base/result.h"

#include <liburing.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <array>
#include <cstddef>
#include <memory>
#include <span>

namespace ostraka::net::internal {

class SocketBatch {
 public:
  static constexpr std::size_t kCallsMax = 256;  // per run()

  // Errors: unsupported, with the reason that the system gives.
  [[nodiscard]] static base::Result<std::unique_ptr<SocketBatch>> open();
  SocketBatch(const SocketBatch&) = delete;
  SocketBatch& operator=(const SocketBatch&) = delete;
  ~SocketBatch();

  void add_receive(int fd, std::span<char> room);
  // The iovecs to fill for the next send; never empty.
  [[nodiscard]] std::span<iovec> pieces();
  // Sends the first `count` of pieces().
  void add_send(int fd, std::size_t count);

  // Returns the byte count or -errno of each call, in order. A call also gets -EAGAIN if the kernel
  // refused the submission. is_refused() is then true, and run() must not be called again.
  [[nodiscard]] std::span<const int> run();
  [[nodiscard]] bool is_refused() const { return refused_; }

 private:
  explicit SocketBatch(const io_uring& ring) : ring_(ring) {}
  [[nodiscard]] io_uring_sqe* next_entry();

  io_uring ring_;
  std::size_t calls_ = 0;
  std::size_t pieces_used_ = 0;
  bool refused_ = false;
  std::array<int, kCallsMax> results_ = {};
  std::array<msghdr, kCallsMax> messages_ = {};
  std::array<iovec, 4 * kCallsMax> pieces_ = {};
};

}  // namespace ostraka::net::internal
