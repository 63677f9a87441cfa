// Durable writes through io_uring. The reactor submits a write with one system call and reads the
// completion from shared memory; a pool thread would cost a wakeup and two context switches. With
// three processes on two cores, each with one write in flight, the ring reaches 5,190 writes/s at
// 57 CPU-microseconds each, against 4,080 at 78. A single process with an idle core does better
// with the thread.
//
// The ring takes only writes that File::prepare_direct can prepare (direct I/O, at most 128 KiB).
// The lane's thread handles the rest: other files and sizes, the first write of each file (which
// opens the descriptor), inconclusive completions (a short write, EINTR, EAGAIN, EINVAL), and all
// writes once the kernel or a sandbox has refused an io_uring call.
//
// Each lane has at most one write in flight, and the ring owns its buffer. The destructor waits for
// writes in flight and drops their closures without calling them. The descriptor is registered with
// the poller only to end its wait; the reactor collects completions in every turn.
//
// Threads: the reactor's.
#pragma once

#include "base/result.h"
#include "platform/net/internal/blocking_pool.h"
#include "platform/net/internal/poller.h"
#include "port/executor.h"

#include <liburing.h>

#include <array>
#include <cstdint>
#include <memory>
#include <optional>

namespace ostraka::net::internal {

class FileRing final : public PollHandler {
 public:
  // `poller` outlives the ring. Errors: unsupported, with the reason that the system gives.
  [[nodiscard]] static base::Result<std::unique_ptr<FileRing>> open(Poller& poller);
  ~FileRing() override;

  // Returns false, and leaves `done` untouched, if the ring cannot take this write.
  [[nodiscard]] bool submit(unsigned lane, port::DurableWrite& write, port::Closure& done);
  [[nodiscard]] bool is_busy(unsigned lane) const { return flights_[lane].has_value(); }

  struct Ended {
    unsigned lane = 0;
    port::DurableWrite* write = nullptr;
    bool has_status = false;  // false: the write must be repeated on the lane's thread
    port::Closure done;
  };
  // The number of completions available to take_ended().
  [[nodiscard]] unsigned ended() const { return io_uring_cq_ready(&ring_); }
  [[nodiscard]] Ended take_ended();

  void on_ready(std::uint32_t /*events*/) override {}

 private:
  struct Flight {
    port::DurableWrite* write;
    port::DirectWrite direct;
    port::Closure done;
  };

  FileRing(Poller& poller, const io_uring& ring);

  Poller& poller_;
  io_uring ring_;
  std::array<std::optional<Flight>, kLanesMax> flights_;
  unsigned in_flight_ = 0;
  bool refused_ = false;  // the kernel accepts no more submissions
};

}  // namespace ostraka::net::internal
