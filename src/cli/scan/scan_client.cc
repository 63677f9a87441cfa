#include "cli/scan/scan_client.h"

#include "cli/scan/json_lines.h"
#include "codec/scan/scan_token.h"
#include "codec/time_text.h"

#include <fmt/format.h>

#include <array>
#include <string_view>
#include <thread>
#include <utility>

namespace ostraka::cli {
namespace {

constexpr const char* kParallelScanCommand = "OSTRAKA.SCAN";
// A node answers every command within five seconds.
constexpr base::Duration kScanReplyTimeout = base::Duration::seconds(10);
constexpr std::chrono::milliseconds kScanRetryPause{50};

std::optional<std::int64_t> optional_integer(const client::Reply& reply) {
  return reply.kind == client::Reply::Kind::integer ? std::optional(reply.integer) : std::nullopt;
}

std::string explain_scan_refusal(const std::string& reply, std::uint32_t database) {
  if (client::is_unknown_command(reply)) {
    return "this server is not an Ostraka release that supports parallel scans";
  }
  if (reply.starts_with("ERR DB index")) {
    return fmt::format(
        "--db {}: there is no such database; 'ostraka keyspace list' shows the numbers", database);
  }
  return reply;
}

}  // namespace

std::string describe_snapshot(const ScanPlan& plan) {
  if (!plan.timestamp.has_value()) {
    return "without a common timestamp: the keyspace is leaderless, so each key has the value that "
           "it has when it is read";
  }
  const auto time = base::WallTime::from_milliseconds(*plan.timestamp / codec::kTimestampsPerMs);
  return "as of " + codec::time_text(time) +
         (plan.revision.has_value() ? fmt::format(", revision {}", *plan.revision) : "");
}

ScanClient::ScanClient(Options options)
    : options_(std::move(options)), server_(options_.first_server % options_.servers.size()) {}

base::Result<client::Reply> ScanClient::call_once(std::span<const std::string> words,
                                                  std::uint32_t database) {
  if (!connection_.has_value()) {
    OSTRAKA_ASSIGN(connection_, options_.servers[server_].connect(kScanReplyTimeout));
  }
  if (database != 0) {
    OSTRAKA_ASSIGN(client::Reply selected, connection_->call({"SELECT", std::to_string(database)}));
    if (selected.is_error()) {
      return selected;
    }
  }
  const std::vector<std::string_view> views(words.begin(), words.end());
  return connection_->call(views);
}

base::Result<client::Reply> ScanClient::call(std::span<const std::string> words,
                                             std::uint32_t database) {
  const auto deadline = std::chrono::steady_clock::now() + options_.wait_timeout;
  for (std::size_t attempts = 1;; ++attempts) {
    if (options_.is_cancelled != nullptr && *options_.is_cancelled) {
      return base::fail(base::ErrorCode::cancelled);
    }
    base::Result<client::Reply> reply = call_once(words, database);
    if (reply.has_value() ? !reply->is_error()
                          : reply.error().code == base::ErrorCode::unauthenticated) {
      return reply;
    }
    if (reply.has_value() && !client::is_retryable(reply->text) && !reply->is_connection_limit()) {
      return base::fail(base::ErrorCode::invalid_argument,
                        explain_scan_refusal(reply->text, database));
    }
    connection_.reset();
    if (attempts >= options_.servers.size() && std::chrono::steady_clock::now() >= deadline) {
      return base::fail(
          base::ErrorCode::connection_refused,
          fmt::format("the cluster was unavailable for {} s: {}: {}", options_.wait_timeout.count(),
                      options_.servers[server_].address,
                      reply.has_value() ? reply->text : reply.error().to_string()));
    }
    server_ = (server_ + 1) % options_.servers.size();
    std::this_thread::sleep_for(kScanRetryPause);
  }
}

base::Result<ScanPlan> ScanClient::plan(std::uint32_t database, std::size_t parts,
                                        std::int64_t lease_ms) {
  const std::array<std::string, 5> words{kParallelScanCommand, "PLAN", std::to_string(parts),
                                         "LEASE", std::to_string(lease_ms)};
  OSTRAKA_ASSIGN(const client::Reply reply, call(words, database));
  if (reply.items.size() != 3 || reply.items[2].items.size() != parts) {
    return base::fail(base::ErrorCode::malformed, "malformed reply to OSTRAKA.SCAN PLAN");
  }
  ScanPlan plan{.timestamp = optional_integer(reply.items[0]),
                .revision = optional_integer(reply.items[1]),
                .tokens = {}};
  for (const client::Reply& token : reply.items[2].items) {
    plan.tokens.push_back(token.text);
  }
  return plan;
}

base::Status ScanClient::read(const std::string& token,
                              const std::function<base::Status(const ScannedLines&)>& take) {
  return read_entries(token, [&take](std::span<const client::Reply> entries) -> base::Status {
    ScannedLines lines;
    for (const client::Reply& entry : entries) {
      OSTRAKA_ASSIGN(const bool is_last, append_json_line(entry, lines.text));
      lines.keys += is_last ? 1 : 0;
    }
    return take(lines);
  });
}

base::Status ScanClient::read_entries(
    const std::string& token,
    const std::function<base::Status(std::span<const client::Reply>)>& take) {
  std::array<std::string, 4> words{kParallelScanCommand, "READ", token,
                                   std::string(codec::kScanCursorZero)};
  std::string& cursor = words.back();
  do {
    OSTRAKA_ASSIGN(const client::Reply page, call(words));
    if (page.items.size() != 2) {
      return base::fail(base::ErrorCode::malformed, "malformed reply to OSTRAKA.SCAN READ");
    }
    OSTRAKA_TRY(take(page.items[1].items));
    cursor = page.items[0].text;
  } while (cursor != codec::kScanCursorZero);
  return {};
}

base::Status ScanClient::renew(const std::string& token, std::int64_t lease_ms) {
  const std::array<std::string, 4> words{kParallelScanCommand, "RENEW", token,
                                         std::to_string(lease_ms)};
  OSTRAKA_TRY(call(words));
  return {};
}

}  // namespace ostraka::cli
