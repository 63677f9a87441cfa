#include "cli/bench/workload/watchers.h"

#include "cli/bench/stats/read_staleness.h"
#include "cli/bench/workload/key_chooser.h"

#include <algorithm>

namespace ostraka::bench::internal {
namespace {

// They share one stream, as in etcd's benchmark tool. Their requests fit HTTP/2's initial window.
constexpr std::uint32_t kWatchesPerConnection = 100;
constexpr std::uint64_t kStartPoll = 100'000'000;
constexpr int kSilentPollsMax = 100;

}  // namespace

base::Status Watchers::start(Poll& poll) {
  for (std::uint32_t id = 0; id * std::uint64_t{kWatchesPerConnection} < options_.watchers; ++id) {
    connections_.push_back(
        std::make_unique<Connection>(poll, *this, id, make_etcd_codec(options_)));
    OSTRAKA_TRY(connections_.back()->connect(options_.endpoints[id % options_.endpoints.size()],
                                             options_.tls.get()));
  }
  for (int silent_polls = 0; created_ < options_.watchers; ++silent_polls) {
    if (silent_polls == kSilentPollsMax || report_.errors > 0) {
      return base::fail(base::ErrorCode::connection_refused, "not every watch was created");
    }
    flush();
    poll.wait(kStartPoll, [&silent_polls] { silent_polls = 0; });
  }
  return {};
}

void Watchers::flush() {
  for (const auto& connection : connections_) {
    connection->flush();
  }
}

void Watchers::on_ready(std::uint32_t id) {
  Connection& connection = *connections_[id];
  const std::uint32_t first = id * kWatchesPerConnection;
  const std::uint32_t count = std::min(kWatchesPerConnection, options_.watchers - first);
  for (std::uint32_t i = 0; i < count; ++i) {
    if (options_.watches_prefix) {
      connection.codec().encode_watch("k", "l", connection.out());
    } else {
      char key[16];
      format_key((first + i) % options_.keys, key);
      connection.codec().encode_watch({key, sizeof key}, {}, connection.out());
    }
  }
}

void Watchers::on_answer(std::uint32_t /*id*/, Answer& answer) {
  if (answer.kind == AnswerKind::watching) {
    ++created_;
  } else if (answer.kind != AnswerKind::event) {
    count_error(answer.text);
  } else if (now_ >= measure_from_) {
    ++report_.events;
    report_.event_delay.record(now_ - std::min(now_, read_stamp(answer.text)));
  }
}

void Watchers::on_broken(std::uint32_t /*id*/) {
  ++report_.disconnects;
  count_error("the connection of a watch broke");
}

void Watchers::count_error(const std::string& text) {
  ++report_.errors;
  if (report_.first_error.empty()) {
    report_.first_error = text;
  }
}

}  // namespace ostraka::bench::internal
