#include "cli/migrate/etcd/etcd_changes.h"

#include "cli/terminal/printable.h"
#include "codec/etcd/json.h"
#include "codec/etcd/schema.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <thread>
#include <utility>

namespace ostraka::migrate {
namespace {

constexpr base::Duration kWatchWait = base::Duration::milliseconds(50);
constexpr std::chrono::milliseconds kWatchRetryPause{200};
// A member that is cut off from its cluster keeps a watch open and silent.
constexpr std::chrono::seconds kWatchSilenceMax{10};
constexpr std::size_t kWatchLineBytesMax = std::size_t{256} << 20;

// A line of the gateway's stream. A line with an error has no result.
struct WatchLine {
  std::optional<etcd::WatchResponse> result = {};
  static const etcd::Schema kSchema;
};
constinit const etcd::Schema WatchLine::kSchema = {{etcd::field<&WatchLine::result>(1, "result")}};

}  // namespace

void EtcdChanges::drop_watch(const std::string& problem) {
  problem_ = console::printable(problem.substr(0, 300));
  watch_.reset();
  unparsed_.clear();
  events_.clear();
  is_last_revision_whole_ = true;
  std::this_thread::sleep_for(kWatchRetryPause);
}

base::Status EtcdChanges::take_response(base::ByteView line) {
  std::optional<etcd::WatchResponse> response =
      etcd::from_json<WatchLine>(line).value_or(WatchLine()).result;
  if (response.has_value() && response->compact_revision != 0) {
    return gateway_.fail(base::ErrorCode::past_is_gone,
                         fmt::format("it has compacted the changes after revision {}, which were "
                                     "not copied yet: pause its compaction",
                                     revision_));
  }
  if (!response.has_value() || response->canceled) {
    drop_watch(std::string(line));
    return {};
  }
  OSTRAKA_TRY(gateway_.check_cluster(response->header));
  for (etcd::Event& event : response->events) {
    const std::int64_t last = events_.empty() ? revision_ : events_.back().kv.mod_revision;
    const std::int64_t step = event.kv.mod_revision - last;
    if (step != 1 && (step != 0 || events_.empty())) {
      return gateway_.fail(
          base::ErrorCode::malformed,
          fmt::format("its watch sent revision {} after revision {}", event.kv.mod_revision, last));
    }
    if (event.prev_kv.has_value()) {
      event.prev_kv.emplace(etcd::KeyValue{.lease = event.prev_kv->lease});
    }
    events_.push_back(std::move(event));
    is_last_revision_whole_ = !response->fragment;
  }
  return {};
}

// A lost watch is no error here: the next call opens another.
base::Status EtcdChanges::receive() {
  if (!watch_.has_value()) {
    const etcd::WatchCreateRequest all{.key = std::string(kZeroByte),
                                       .range_end = std::string(kZeroByte),
                                       .start_revision = revision_ + 1,
                                       .prev_kv = true,
                                       .fragment = true};
    auto opened = gateway_.stream("watch", etcd::to_json(etcd::WatchRequest{all}));
    if (!opened.has_value()) {
      drop_watch(opened.error().to_string());
      return {};
    }
    watch_ = *std::move(opened);
    heard_at_ = Clock::now();
  }
  const std::size_t searched = unparsed_.size();
  const base::Status read = watch_->read(unparsed_, kWatchWait);
  if (!read.has_value() && read.error().code != base::ErrorCode::deadline_exceeded) {
    drop_watch(read.error().to_string());
    return {};
  }
  heard_at_ = read.has_value() ? Clock::now() : heard_at_;
  if (unparsed_.size() > kWatchLineBytesMax) {
    return gateway_.fail(base::ErrorCode::too_large, "a response of its watch is too large");
  }
  for (std::size_t end = unparsed_.find('\n', searched); end != std::string::npos;
       end = unparsed_.find('\n')) {
    const std::string line = unparsed_.substr(0, end);
    unparsed_.erase(0, end + 1);
    OSTRAKA_TRY(take_response(line));
  }
  return {};
}

base::Result<std::vector<etcd::Event>> EtcdChanges::next(std::int64_t source_revision) {
  OSTRAKA_TRY(receive());
  const auto end = is_last_revision_whole_
                       ? events_.end()
                       : std::ranges::find(events_, events_.back().kv.mod_revision,
                                           [](const etcd::Event& e) { return e.kv.mod_revision; });
  std::vector<etcd::Event> whole(std::make_move_iterator(events_.begin()),
                                 std::make_move_iterator(end));
  events_.erase(events_.begin(), end);
  revision_ = whole.empty() ? revision_ : whole.back().kv.mod_revision;

  const Clock::time_point now = Clock::now();
  if (!whole.empty() || revision_ >= source_revision) {
    progress_at_ = heard_at_ = now;
  } else if (now - progress_at_ >= kEtcdRetryTimeout) {
    return gateway_.fail(base::ErrorCode::connection_refused, problem_);
  } else if (now - heard_at_ >= kWatchSilenceMax) {
    drop_watch("its watch delivers nothing");
  }
  return whole;
}

}  // namespace ostraka::migrate
