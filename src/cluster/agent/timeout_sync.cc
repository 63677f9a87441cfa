#include "cluster/agent/timeout_sync.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "port/task/wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace ostraka::cluster {
namespace {

constexpr const char* kTimeoutsFile = "timeouts";
constexpr std::string_view kTimeoutsMagic = "OSTRKTMO";
constexpr std::uint64_t kTimeoutsBytesMax = 64;
constexpr base::Duration kWriteRetry = base::Duration::seconds(1);

std::string encode_timeouts(const model::Timeouts& timeouts) {
  std::string contents;
  base::Writer writer(contents);
  writer.raw(kTimeoutsMagic);
  writer.u32(timeouts.lease_ms);
  writer.u32(timeouts.election_ms);
  writer.u64(base::hash64(contents));
  return contents;
}

base::Result<model::Timeouts> read_timeouts(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const bool exists, files.exists(kTimeoutsFile));
  if (!exists) {
    return model::Timeouts();
  }
  OSTRAKA_ASSIGN(const std::string contents,
                 port::read_whole_file(files, kTimeoutsFile, kTimeoutsBytesMax));
  base::Reader in(contents);
  static_cast<void>(in.raw(kTimeoutsMagic.size()));
  const model::Timeouts timeouts{.lease_ms = in.u32(), .election_ms = in.u32()};
  if (!timeouts.is_valid() || contents != encode_timeouts(timeouts)) {
    return base::fail(base::ErrorCode::corruption, "the checksum is wrong");
  }
  return timeouts;
}

}  // namespace

TimeoutSync::TimeoutSync(const Parts& parts)
    : parts_(parts), timer_(parts.executor.make_timer([this] { proceed(); })) {
  const base::Result<model::Timeouts> read = read_timeouts(parts_.files);
  stored_ =
      read.value_or(model::Timeouts{.lease_ms = model::kLeaseMsMax,
                                    .election_ms = model::kLeaseMsMax + model::kElectionMarginMs});
  if (!read.has_value()) {
    is_stored_ = false;
    parts_.log.write(LogLevel::warning,
                     fmt::format("the file '{}' cannot be read ({}): this node waits {} ms before "
                                 "it votes, and writes the file again",
                                 kTimeoutsFile, read.error().to_string(), stored_.lease_ms));
  }
  wanted_ = stored_;
  in_force_ = stored_;
  if (stored_ != model::Timeouts()) {
    parts_.store.set_timeouts(stored_);
  }
}

void TimeoutSync::stop() {
  timer_->disarm();
  tasks_.cancel();
}

void TimeoutSync::follow(const model::Timeouts& wanted) {
  wanted_ = wanted;
  if (wanted_ != in_force_ || wanted_ != stored_ || !is_stored_) {
    timer_->arm(parts_.executor.now());  // the meta shard may be in the middle of a step
  }
}

void TimeoutSync::proceed() {
  if (is_writing_) {
    return;
  }
  const base::Instant now = parts_.executor.now();
  if (wanted_ != in_force_ && wanted_.lease_ms <= stored_.lease_ms) {
    old_promises_end_ = std::max(old_promises_end_, now + in_force_.lease());
    in_force_ = wanted_;
    parts_.store.set_timeouts(in_force_);
    parts_.log.write(LogLevel::info, fmt::format("the lease is {} ms, the election timeout {} ms",
                                                 in_force_.lease_ms, in_force_.election_ms));
  }
  if (wanted_ == stored_ && is_stored_) {
    return;
  }
  if (wanted_.lease_ms < stored_.lease_ms && now < old_promises_end_) {
    timer_->arm(old_promises_end_);
  } else {
    tasks_.spawn(write(wanted_));
  }
}

port::Task<> TimeoutSync::write(model::Timeouts timeouts) {
  OSTRAKA_ASSERT(timeouts.lease_ms >= in_force_.lease_ms, "the file covers the lease in force");
  is_writing_ = true;
  const base::Status status =
      co_await port::run_blocking(store::Options().blocking_lane,
                                  [&files = parts_.files, contents = encode_timeouts(timeouts)] {
                                    return port::replace_file(files, kTimeoutsFile, contents);
                                  });
  is_writing_ = false;
  is_stored_ = status.has_value();
  if (is_stored_ || timeouts.lease_ms < stored_.lease_ms) {
    stored_ = timeouts;  // a failed write may have replaced the file too
  }
  if (!is_stored_) {
    parts_.log.write(LogLevel::warning,
                     "the cluster's timeouts cannot be stored yet: " + status.error().to_string());
  }
  timer_->arm(parts_.executor.now() + (is_stored_ ? base::Duration() : kWriteRetry));
}

}  // namespace ostraka::cluster
