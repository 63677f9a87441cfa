// Durable writes and small reads through io_uring.
//
// The reactor submits a write with one system call and reads the completion from shared memory; a
// pool thread would cost a wakeup and two context switches. With three processes on two cores,
// each with one write in flight, the ring reaches 5,190 writes/s at 57 CPU-microseconds each,
// against 4,080 at 78. A single process with an idle core does better with the thread.
//
// The ring takes only writes that File::prepare_direct can prepare (direct I/O, at most 128 KiB).
// The lane's thread handles the rest: other files and sizes, the first write of each file (which
// opens the descriptor), inconclusive completions (a short write, EINTR, EAGAIN, EINVAL), and all
// writes once the kernel or a sandbox has refused an io_uring call.
//
// Each lane has at most one write in flight. A read waits for one of a fixed number of slots, and
// the reads of a turn share one system call. The ring owns all buffers. The destructor waits for
// the writes and reads in flight, and drops their closures without calling them. The descriptor is
// registered with the poller only to end its wait; the reactor collects completions in every turn.
//
// Threads: the reactor's.
#pragma once

#include "base/result.h"
#include "platform/net/internal/blocking_pool.h"
#include "platform/net/internal/poller.h"
#include "port/executor.h"
#include "port/file_reader.h"

#include <liburing.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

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
  // None if a read has completed, which is left to finish_reads().
  [[nodiscard]] std::optional<Ended> take_ended();

  // As in port::FileReader.
  struct Read {
    int descriptor = -1;
    std::uint64_t offset = 0;
    std::size_t size = 0;
    port::FileReader::OnRead done;
  };
  [[nodiscard]] bool can_read() const;
  void add_read(Read read);
  // Starts the waiting reads that get a slot, and returns how many the kernel has taken.
  [[nodiscard]] std::size_t submit_reads();
  // Calls back a bounded number of completed reads.
  void finish_reads();
  // Whether one of these two functions has work.
  [[nodiscard]] bool has_due_reads() const {
    return !ended_reads_.empty() || (!waiting_reads_.empty() && !free_slots_.empty());
  }

  void on_ready(std::uint32_t /*events*/) override {}

 private:
  struct Flight {
    port::DurableWrite* write;
    port::DirectWrite direct;
    port::Closure done;
  };

  struct alignas(port::FileReader::kBufferAlignment) Buffer {
    std::array<char, port::FileReader::kBytesMax> bytes;
  };
  struct Slot {
    std::unique_ptr<Buffer> buffer;  // allocated on first use
    std::size_t bytes_read = 0;
    port::FileReader::OnRead done;
  };
  // More: a higher rate of reads on a slow disk, where the log's writes then wait behind them.
  static constexpr unsigned kSlots = 64;
  static_assert(kSlots <= kLanesMax, "the ring's queues are sized by the lanes");

  FileRing(Poller& poller, const io_uring& ring);

  Poller& poller_;
  io_uring ring_;
  std::array<std::optional<Flight>, kLanesMax> flights_;
  std::array<Slot, kSlots> slots_;
  std::vector<unsigned> free_slots_;
  std::deque<Read> waiting_reads_;    // for a slot, or for the end of the turn
  std::deque<unsigned> ended_reads_;  // their slots
  std::size_t in_flight_ = 0;         // writes and reads
  bool refused_ = false;              // the kernel accepts no more submissions
};

}  // namespace ostraka::net::internal
