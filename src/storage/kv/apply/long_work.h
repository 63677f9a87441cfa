// Spreads one long entry, read, prefetch or dry run over several turns of the reactor, so that
// heartbeats and other shards go on. The work runs on a fiber, and counts a step for each key and
// row that it touches. After a slice of steps, it is suspended. Design: docs/design/0065.
//
// Suspended work holds iterators and may have written half of an entry. Nothing else may use the
// shard's keys or buffers until it ends. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "storage/kv/state_machine.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

class WriteBuffer;

class LongWork {
 public:
  // The arguments outlive the suspensions of the job; those of the caller may not.
  using Job = std::move_only_function<base::Status(base::ByteView command, std::string& results)>;
  // Identifies the repeated calls of one reader or dry run.
  using Owner = const void*;
  struct Position {
    model::LogIndex index;
    model::Term term;
    base::WallTime log_time;
  };

  // The arguments outlive this object.
  LongWork(const AppliedState& applied, const WriteBuffer& buffer,
           const StateMachineOptions& options);
  ~LongWork();
  LongWork(const LongWork&) = delete;
  LongWork& operator=(const LongWork&) = delete;

  // Counts a step of the running work, if there is any, and may suspend it.
  static void step() {
    if (--steps_left_ < 0) [[unlikely]] {
      end_slice();
    }
  }
  // Counts the further steps that reading, writing or returning a large value is worth.
  static void count_bytes(std::size_t bytes) {
    steps_left_ -= static_cast<std::int64_t>(bytes / kCopiedBytesPerStep);
    if (steps_left_ < 0) [[unlikely]] {
      end_slice();
    }
  }
  // While this is true, reads of keys and rows must fail with stopped().
  [[nodiscard]] static bool is_stopping() { return steps_left_ < 0; }
  [[nodiscard]] static std::unexpected<base::Error> stopped();
  // Suspends the running entry while it waits for another thread. Returns false if it must not.
  [[nodiscard]] static bool wait();

  // Whether work has begun whose outcome has not been returned.
  [[nodiscard]] bool is_open() const { return owner_ != nullptr; }
  [[nodiscard]] bool is_owned_by(Owner owner) const { return is_open() && owner_ == owner; }
  [[nodiscard]] bool has_entry() const { return owner_ == this; }
  [[nodiscard]] bool has_suspended() const { return suspensions_ > 0; }
  // As StateMachine::is_executing_long_command().
  [[nodiscard]] bool is_progressing() const { return now() < progresses_until_.load(); }
  // As is_open(), but first stops work that its owner has abandoned.
  [[nodiscard]] bool is_blocking();
  // The same, for apply. While an entry waits, no further reader may begin long work.
  [[nodiscard]] bool is_blocking_entry();
  // The applied position without the effects of open work.
  [[nodiscard]] Position position() const {
    return is_open() ? before_ : Position{applied_.index, applied_.term, applied_.log_time};
  }

  // Both return none if the entry is suspended. If it can continue at once, they also record a
  // pause in port::EngineCache::table_misses(). Errors: those of the job; io_error.
  [[nodiscard]] std::optional<base::Status> begin_entry(Job job);
  [[nodiscard]] std::optional<base::Status> resume_entry();

  // Begins or resumes the owner's job, for a caller that uses port::ColdRead. Errors: those of the
  // job, and of later() if the job is suspended or cannot begin yet.
  [[nodiscard]] base::Status run(Owner owner, base::ByteView command, std::string& results,
                                 Job job);
  // As run(), for work that is safe to repeat. Most such work is short, so `direct` is tried first,
  // without a fiber and without copies. The job begins only if the caller comes back.
  template <typename Direct, typename MakeJob>
  [[nodiscard]] base::Status read(base::ByteView command, std::string& results, Direct direct,
                                  MakeJob make_job) {
    if (is_open() && (is_owned_by(command.data()) || is_blocking())) [[unlikely]] {
      return run(command.data(), command, results, nullptr);
    }
    if (!long_commands_.empty() && take_long(command)) [[unlikely]] {
      return run(command.data(), command, results, make_job());
    }
    const std::size_t size = results.size();
    {
      const Trial trial(*this);
      base::Status status = direct(command, results);
      if (!is_stopping()) [[likely]] {
        return status;
      }
    }
    results.resize(size);
    return note_long(command);
  }
  // Within its scope, work is stopped after a few slices.
  class Trial {
   public:
    explicit Trial(const LongWork& work)
        : outer_(std::exchange(steps_left_, work.slice_steps_ * kSlicesOfTrial)) {}
    Trial(const Trial&) = delete;
    Trial& operator=(const Trial&) = delete;
    ~Trial() { steps_left_ = outer_; }

   private:
    std::int64_t outer_;
  };
  // Makes port::ColdRead repeat the call in a later turn. Without one, the error is busy.
  [[nodiscard]] static std::unexpected<base::Error> later();

  // Leaves nothing suspended. An entry runs to its end, and resume_entry() returns its outcome.
  // Other work is stopped.
  void settle();
  // Ends any work. A stopped entry may be half done, so the state must be loaded again.
  void stop();

 private:
  struct Runner;
  enum class Pace : std::uint8_t { slices, to_end, stopping };
  static constexpr std::int64_t kUnlimited = std::numeric_limits<std::int64_t>::max();
  static constexpr std::size_t kCopiedBytesPerStep = 2048;
  // A repeated trial is wasted, so it is longer than a slice.
  static constexpr std::int64_t kSlicesOfTrial = 8;

  static void end_slice();
  [[nodiscard]] static bool has_missed();
  [[nodiscard]] base::Instant now() const;
  [[nodiscard]] std::unexpected<base::Error> note_long(base::ByteView command);
  [[nodiscard]] bool take_long(base::ByteView command);
  [[nodiscard]] bool is_entry_waiting() const;
  void begin(Owner owner, Job job);
  void enter(Pace pace);
  void suspend();
  [[nodiscard]] base::Status close();

  [[gnu::tls_model("initial-exec")]] inline static constinit thread_local std::int64_t steps_left_ =
      kUnlimited;
  static constinit thread_local LongWork* running_;  // on its fiber

  const AppliedState& applied_;
  const WriteBuffer& buffer_;
  const StateMachineOptions& options_;
  const std::int64_t slice_steps_;
  Owner owner_ = nullptr;
  std::unique_ptr<Runner> runner_;  // while work is open
  Position before_;
  Pace pace_ = Pace::slices;
  std::int64_t suspensions_ = 0;
  std::atomic<base::Instant> progresses_until_;
  base::Instant abandoned_at_;
  base::Instant entry_waits_until_;
  std::vector<std::uint64_t> long_commands_;  // hashes of those whose trial was stopped
};

}  // namespace ostraka::kv
