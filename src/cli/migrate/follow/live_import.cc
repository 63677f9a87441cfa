#include "cli/migrate/follow/live_import.h"

#include "base/assert.h"
#include "cli/migrate/follow/final_offset.h"
#include "cli/migrate/follow/stream_follower.h"
#include "cli/migrate/load/rejections.h"
#include "cli/terminal/progress.h"
#include "cli/terminal/report.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

namespace ostraka::migrate {
namespace {

// A lag below this many bytes counts as caught up, because a busy source never reaches zero lag.
constexpr std::uint64_t kInStep = std::uint64_t{64} << 10;
constexpr std::chrono::milliseconds kIdlePause{5};

volatile std::sig_atomic_t is_asked_to_end = 0;

// A second signal ends the process immediately.
extern "C" void note_signal(int number) {
  is_asked_to_end = 1;
  std::signal(number, SIG_DFL);
}

// These come several times, and from no user who wants to give up.
extern "C" void note_hangup(int /*number*/) { is_asked_to_end = 1; }

// Applies the streams of all sources in turn.
class FollowedStreams {
 public:
  void add(const ReplicationSource& source, CommandSource& commands,
           const client::RedisServer& target, StreamScope scope, DeferredExpiries& deferred) {
    streams_.push_back({.source = &source,
                        .follower = std::make_unique<StreamFollower>(
                            target, commands, std::move(scope), deferred, refusals_)});
  }

  int run() {
    base::Status status;
    while (status.has_value() && !LiveImport::is_stop_requested()) {
      status = step();
    }
    if (status.has_value()) {
      for (Stream& stream : streams_) {
        stream.end = confirm_final_offset(*stream.source);
      }
    }
    while (status.has_value() && !std::ranges::all_of(streams_, has_applied_all)) {
      status = step();
    }
    for (const Stream& stream : streams_) {
      status = status.has_value() ? remove_revived_fields(stream) : status;
    }
    return conclude(status);
  }

 private:
  struct Stream {
    const ReplicationSource* source;
    std::unique_ptr<StreamFollower> follower;
    bool is_lost = false;
    std::optional<FinalOffset> end = {};
  };

  // A stream that ends inside a command becomes idle before its last byte is executed.
  static bool has_applied_all(const Stream& stream) {
    return stream.follower->executed() >= stream.end->received ||
           (!stream.end->problem.empty() && stream.follower->is_idle() &&
            stream.follower->unread() == 0);
  }

  base::Status remove_revived_fields(const Stream& stream) {
    if (!stream.end->problem.empty()) {
      return {};  // the source's state is another one anyway
    }
    // The pass is idempotent, and a change of the target's leader must not fail the import.
    constexpr int kAttemptsMax = 30;
    base::Status removed;
    for (int attempt = 1;; ++attempt) {
      removed = stream.follower->remove_revived_fields(stream.source->server());
      if (!removed.has_value() && removed.error().code == base::ErrorCode::unsupported) {
        break;
      }
      if (removed.has_value() || attempt == kAttemptsMax) {
        return removed;
      }
      progress_.show("checking hash fields again: " + removed.error().to_string());
      std::this_thread::sleep_for(std::chrono::seconds(1));
    }
    progress_.end();
    console::print_error(fmt::format(
        "warning: {} refuses HEXISTS ({}): a hash field whose TTL was changed just after it had "
        "expired may still exist",
        stream.source->server().address, removed.error().context));
    return {};
  }

  base::Status step() {
    const Stream& stream = streams_[turn_];
    if (const base::Status stepped = stream.follower->step(); !stepped.has_value()) {
      return base::fail(stepped.error().code,
                        stream.source->server().address + ": " + stepped.error().context);
    }
    // All streams record their last transaction in one key. It must not be overwritten while the
    // outcome of that transaction is unknown.
    if (!stream.follower->must_retry()) {
      turn_ = (turn_ + 1) % streams_.size();
    }
    show(stream.follower->problem());
    if (turn_ == 0 && std::ranges::all_of(
                          streams_, [](const Stream& each) { return each.follower->is_idle(); })) {
      std::this_thread::sleep_for(kIdlePause);
    }
    return {};
  }

  // Reports each loss or recovery of a connection immediately. Returns the reason for a lost
  // connection, or an empty string.
  std::string watch_contact() {
    std::string lost;
    for (Stream& stream : streams_) {
      const std::string problem = stream.source->contact().problem;
      const std::string& name = stream.source->server().address;
      if (!problem.empty()) {
        lost = fmt::format("lost contact with {} ({})", name, problem);
      }
      if (stream.is_lost == problem.empty()) {
        stream.is_lost = !problem.empty();
        progress_.end();
        console::print_error(stream.is_lost ? lost + ": reconnecting"
                                            : "contact with " + name + " is restored");
      }
    }
    return lost;
  }

  void show(const std::string& problem_of_target) {
    const std::string lost = watch_contact();
    if (!is_in_step_ && lost.empty() && behind() < kInStep) {
      is_in_step_ = true;
      progress_.end();
      std::vector<std::string> names;
      names.reserve(streams_.size());
      for (const Stream& stream : streams_) {
        names.push_back(stream.source->server().address);
      }
      fmt::print(
          "in step with {}: stop its clients, leave it running, and end this command with "
          "Ctrl-C\n",
          fmt::join(names, ", "));
      std::fflush(stdout);
    }
    if (progress_.is_due()) {
      progress_.show(fmt::format("{} commands followed, {}{}{}", applied(),
                                 lost.empty() ? fmt::format("{} bytes behind", behind()) : lost,
                                 problem_of_target.empty() ? "" : ": ", problem_of_target));
    }
  }

  int conclude(const base::Status& status) {
    progress_.end();
    bool is_known = status.has_value();
    std::uint64_t missing = 0;
    std::vector<std::string> problems;
    if (!status.has_value()) {
      problems.push_back(status.error().context);
    }
    for (const Stream& stream : streams_) {
      if (stream.end.has_value() && !stream.end->problem.empty()) {
        is_known = is_known && stream.end->missing.has_value();
        missing += stream.end->missing.value_or(0);
        problems.push_back(stream.source->server().address + ": " + stream.end->problem);
      }
    }
    fmt::print("followed: {} commands, refused: {}, bytes behind: {}\n", applied(),
               refusals_.count(), is_known ? std::to_string(missing) : "unknown");
    for (const std::string& problem : problems) {
      console::print_error(
          problem +
          "; the cluster may lack writes of the source: empty the target databases and import "
          "again");
    }
    return problems.empty() && refusals_.count() == 0 ? console::kExitOk : console::kExitFailed;
  }

  [[nodiscard]] std::uint64_t applied() const {
    std::uint64_t commands = 0;
    for (const Stream& stream : streams_) {
      commands += stream.follower->applied();
    }
    return commands;
  }

  [[nodiscard]] std::uint64_t behind() const {
    std::uint64_t bytes = 0;
    for (const Stream& stream : streams_) {
      bytes += stream.follower->behind();
    }
    return bytes;
  }

  console::Progress progress_;
  Rejections refusals_{progress_};
  std::vector<Stream> streams_;
  std::size_t turn_ = 0;
  bool is_in_step_ = false;
};

}  // namespace

// Requests all stops before joining any receiver, so that they shut down in parallel.
LiveImport::~LiveImport() {
  for (Link& link : links_) {
    link.receiver.request_stop();
  }
}

base::Status LiveImport::add(std::unique_ptr<ReplicationSource> source, const std::string& folder) {
  OSTRAKA_ASSIGN(std::unique_ptr<CommandSpool> spool, CommandSpool::make(folder));
  Link& link = links_.emplace_back(std::move(source), std::move(spool), std::jthread());
  link.receiver = std::jthread(
      [&link](const std::stop_token& stop) { link.source->follow(stop, *link.spool); });
  if (const base::Status readable = check_offset_is_readable(link.source->server());
      !readable.has_value()) {
    console::print_error(
        fmt::format("warning: {}: {}. If this user cannot run INFO when the import ends, "
                    "completeness cannot be verified and the exit code is 1",
                    link.source->server().address, readable.error().context));
  }
  return {};
}

void LiveImport::catch_signals() {
  for (const int number : {SIGINT, SIGTERM}) {
    std::signal(number, note_signal);
  }
}

void LiveImport::catch_hangups() {
  std::signal(SIGPIPE, note_hangup);
  if (std::signal(SIGHUP, note_hangup) == SIG_IGN) {  // as under nohup
    std::signal(SIGHUP, SIG_IGN);
  }
}

bool LiveImport::is_stop_requested() { return is_asked_to_end != 0; }

int LiveImport::run(const client::RedisServer& target, std::span<const std::uint64_t> databases,
                    DeferredExpiries& deferred) {
  OSTRAKA_ASSERT(!links_.empty() && databases.size() == links_.size(), "one dump for each source");
  FollowedStreams streams;
  for (std::size_t i = 0; i < links_.size(); ++i) {
    streams.add(*links_[i].source, *links_[i].spool, target,
                {.first_database = databases[i], .is_one_of_several = links_.size() > 1}, deferred);
  }
  return streams.run();
}

}  // namespace ostraka::migrate
