// The interface of a reactor: a single-threaded event loop with clocks, timers and a small pool for
// blocking work. A turn is one iteration of the loop.
//
// Threads: every method except post_remote() is called on the reactor's thread, and callbacks run
// there. A simulated crash destroys the executor, which destroys pending callbacks without calling
// them.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "port/file_system.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <span>

namespace ostraka::port {

using Closure = std::move_only_function<void()>;

// A timer that can be rearmed without allocating. Destruction disarms it.
class Timer {
 public:
  Timer() = default;
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;
  virtual ~Timer() = default;
  // Replaces the earlier deadline. Instant::never() disarms.
  virtual void arm(base::Instant deadline) = 0;
  virtual void disarm() = 0;
};

// The arguments and the result of Executor::write_durably.
struct DurableWrite {
  File* file = nullptr;
  std::uint64_t offset = 0;
  std::span<const base::ByteView> pieces;
  base::Status status;  // set on completion
};

class Executor {
 public:
  Executor() = default;
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;
  virtual ~Executor() = default;

  // Monotonic time, sampled at the call.
  [[nodiscard]] virtual base::Instant now() = 0;
  [[nodiscard]] virtual base::WallTime wall_now() = 0;

  // Runs `closure` later in this turn or the next, after everything posted before.
  virtual void post(Closure closure) = 0;
  // Runs `closure` at the end of the current turn, after all ready I/O events. Callers batch their
  // work here: one log append or one socket write for everything that arrived in the turn.
  virtual void post_end_of_turn(Closure closure) = 0;
  // Like post(), but callable from any thread.
  virtual void post_remote(Closure closure) = 0;

  // A disarmed timer that calls `on_fire` each time an armed deadline passes.
  [[nodiscard]] virtual std::unique_ptr<Timer> make_timer(Closure on_fire) = 0;

  // Runs `job` on a pool thread, where it may block (file writes, fdatasync, ingestion), and then
  // `done` on the reactor. The jobs of a `lane` run in order; different lanes run in parallel.
  // `done` is destroyed after the job even if it is never called, so its captures outlive the job.
  virtual void run_blocking(unsigned lane, Closure job, Closure done) = 0;

  // Performs File::write_durably_at without blocking the reactor, and then calls `done` on the
  // reactor. Everything that `write` refers to must live as long as `done`, which is destroyed
  // after the write even if it is never called. A lane used for writes must carry no other jobs and
  // only one write at a time, because the executor may bypass the lane's thread.
  virtual void write_durably(unsigned lane, DurableWrite& write, Closure done);
};

}  // namespace ostraka::port
