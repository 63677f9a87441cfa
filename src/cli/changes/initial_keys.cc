#include "cli/changes/initial_keys.h"

#include "cli/terminal/progress.h"
#include "codec/txn/mvcc.h"
#include "codec/types/stream.h"
#include "routing/changes/change_id.h"

#include <fmt/format.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <span>
#include <thread>
#include <utility>

namespace ostraka::cli {
namespace {

// Frequent renewals leave most of the lease for an outage.
constexpr std::int64_t kRenewalsPerLease = 10;

// Renews a scan's lease while it exists, and then releases it. It has its own thread, because a
// slow consumer blocks the thread that prints.
class ScanLeaseKeeper {
 public:
  ScanLeaseKeeper(const ScanRequest& request, std::string token)
      : request_(request),
        token_(std::move(token)),
        renewer_([this, ended = ended_.get_future()] { renew_until(ended); }) {}
  ScanLeaseKeeper(const ScanLeaseKeeper&) = delete;
  ScanLeaseKeeper& operator=(const ScanLeaseKeeper&) = delete;

  ~ScanLeaseKeeper() {
    is_cancelled_ = true;
    ended_.set_value();
    renewer_.join();  // a later renewal would undo the release
    ScanClient::Options options = request_.cluster;
    options.wait_timeout = {};
    // Tries each endpoint once. If that fails, the lease ends by itself.
    static_cast<void>(ScanClient(std::move(options)).renew(token_, 0));
  }

 private:
  void renew_until(const std::future<void>& ended) const {
    ScanClient::Options options = request_.cluster;
    options.is_cancelled = &is_cancelled_;
    ScanClient client(std::move(options));
    const std::chrono::milliseconds interval(request_.lease_ms / kRenewalsPerLease);
    while (ended.wait_for(interval) == std::future_status::timeout) {
      // If a failed renewal matters, the scan fails with SCANEXPIRED.
      static_cast<void>(client.renew(token_, request_.lease_ms));
    }
  }

  const ScanRequest& request_;
  const std::string token_;
  std::atomic<bool> is_cancelled_ = false;
  std::promise<void> ended_;
  std::thread renewer_;  // last, because it uses the other members
};

base::Status print_scanned_keys(ScanClient& client, const std::string& token, std::int64_t ms,
                                const ChangeStyle& style, Upserts* upserts) {
  console::Progress progress;
  const bool shows_progress = ::isatty(STDOUT_FILENO) == 0;  // it would garble the lines
  std::uint64_t bytes = 0;
  return client.read_entries(token, [&](std::span<const client::Reply> entries) -> base::Status {
    std::string lines;
    for (const client::Reply& entry : entries) {
      OSTRAKA_ASSIGN(const std::string line, upserts != nullptr ? upserts->initial_line(entry, ms)
                                                                : initial_line(entry, ms, style));
      lines += line;
    }
    bytes += lines.size();
    if (shows_progress && progress.is_due()) {
      progress.show(fmt::format("{:.1f} MB of initial keys", static_cast<double>(bytes) / 1e6));
    }
    return write_to_stdout(lines);
  });
}

}  // namespace

base::Result<std::string> print_initial_keys(
    const ScanRequest& request, const ChangeStyle& style, Upserts* upserts, codec::StreamId issued,
    const std::function<base::Status(const std::string&)>& check_cursor) {
  ScanClient client(request.cluster);
  OSTRAKA_ASSIGN(const ScanPlan plan, client.plan(request.database, 1, request.lease_ms));
  if (!plan.timestamp.has_value()) {
    return base::fail(base::ErrorCode::unsupported, "a leaderless keyspace has no change stream");
  }
  const ScanLeaseKeeper lease(request, plan.tokens.front());
  const codec::StreamId end = changes::to_stream_id(changes::ChangeId::end_of(*plan.timestamp),
                                                    changes::tag_of(issued).value_or(0));
  std::string id = codec::text_of(end);
  OSTRAKA_TRY(check_cursor(id));
  const base::Status printed = print_scanned_keys(
      client, plan.tokens.front(), static_cast<std::int64_t>(end.ms), style, upserts);
  if (!printed.has_value()) {
    return base::fail(printed.error().code,
                      "the initial keys are incomplete, so discard them and start again: " +
                          printed.error().context);
  }
  if (upserts != nullptr) {  // a sink would take the marker for a row
    fmt::print(stderr, "the initial keys are complete; the changes continue after {}\n", id);
  } else {
    OSTRAKA_TRY(write_to_stdout(initial_end_line(id, style)));
  }
  return id;
}

}  // namespace ostraka::cli
