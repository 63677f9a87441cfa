#include "routing/txn/buffer/cross_shard_scripts.h"

#include "codec/command/fence_error.h"
#include "codec/command/memory_refusal.h"
#include "codec/command/result_value.h"
#include "port/script.h"
#include "routing/txn/buffer/buffered_command.h"
#include "routing/txn/buffer/txn_buffer.h"
#include "routing/txn/locks/key_locks.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::txn {
namespace {

// How long a script computes before it yields.
constexpr base::Duration kSlice = base::Duration::milliseconds(1);
// This many commands also count as a slice, because commands answered locally never suspend.
constexpr std::int64_t kCommandsOfSlice = 100;
// The pause between two slices, over all scripts, which leaves the node time for other work.
constexpr base::Duration kBetweenSlices = base::Duration::microseconds(50);
// SCRIPT KILL targets a script that hangs, not scripts that happen to be waiting for a shard.
constexpr base::Duration kKillableAfter = base::Duration::milliseconds(100);
// A reply that takes longer counts as a stall. Shorter waits count as running time, because an
// endless script consists of them.
constexpr base::Duration kStalledAfter = base::Duration::milliseconds(100);

// A shard's refusal of a valid command ends the script without effect, as it does in one shard.
// Otherwise the command of an OSTRAKA.ONCE would commit without its record.
std::optional<base::Error> refusal_in(base::ByteView results) {
  if (const std::optional<base::ErrorCode> code = codec::fence_error_of(results)) {
    return base::Error{*code, {}};
  }
  if (codec::memory_error_of(results).has_value()) {
    return base::Error{base::ErrorCode::too_large, "what the script writes"};
  }
  return std::nullopt;
}

}  // namespace

// Owned only by CrossShardScripts: a suspended script must be destroyed before its interpreter.
class CrossShardScripts::Run final : public port::ScriptState,
                                     public std::enable_shared_from_this<Run> {
 public:
  Run(CrossShardScripts& owner, std::shared_ptr<TxnBuffer> txn_buffer,
      const codec::Operation& script, router::OnAnswer done)
      : owner_(owner),
        txn_buffer_(std::move(txn_buffer)),
        script_(script),
        done_(std::move(done)) {}

  void proceed() {
    if (const std::optional<base::Error> reason = abort_reason()) {
      end(std::unexpected(*reason));
      return;
    }
    if (run_ == nullptr) {
      began_ = owner_.context_.executor.now();
      log_time_ = base::WallTime::from_milliseconds(txn_buffer_->coordinator().log_time_ms());
      run_ = owner_.context_.options.scripts->begin(script_.keyspace, script_.value, *this);
    }
    const base::Duration time_max = owner_.context_.options.script_time_max;
    if (!is_killed_ && age() >= time_max && stalled_ >= time_max / 2) {
      const base::Error waited{base::ErrorCode::conflict,
                               "a script waited for shards for too long"};
      txn_buffer_->fail(waited);
      end(std::unexpected(waited));
    } else if (is_killed_ || age() >= time_max) {
      end_undone(is_killed_ ? "it was killed" : "it ran for too long");
    } else if (run_->advance()) {
      std::string results;
      codec::ResultWriter(results).bytes(run_->take_answer());
      end(std::move(results));
    } else if (!is_waiting_) {
      end_slice();
    }
  }

  bool kill() {
    // The scripts of a failed batch run again, so killing one of them would not stop it.
    is_killed_ = run_ != nullptr && age() >= kKillableAfter && !txn_buffer_->txn_options().is_batch;
    return is_killed_;
  }

  base::Status execute(base::ByteView command, std::string& results) override {
    if (results_.has_value()) {
      results.append(*results_);
      results_.reset();
    } else if (!std::exchange(is_waiting_, true)) {
      // Deferred: this runs on the script's stack, which may be gone before the shard replies.
      owner_.async_calls_.soon([weak = weak_from_this(), sent = std::string(command)]() mutable {
        if (const std::shared_ptr<Run> self = weak.lock()) {
          self->send(base::Buffer::take(std::move(sent)));
        }
      });
    }
    return {};
  }
  [[nodiscard]] base::WallTime log_time() const override { return log_time_; }
  [[nodiscard]] bool has_written() const override { return txn_buffer_->has_written(); }
  [[nodiscard]] bool is_cross_shard() const override { return true; }
  [[nodiscard]] bool locks_before(std::int64_t since) const {
    return txn_buffer_->locks() != nullptr && txn_buffer_->locks()->since() <= since;
  }
  [[nodiscard]] bool is_waiting() const override { return is_waiting_; }

 private:
  void send(base::Buffer command) {
    if (const auto& check = owner_.context_.script_check) {
      if (const base::Status allowed = check(script_.keyspace, command.view());
          !allowed.has_value()) {
        end(std::unexpected(allowed.error()));
        return;
      }
    }
    sent_at_ = owner_.context_.executor.now();
    execute_in_buffer(
        txn_buffer_, std::move(command), [weak = weak_from_this()](router::Answer answer) {
          const std::shared_ptr<Run> self = weak.lock();
          if (self == nullptr) {
            return;
          }
          if (!answer.has_value()) {
            self->end(std::move(answer));  // pcall must not catch this error
            return;
          }
          if (const auto refusal = refusal_in(*answer)) {
            self->txn_buffer_->fail(*refusal);
            self->end(std::unexpected(*refusal));
            return;
          }
          const base::Duration waited = self->owner_.context_.executor.now() - self->sent_at_;
          self->stalled_ = self->stalled_ + (waited >= kStalledAfter ? waited : base::Duration());
          self->results_ = *std::move(answer);
          self->is_waiting_ = false;
          if (++self->commands_ % kCommandsOfSlice == 0) {
            self->end_slice();
          } else {
            self->proceed();
          }
        });
  }

  void end_slice() {
    ++slices_;
    owner_.resume_later(weak_from_this());
  }

  [[nodiscard]] std::optional<base::Error> abort_reason() const {
    if (owner_.context_.options.scripts == nullptr) {
      return base::Error{base::ErrorCode::unsupported, "this node runs no scripts"};
    }
    if (txn_buffer_->attempt().is_abandoned) {
      return base::Error{base::ErrorCode::cancelled, {}};
    }
    return owner_.async_calls_.abort_reason(txn_buffer_->attempt().deadline);
  }

  // Also counts slices, because simulated time does not advance while a script computes.
  [[nodiscard]] base::Duration age() const {
    return std::max(owner_.context_.executor.now() - began_, kSlice * slices_);
  }

  void end_undone(base::ByteView why) {
    txn_buffer_->fail({base::ErrorCode::invalid_argument, "a script of it was ended"});
    std::string results;
    codec::ResultWriter(results).failure(codec::Failure::script_ended, why);
    end(std::move(results));
  }

  // The caller must hold a reference to this object.
  void end(router::Answer answer) {
    run_.reset();
    owner_.remove(*this);
    done_(std::move(answer));
  }

  CrossShardScripts& owner_;
  const std::shared_ptr<TxnBuffer> txn_buffer_;
  const codec::Operation script_;
  router::OnAnswer done_;
  base::Instant began_;
  base::Instant sent_at_;
  base::Duration stalled_;
  base::WallTime log_time_;
  std::int64_t slices_ = 0;
  std::int64_t commands_ = 0;
  bool is_waiting_ = false;
  bool is_killed_ = false;
  std::optional<std::string> results_;    // the reply that the script was waiting for
  std::unique_ptr<port::ScriptRun> run_;  // declared last: it uses the other members
};

void CrossShardScripts::run(std::shared_ptr<TxnBuffer> txn_buffer, const codec::Operation& script,
                            router::OnAnswer done) {
  const KeyLocks* const locks = txn_buffer->locks();
  auto run = std::make_shared<Run>(*this, std::move(txn_buffer), script, std::move(done));
  if (locks == nullptr) {
    waiting_.push_back(std::move(run));
  } else {
    waiting_with_locks_.emplace(locks->since(), std::move(run));
  }
  admit();
}

void CrossShardScripts::admit() {
  if (!waiting_.empty() && running_.size() < kRunningMax) {
    start(std::move(waiting_.front()));
    waiting_.pop_front();
  }
  if (const auto oldest = waiting_with_locks_.begin();
      oldest != waiting_with_locks_.end() && has_capacity_for(oldest->first)) {
    start(std::move(oldest->second));
    waiting_with_locks_.erase(oldest);
  }
}

// Extra slots prevent a deadlock: all running scripts may wait for a key that this script holds.
bool CrossShardScripts::has_capacity_for(std::int64_t since) const {
  return running_.size() < kRunningMax ||
         (running_.size() < 2 * kRunningMax &&
          std::ranges::none_of(
              running_,
              [since](const std::shared_ptr<Run>& run) { return run->locks_before(since); }));
}

void CrossShardScripts::start(std::shared_ptr<Run> run) {
  running_.push_back(std::move(run));
  async_calls_.soon([run = running_.back()->weak_from_this()] {
    if (const std::shared_ptr<Run> admitted = run.lock()) {
      admitted->proceed();
    }
  });
}

void CrossShardScripts::remove(const Run& run) {
  std::erase_if(running_, [&run](const std::shared_ptr<Run>& each) { return each.get() == &run; });
  admit();
}

void CrossShardScripts::resume_later(std::weak_ptr<Run> run) {
  computing_.push_back(std::move(run));
  if (computing_.size() == 1) {
    async_calls_.after(kBetweenSlices, [this] { resume_next(); });
  }
}

// The script stays in the queue while it computes, so the next pause starts after its slice.
void CrossShardScripts::resume_next() {
  if (const std::shared_ptr<Run> run = computing_.front().lock()) {
    run->proceed();
  }
  computing_.pop_front();
  if (!computing_.empty()) {
    async_calls_.after(kBetweenSlices, [this] { resume_next(); });
  }
}

bool CrossShardScripts::kill() {
  bool any = false;
  for (const std::shared_ptr<Run>& run : running_) {
    any = run->kill() || any;
  }
  return any;
}

}  // namespace ostraka::txn
