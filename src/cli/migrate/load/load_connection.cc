#include "cli/migrate/load/load_connection.h"

#include "base/time.h"
#include "codec/rdb/encoding.h"
#include "codec/rdb/value.h"

#include <fmt/format.h>

#include <chrono>
#include <thread>
#include <utility>

namespace ostraka::migrate {
namespace {

// The limits of one MSET. Its keys become one log entry, or one transaction if they span shards.
constexpr std::size_t kMsetKeysMax = 512;
constexpr std::size_t kMsetBytesMax = std::size_t{128} << 10;
const base::Duration kAnswerMax = base::Duration::seconds(10);
constexpr std::chrono::seconds kTimeout{60};
constexpr std::chrono::milliseconds kPause{100};
// Longer than any request to a leaderless keyspace lasts. A request whose reply was lost may still
// be running, and would overwrite the siblings that are sent again.
constexpr std::chrono::seconds kUntilLeaderlessEnds{6};

}  // namespace

base::Status LoadConnection::begin(std::vector<LoadRequest> requests) {
  OSTRAKA_TRY(finish());
  requests_ = std::move(requests);
  return requests_.empty() ? base::Status() : send();
}

base::Status LoadConnection::finish() {
  using Clock = std::chrono::steady_clock;
  Clock::time_point limit = Clock::now() + kTimeout;
  while (settled_ < requests_.size()) {
    const std::size_t before = settled_;
    const bool used_set = uses_set_;
    if (in_flight_.empty() && !may_be_in_progress_) {
      OSTRAKA_TRY(send());
    }
    receive();
    if (std::exchange(may_be_in_progress_, false)) {
      reports_.on_waiting(last_problem_);
      std::this_thread::sleep_for(kUntilLeaderlessEnds);
    }
    if (settled_ > before || uses_set_ != used_set) {
      limit = Clock::now() + kTimeout;
      continue;
    }
    if (Clock::now() >= limit) {
      return base::fail(base::ErrorCode::deadline_exceeded,
                        fmt::format("the cluster accepted no writes for a minute at {}: {}",
                                    server_.address, last_problem_));
    }
    reports_.on_waiting(last_problem_);
    std::this_thread::sleep_for(kPause);
  }
  requests_.clear();
  settled_ = 0;
  return {};
}

base::Status LoadConnection::send() {
  std::span<const LoadRequest> left = std::span(requests_).subspan(settled_);
  OSTRAKA_ASSIGN(bool is_ready, connect());
  if (is_ready) {
    OSTRAKA_ASSIGN(is_ready, select(left.front()));
  }
  if (!is_ready) {
    return {};
  }
  std::string bytes;
  while (!left.empty()) {
    left = left.subspan(in_flight_.emplace_back(encode_next(left, bytes)));
  }
  if (const base::Status status = client_->send(bytes); !status.has_value()) {
    may_be_in_progress_ = requests_[settled_].kind == LoadRequest::Kind::leaderless;
    in_flight_.clear();
    lose(status.error());
  }
  return {};
}

std::size_t LoadConnection::encode_next(std::span<const LoadRequest> requests,
                                        std::string& out) const {
  const LoadRequest& first = requests.front();
  if (first.kind != LoadRequest::Kind::string) {
    out += first.bytes;
    return 1;
  }
  if (!uses_set_ || !first.is_plain_string()) {
    const std::string expires = std::to_string(first.expires_ms);
    std::vector<std::string_view> words{"SET", first.key, first.bytes, "PXAT", expires};
    std::string payload;
    if (!uses_set_) {
      payload = rdb::write_value(codec::DataType::string, {first.bytes});
      rdb::append_footer(payload);
      words = {"RESTORE", first.key, expires, payload, "REPLACE", "ABSTTL"};
    }
    client::append_request(out, words);
    return 1;
  }
  std::vector<std::string_view> words{"MSET"};
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < requests.size() && requests[count].is_plain_string() &&
                              count < kMsetKeysMax && bytes < kMsetBytesMax;
       ++count) {
    words.emplace_back(requests[count].key);
    words.emplace_back(requests[count].bytes);
    bytes += requests[count].key.size() + requests[count].bytes.size();
  }
  client::append_request(out, words);
  return count;
}

void LoadConnection::receive() {
  std::size_t next = settled_;
  bool goes_on = true;
  for (const std::size_t count : std::exchange(in_flight_, {})) {
    const LoadRequest& request = requests_[next];
    for (std::size_t i = 0; i < request.commands; ++i) {
      const auto reply = client_->receive();
      if (request.kind == LoadRequest::Kind::leaderless &&
          (!reply.has_value() || (reply->is_error() && reply->text.starts_with("UNKNOWN")))) {
        may_be_in_progress_ = true;
      }
      if (!reply.has_value()) {
        lose(reply.error());
        return;
      }
      // Everything after a request that must be retried is retried too, because the chunks of a
      // value are ordered.
      goes_on = goes_on && !needs_retry(request, *reply);
    }
    next += count;
    settled_ = goes_on ? next : settled_;
  }
}

bool LoadConnection::needs_retry(const LoadRequest& request, const client::Reply& reply) {
  const bool has_gap = request.kind == LoadRequest::Kind::chunk &&
                       reply.kind == client::Reply::Kind::integer && reply.integer == 0;
  if (has_gap || (reply.is_error() && client::is_retryable(reply.text))) {
    last_problem_ = has_gap ? "parts of a value are missing" : reply.text;
    return true;
  }
  if (!reply.is_error() ||
      (!request.done_already.empty() && reply.text.starts_with(request.done_already))) {
    return false;
  }
  if (request.kind == LoadRequest::Kind::string && std::exchange(uses_set_, false)) {
    return true;
  }
  reports_.on_refused(request.key, reply.text);
  return false;
}

base::Result<bool> LoadConnection::connect() {
  if (client_.has_value()) {
    return true;
  }
  auto connected = server_.connect(kAnswerMax);
  if (!connected.has_value() && connected.error().code == base::ErrorCode::unauthenticated) {
    return std::unexpected(connected.error());
  }
  if (!connected.has_value()) {
    lose(connected.error());
    return false;
  }
  client_ = std::move(*connected);
  database_ = 0;
  return true;
}

// SELECT is not pipelined: if it failed, the following requests would write to the wrong database.
base::Result<bool> LoadConnection::select(const LoadRequest& next) {
  if (next.database == database_) {
    return true;
  }
  OSTRAKA_ASSIGN(bool is_set, set_up(next.database, {"SELECT", std::to_string(next.database)}));
  if (is_set && next.kind == LoadRequest::Kind::leaderless) {
    OSTRAKA_ASSIGN(is_set, set_up(next.database, {"OSTRAKA.CONSISTENCY", "all"}));
  }
  database_ = is_set ? next.database : database_;
  return is_set;
}

base::Result<bool> LoadConnection::set_up(std::uint64_t database,
                                          std::initializer_list<std::string_view> words) {
  const auto reply = client_->call(words);
  if (!reply.has_value() || (reply->is_error() && client::is_retryable(reply->text))) {
    lose(reply.has_value() ? base::Error{base::ErrorCode::busy, reply->text} : reply.error());
    return false;
  }
  if (reply->is_error()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("database {}: {}", database, reply->text));
  }
  return true;
}

void LoadConnection::lose(const base::Error& error) {
  last_problem_ = error.context.empty() ? error.to_string() : error.context;
  client_.reset();
}

}  // namespace ostraka::migrate
