// The real port::Executor: a single-threaded event loop on epoll.
//
// A turn waits for I/O (one epoll_pwait2) and then runs, in order: ready sockets, completed durable
// writes and file reads, closures from other threads, due timers, posted closures, and end-of-turn
// closures (repeated until none is left, up to a bound). It ends with one write to each socket that
// has output. Closures posted by posted closures run in the next turn.
//
// Threads: the thread that calls run() owns the reactor; outside run(), any single thread may use
// it. Only post_remote() and stop() are thread-safe. The destructor waits for running blocking
// jobs, durable writes and file reads, and then drops all pending closures without calling them.
// Timers and the network must be destroyed first.
#pragma once

#include "base/time.h"
#include "platform/net/internal/blocking_pool.h"
#include "platform/net/internal/message_queue.h"
#include "platform/net/internal/poller.h"
#include "platform/net/internal/signal_hook.h"
#include "platform/net/internal/timer_heap.h"
#include "port/executor.h"
#include "port/file_reader.h"

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

namespace ostraka::net {

namespace internal {

class FileRing;
class SocketBatch;

// An object whose output is flushed at the end of the turn.
class TurnOutput {
 public:
  TurnOutput() = default;
  TurnOutput(const TurnOutput&) = delete;
  TurnOutput& operator=(const TurnOutput&) = delete;
  virtual ~TurnOutput() = default;
  virtual void flush() = 0;
  // The batched form of flush(): add_send() adds the write to `batch`, and on_sent() receives the
  // byte count or -errno.
  virtual void add_send(SocketBatch& batch) = 0;
  virtual void on_sent(int result) = 0;
};

}  // namespace internal

struct ReactorStats {
  std::uint64_t turns = 0;
  std::uint64_t slow_turns = 0;  // longer than ReactorOptions::slow_turn
  base::Duration longest_turn;
  base::Duration busy;            // total duration of all turns, excluding waits
  std::uint64_t ring_writes = 0;  // durable writes completed through io_uring
  std::uint64_t ring_reads = 0;   // file reads handed to io_uring
  std::uint64_t connections = 0;  // received from the main reactor; set by ReactorGroup
  std::uint64_t stops = 0;        // calls of Reactor::lend()
  base::Duration stopped;         // their total duration; not included in `busy`
};

struct ReactorOptions {
  // The threshold for ReactorStats::slow_turns. It has no other effect.
  base::Duration slow_turn = base::Duration::milliseconds(1);
};

class Reactor final : public port::Executor, public port::FileReader {
 public:
  explicit Reactor(ReactorOptions options = {});
  ~Reactor() override;

  [[nodiscard]] base::Instant now() override;
  [[nodiscard]] base::WallTime wall_now() override;
  void post(port::Closure closure) override;
  void post_end_of_turn(port::Closure closure) override;
  void post_remote(port::Closure closure) override;
  [[nodiscard]] std::unique_ptr<port::Timer> make_timer(port::Closure on_fire) override;
  // `lane` < 64. The network uses lane 63 to resolve host names.
  void run_blocking(unsigned lane, port::Closure job, port::Closure done) override;
  // The write starts at the end of the turn, after the output of send_first() streams. It uses
  // io_uring after open_ring() if the file and the kernel allow it, and otherwise the lane's
  // thread.
  void write_durably(unsigned lane, port::DurableWrite& write, port::Closure done) override;
  // Only after open_ring(). The reads of a turn start together at its end.
  [[nodiscard]] bool can_read() const override;
  void read(int descriptor, std::uint64_t offset, std::size_t size, OnRead done) override;
  // Enables io_uring for durable writes, file reads and socket I/O, which then takes two system
  // calls per turn for any number of sockets. Errors: unsupported, with the system's reason. The
  // reactor then continues with pool threads and one system call per socket.
  [[nodiscard]] base::Status open_ring();

  // Runs turns until stop().
  void run();
  // Runs turns until `done`, which is checked after each turn, returns true or `limit` has passed.
  // Returns the last result of `done`.
  bool run_until(const std::function<bool()>& done, base::Duration limit);
  // Makes run() return after the current turn. Callable from any thread.
  void stop();
  // Call from a posted closure. One other thread may use the reactor until `wait` returns, and
  // `wait` must synchronise with that thread.
  void lend(const std::function<void()>& wait);

  // Delivers these process signals to `on_signal` on this reactor. May be called only once, on one
  // reactor of the process.
  void on_signals(std::vector<int> signals, std::move_only_function<void(int signal)> on_signal);

  [[nodiscard]] const ReactorStats& stats() const { return stats_; }
  // When the last wait ended.
  [[nodiscard]] base::Instant turn_began() const { return turn_began_; }

  // For the sockets of this module.
  [[nodiscard]] internal::Poller& poller() { return poller_; }
  // Calls output.flush() once at the end of this turn; with `first`, before durable writes start.
  void flush_at_end(internal::TurnOutput& output, bool first);
  void cancel_flush(internal::TurnOutput& output);
  // Calls handler.on_resumed() once in the next turn.
  void resume_next_turn(internal::PollHandler& handler);
  void cancel_resume(internal::PollHandler& handler);
  // Destroys the object at the end of the turn, when no stack frame can still use it.
  void retire(std::unique_ptr<internal::PollHandler> object);

 private:
  void turn(base::Instant wake_at);
  [[nodiscard]] base::Duration wait_limit(base::Instant wake_at);
  void run_remote();
  void run_resumed();
  void run_ended_file_calls();
  void run_posted();
  void end_turn();
  void flush_outputs(std::vector<internal::TurnOutput*>& outputs);
  void begin_writes();
  [[nodiscard]] internal::SocketBatch* socket_batch();  // null: one system call per socket
  void assert_owner() const;

  struct QueuedWrite {
    unsigned lane;
    port::DurableWrite* write;
    port::Closure done;
  };

  ReactorOptions options_;
  internal::Poller poller_;
  internal::TimerHeap timers_;
  std::vector<port::Closure> posted_;
  std::vector<port::Closure> end_of_turn_;
  std::vector<port::Closure> scratch_;  // the closures being run; keeps its capacity
  // The outputs to flush before [0] and after [1] this turn's durable writes start. Null entries
  // are cancelled.
  std::array<std::vector<internal::TurnOutput*>, 2> outputs_;
  std::vector<QueuedWrite> writes_;              // started at the end of the turn
  std::vector<internal::PollHandler*> resumed_;  // null: cancelled
  std::vector<std::unique_ptr<internal::PollHandler>> retired_;
  internal::MessageQueue remote_;
  std::atomic<bool> sleeping_ = false;
  std::atomic<bool> stop_ = false;
  std::thread::id owner_;  // none: not running
  std::unique_ptr<internal::SignalHook> signals_;
  ReactorStats stats_;
  base::Instant turn_began_;
  std::unique_ptr<internal::SocketBatch> sockets_;  // null: not opened
  std::unique_ptr<internal::FileRing> ring_;        // null: not opened
  internal::BlockingPool pool_;  // last, so that its threads stop before the queues are destroyed
};

}  // namespace ostraka::net
