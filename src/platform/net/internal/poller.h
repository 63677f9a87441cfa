// A level-triggered epoll wrapper. A turn needs one wait call, and a short read needs no second
// read to detect that the socket is drained.
//
// remove() also drops the descriptor's undelivered events of the current batch, so a handler may
// destroy any other handler. Threads: the reactor's, except wake().
#pragma once

#include "base/time.h"

#include <sys/epoll.h>

#include <array>
#include <cstdint>

namespace ostraka::net::internal {

// An owned file descriptor.
class Descriptor {
 public:
  Descriptor() = default;
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  Descriptor(Descriptor&& other) noexcept : fd_(other.release()) {}
  Descriptor& operator=(Descriptor&& other) noexcept;
  ~Descriptor() { reset(); }
  void reset();
  [[nodiscard]] int release();
  [[nodiscard]] int get() const { return fd_; }
  [[nodiscard]] bool is_open() const { return fd_ >= 0; }

 private:
  int fd_ = -1;
};

class SocketBatch;

class PollHandler {
 public:
  PollHandler() = default;
  PollHandler(const PollHandler&) = delete;
  PollHandler& operator=(const PollHandler&) = delete;
  virtual ~PollHandler() = default;
  // `events` as epoll reports them (EPOLLIN, EPOLLOUT, EPOLLERR, EPOLLHUP).
  virtual void on_ready(std::uint32_t events) = 0;
  // If `events` require only a read, adds that read to `batch` and returns true. on_received() then
  // replaces on_ready(), and gets the byte count or -errno.
  [[nodiscard]] virtual bool add_receive(std::uint32_t /*events*/, SocketBatch& /*batch*/) {
    return false;
  }
  virtual void on_received(int /*result*/) {}
  // Requested with Reactor::resume_next_turn().
  virtual void on_resumed() {}
};

class Poller {
 public:
  Poller();

  void add(int fd, std::uint32_t events, PollHandler& handler);
  void modify(int fd, std::uint32_t events, PollHandler& handler);
  void remove(int fd, PollHandler& handler);

  // Waits for an event, a call to wake(), or `timeout` (negative: no limit). Collects the ready
  // events and returns their number.
  int wait(base::Duration timeout);
  // Delivers the events that wait() collected. If `batch` is not null, performs the reads as one
  // batch first.
  void dispatch(SocketBatch* batch);
  // Ends the current or the next wait(). Callable from any thread.
  void wake();

 private:
  static constexpr int kBatch = 256;
  void receive_together(SocketBatch& batch);

  Descriptor epoll_;
  Descriptor wake_;
  // An entry without events means that its read was batched; the result is in received_.
  std::array<epoll_event, kBatch> ready_ = {};
  std::array<int, kBatch> received_ = {};
  int ready_count_ = 0;
  int next_ = 0;
};

}  // namespace ostraka::net::internal
