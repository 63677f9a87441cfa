#include "cluster/consistency/local_checksums.h"

#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::size_t kChecksumJobsMax = 128;
// A snapshot keeps overwritten data on disk, so it is not held for a coordinator that has died.
constexpr base::Duration kUnpolledLimit = base::Duration::seconds(15);
// Small rows cost more CPU time than their size suggests.
constexpr std::uint64_t kStepBytesCharged = 64U << 10;

}  // namespace

LocalChecksums::LocalChecksums(port::Executor& executor, const ConsistencyOptions& options)
    : executor_(executor), options_(options), timer_(executor.make_timer([this] { tick(); })) {
  OSTRAKA_ASSERT(options.background_bytes_per_second > 0 && options.requested_bytes_per_second > 0,
                 "the checksum rate is positive");
}

void LocalChecksums::on_check_entry(model::ShardId shard, model::LogIndex index,
                                    std::uint64_t check,
                                    base::Result<std::unique_ptr<kv::ChecksumScan>> scan) {
  last_checks_[shard] = index;
  jobs_.remove_if([&](const Job& job) { return job.shard == shard && job.check == check; });
  if (jobs_.size() >= kChecksumJobsMax) {
    // Scans that a coordinator is waiting for are evicted last.
    jobs_.erase(std::ranges::min_element(jobs_, {}, [](const Job& job) {
      return std::pair(job.scan != nullptr && job.demand != Demand::none, job.touched);
    }));
  }
  Job job{.shard = shard, .check = check, .index = index, .touched = executor_.now()};
  if (scan.has_value()) {
    job.scan = *std::move(scan);
  } else {
    job.outcome = std::unexpected(std::move(scan).error());
  }
  jobs_.push_back(std::move(job));
  arm();
}

base::Result<std::optional<ReplicaChecksum>> LocalChecksums::poll(model::ShardId shard,
                                                                  std::uint64_t check,
                                                                  bool requested) {
  const auto job = std::ranges::find_if(
      jobs_, [&](const Job& each) { return each.shard == shard && each.check == check; });
  if (job == jobs_.end()) {
    return base::fail(base::ErrorCode::not_found,
                      "it has not applied the check: it lags, was restarted or is being copied");
  }
  job->touched = executor_.now();
  job->demand = requested ? Demand::requested : Demand::background;
  arm();
  return job->outcome;
}

model::LogIndex LocalChecksums::last_check(model::ShardId shard) const {
  const auto found = last_checks_.find(shard);
  return found == last_checks_.end() ? model::LogIndex() : found->second;
}

void LocalChecksums::forget_if(const std::function<bool(model::ShardId)>& is_gone) {
  std::erase_if(last_checks_, [&is_gone](const auto& each) { return is_gone(each.first); });
}

void LocalChecksums::drop_all() {
  jobs_.clear();
  timer_->disarm();
}

LocalChecksums::Job* LocalChecksums::next_job() {
  Job* next = nullptr;
  for (Job& job : jobs_) {
    if (job.scan != nullptr && job.demand > (next == nullptr ? Demand::none : next->demand)) {
      next = &job;
    }
  }
  // While the chosen scan waits for the disk, the others wait too.
  return next != nullptr && next->cold.is_waiting() ? nullptr : next;
}

void LocalChecksums::arm() {
  base::Instant due =
      next_job() == nullptr ? base::Instant::never() : std::max(next_step_, executor_.now());
  for (const Job& job : jobs_) {
    due = std::min(due, job.touched + kUnpolledLimit);
  }
  timer_->arm(due);
}

void LocalChecksums::tick() {
  const base::Instant now = executor_.now();
  jobs_.remove_if([now](const Job& job) { return job.touched + kUnpolledLimit <= now; });
  if (Job* const job = next_job(); job != nullptr && now >= next_step_) {
    step(*job);
  }
  arm();
}

void LocalChecksums::step(Job& job) {
  base::Result<std::size_t> read;
  if (!job.cold.attempt(job.scan->engine(), [&] { read = job.scan->step(); }, [this] { arm(); })) {
    return;
  }
  bytes_read_ += read.value_or(0);
  const std::uint64_t rate = job.demand == Demand::requested ? options_.requested_bytes_per_second
                                                             : options_.background_bytes_per_second;
  const std::uint64_t charged = std::max<std::uint64_t>(read.value_or(0), kStepBytesCharged);
  // Measured from the end of the step, so that a slow disk still leaves a pause between steps.
  next_step_ = executor_.now() +
               base::Duration::microseconds(static_cast<std::int64_t>(charged * 1'000'000 / rate));
  if (!read.has_value()) {
    job.outcome = std::unexpected(read.error());
    job.scan.reset();
  } else if (job.scan->done()) {
    job.outcome = ReplicaChecksum{.index = job.index, .sum = job.scan->result()};
    job.scan.reset();
  }
}

}  // namespace ostraka::cluster
