#include "replication/replica/scripts/suspending_dry_run.h"

#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace ostraka::replica {
namespace {

// The first replay may take a few milliseconds, so that rounds whose data is in memory rarely try
// their writes twice. Later replays are short, because one may follow every write.
constexpr std::size_t kFirstReplayStepsMax = 4096;
constexpr std::size_t kReplayStepsMax = 64;
constexpr std::size_t kReplayBytesMax = std::size_t{1} << 20;

}  // namespace

SuspendingDryRun::SuspendingDryRun(std::unique_ptr<kv::DryRun> dry_run, port::EngineCache* cache,
                                   std::function<void()> on_fetched)
    : dry_run_(std::move(dry_run)), cache_(cache), on_fetched_(std::move(on_fetched)) {}

// Once false, it stays false.
bool SuspendingDryRun::is_replay_short() const {
  return steps_.size() < (has_replayed_ ? kReplayStepsMax : kFirstReplayStepsMax) &&
         commands_.size() < kReplayBytesMax;
}

std::optional<model::Serial> SuspendingDryRun::begin_entry(model::SessionId session,
                                                           model::Serial first,
                                                           std::uint32_t count) {
  OSTRAKA_ASSERT(!is_suspended_, "an entry begins after the commands of the entry before");
  if (is_replay_short()) {
    steps_.emplace_back(EntryBegin{.session = session, .first = first, .count = count});
  }
  return dry_run_->begin_entry(session, first, count);
}

base::Status SuspendingDryRun::execute(base::ByteView command, Access access,
                                       std::string& results) {
  const bool may_write = access == Access::may_write;
  const bool only_fetches = may_write && !is_replay_short();
  const std::size_t size = results.size();
  was_paused_ = dry_run_->is_paused();
  if (only_fetches && !needs_replay_ && was_paused_) {
    return execute_blocking(command, results);
  }
  base::Status status;
  bool is_replayed = false;
  const auto run = [&] {
    status = needs_replay_ ? replay() : base::Status();
    is_replayed = status.has_value();
    if (status.has_value() && !only_fetches) {
      status = dry_run_->execute(command, results);
    } else if (status.has_value() && cache_ != nullptr && cache_->may_miss()) {
      dry_run_->try_on_applied_state(command);
    }
  };
  is_suspended_ = !cold_.attempt(cache_, run, [this] { on_fetched_(); });
  if (is_suspended_) {
    results.resize(size);
    needs_replay_ =
        dry_run_->is_paused() ? !is_replayed : needs_replay_ || (may_write && !only_fetches);
    has_replayed_ = has_replayed_ || needs_replay_;
    return {};
  }
  needs_replay_ = false;
  if (only_fetches) {
    return status.has_value() ? execute_blocking(command, results) : status;
  }
  if (may_write) {
    steps_.emplace_back(Write{.bytes = command.size()});
    commands_.append(command);
  }
  return status;
}

base::Status SuspendingDryRun::execute_blocking(base::ByteView command, std::string& results) {
  port::EngineMisses pauses;
  const port::EngineCache::TableMissScope scope(&pauses);
  base::Status status = dry_run_->execute(command, results);
  is_suspended_ = dry_run_->is_paused();
  // The block was not fetched before, and the reactor does not wait for an object store.
  if (!is_suspended_ && !std::ranges::all_of(pauses, &port::EngineMiss::is_pause)) {
    return base::fail(base::ErrorCode::store_unavailable, "a table could not be read");
  }
  return is_suspended_ ? base::Status() : status;
}

base::Status SuspendingDryRun::replay() {
  if (!dry_run_->is_paused()) {
    dry_run_->rewind();
    replayed_steps_ = 0;
    replayed_bytes_ = 0;
  }
  std::string results;
  for (; replayed_steps_ < steps_.size(); ++replayed_steps_) {
    const auto& step = steps_[replayed_steps_];
    if (const auto* const entry = std::get_if<EntryBegin>(&step)) {
      static_cast<void>(dry_run_->begin_entry(entry->session, entry->first, entry->count));
      continue;
    }
    const std::size_t bytes = std::get<Write>(step).bytes;
    results.clear();
    base::Status status =
        dry_run_->execute(base::ByteView(commands_).substr(replayed_bytes_, bytes), results);
    // A malformed command had no effect the first time either.
    if (!status.has_value() && status.error().code != base::ErrorCode::malformed) {
      return status;
    }
    replayed_bytes_ += bytes;
  }
  return {};
}

}  // namespace ostraka::replica
