#include "replication/replica_store/repair/scrubber.h"

#include <algorithm>
#include <utility>

namespace ostraka::store {
namespace {

constexpr base::Duration kStep = base::Duration::seconds(1);
// The disk counts as busy if the log grows by more than this between two steps.
constexpr std::uint64_t kBusyLogBytes = std::uint64_t{1} << 20;

}  // namespace

Scrubber::Scrubber(Context& context)
    : context_(context), timer_(context.environment().executor.make_timer([this] { tick(); })) {}

Scrubber::~Scrubber() = default;

void Scrubber::start() {
  if (context_.options().scrub_bytes_per_second > 0) {
    pass_began_ = context_.environment().executor.now() + kStep;
    timer_->arm(pass_began_);
  }
}

void Scrubber::stop() { timer_.reset(); }

bool Scrubber::is_busy() {
  const std::uint64_t written = context_.environment().log.stats().bytes_written;
  const std::uint64_t before = std::exchange(log_bytes_, written);
  return written - before > kBusyLogBytes || context_.is_damaged() ||
         context_.environment().engine.stats().write_stalled;
}

void Scrubber::tick() {
  if (is_busy()) {
    timer_->arm(context_.environment().executor.now() + kStep);
    return;
  }
  if (!std::exchange(in_pass_, true)) {
    logs_ = context_.shards();
    next_entry_ = {};
  }
  if (!read_log()) {
    read_engine();
  }
}

void Scrubber::end_pass() {
  const base::Instant now = context_.environment().executor.now();
  in_pass_ = false;
  status_.pass_bytes = 0;
  next_key_ = {};
  pass_began_ = std::max(now + kStep, pass_began_ + context_.options().scrub_interval);
  timer_->arm(pass_began_);
}

bool Scrubber::read_log() {
  while (!logs_.empty()) {
    const model::ShardId shard = logs_.back();
    const replica::Replica* replica = context_.find(shard);  // null: deleted since the pass began
    const protocol::ProtocolStatus now =
        replica == nullptr ? protocol::ProtocolStatus() : replica->protocol().status();
    if (next_entry_.is_none()) {
      last_entry_ = now.durable_index;
    }
    const model::LogIndex first = std::max(next_entry_, now.first_index);
    if (replica != nullptr && first <= std::min(last_entry_, now.durable_index)) {
      next_entry_ = first;
      context_.environment().log.read(
          shard, first, now.durable_index.next(), context_.options().scrub_bytes_per_second,
          guard_.wrap([this](const base::Result<std::vector<port::LogEntry>>& read) {
            if (timer_ != nullptr) {
              context_.stop_reactors();
              on_log_read(read);
            }
          }));
      return true;
    }
    logs_.pop_back();
    next_entry_ = {};
  }
  return false;
}

void Scrubber::on_log_read(const base::Result<std::vector<port::LogEntry>>& read) {
  if (read.has_value() && !read->empty()) {
    std::uint64_t bytes = 0;
    for (const port::LogEntry& entry : *read) {
      bytes += entry.payload.size();
    }
    count(bytes);
    next_entry_ = read->back().meta.index.next();
  } else {
    if (!read.has_value() && read.error().code == base::ErrorCode::corruption) {
      ++status_.damages;
      context_.on_log_damage(read.error());
    }
    logs_.pop_back();  // compacted meanwhile, or about to be
    next_entry_ = {};
  }
  timer_->arm(context_.environment().executor.now() + kStep);
}

void Scrubber::read_engine() {
  struct Job {
    port::EnginePosition from;
    base::Result<port::VerifyProgress> read;
  };
  auto job = std::make_shared<Job>(Job{next_key_, port::VerifyProgress{}});
  context_.environment().executor.run_blocking(
      context_.options().scrub_lane,
      [job, &engine = context_.environment().engine,
       bytes = context_.options().scrub_bytes_per_second] {
        job->read = engine.verify(job->from, bytes);
      },
      guard_.wrap([this, job] {
        if (timer_ != nullptr) {
          on_engine_read(job->read);
        }
      }));
}

void Scrubber::on_engine_read(const base::Result<port::VerifyProgress>& read) {
  if (read.has_value()) {
    count(read->bytes);
    if (!read->next.has_value()) {
      ++status_.passes;
      end_pass();
      return;
    }
    next_key_ = *read->next;
  } else if (read.error().code == base::ErrorCode::corruption) {
    ++status_.damages;
    context_.on_damage(read.error());
    pass_began_ = {};  // all data will be replaced, so start again
    end_pass();
    return;
  }
  // Any other error means that the engine is reopening: retry from the same position.
  timer_->arm(context_.environment().executor.now() + kStep);
}

void Scrubber::count(std::uint64_t bytes) {
  status_.bytes += bytes;
  status_.pass_bytes += bytes;
}

}  // namespace ostraka::store
