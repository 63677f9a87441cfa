#include "cli/migrate/follow/replication_source.h"

#include "codec/resp/resp_number.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace ostraka::migrate {
namespace {

const base::Duration kSourceAnswerMax = base::Duration::seconds(10);
// While the source writes its dump, it sends a line feed every one to ten seconds.
const base::Duration kSilenceWhileSaving = base::Duration::seconds(60);
const base::Duration kSourcePollInterval = base::Duration::milliseconds(200);
// By default a master sends PING every ten seconds. With a longer interval the import reconnects
// needlessly, which is harmless.
constexpr std::chrono::seconds kSilenceOfLostSource{25};
constexpr std::string_view kDisklessHead = "$EOF:";
constexpr std::size_t kDisklessDelimiterBytes = 40;
constexpr std::size_t kSourceLineMax = std::size_t{64} << 10;
constexpr std::chrono::seconds kBetweenAcknowledgements{1};
constexpr std::chrono::seconds kPauseBetweenAttempts{1};

}  // namespace

base::Result<std::string> ReplicationSource::line() {
  for (;;) {
    const std::size_t end = in_.find('\n');
    if (end == std::string::npos) {
      if (in_.size() > kSourceLineMax) {
        return base::fail(base::ErrorCode::malformed, "the reply is not valid Redis protocol");
      }
      OSTRAKA_TRY(socket_.read_some(in_));
      continue;
    }
    std::string found = in_.substr(0, end);
    in_.erase(0, end + 1);
    if (found.ends_with('\r')) {
      found.pop_back();
    }
    if (!found.empty()) {  // an empty line is a keepalive
      return found;
    }
  }
}

base::Result<std::string> ReplicationSource::exchange(std::span<const std::string_view> words) {
  std::string request;
  client::append_request(request, words);
  OSTRAKA_TRY(socket_.write(request));
  return line();
}

base::Result<std::string> ReplicationSource::ask_for(const std::string& id, const std::string& from,
                                                     base::Duration limit) {
  in_.clear();
  OSTRAKA_ASSIGN(socket_,
                 client::Socket::connect(server_.address, kSourceAnswerMax, server_.tls.get()));
  if (!server_.password.empty() || !server_.user.empty()) {
    std::vector<std::string_view> words = {"AUTH", server_.password};
    if (!server_.user.empty()) {
      words.insert(words.begin() + 1, server_.user);
    }
    OSTRAKA_ASSIGN(const std::string answer, exchange(words));
    if (answer != "+OK") {
      return base::fail(base::ErrorCode::unauthenticated, answer);
    }
  }
  // Without "eof", the source first writes the dump to its disk, even if it must never save.
  // Without "psync2", it does not report its new ID after a failover. A rejection is ignored.
  OSTRAKA_TRY(
      exchange(std::array<std::string_view, 5>{"REPLCONF", "capa", "eof", "capa", "psync2"}));
  socket_.set_limit(limit);
  return exchange(std::array<std::string_view, 3>{"PSYNC", id, from});
}

// +FULLRESYNC ID OFFSET
base::Status ReplicationSource::begin(const client::RedisServer& server) {
  server_ = server;
  OSTRAKA_ASSIGN(const std::string answer, ask_for("?", "-1", kSilenceWhileSaving));
  const std::size_t id = answer.find(' ');
  const std::size_t offset = answer.rfind(' ');
  if (!answer.starts_with("+FULLRESYNC") || id == offset) {
    return base::fail(base::ErrorCode::unsupported, answer);
  }
  id_ = answer.substr(id + 1, offset - id - 1);
  offset_ = codec::parse_resp_unsigned(std::string_view(answer).substr(offset + 1)).value_or(0);
  offset_of_dump_ = offset_;
  publish({});
  return {};
}

base::Status ReplicationSource::receive(const Write& write, const OnReceived& on_received) {
  OSTRAKA_ASSIGN(const std::string head, line());
  if (head.starts_with(kDisklessHead) &&
      head.size() == kDisklessHead.size() + kDisklessDelimiterBytes) {
    return receive_until(head.substr(kDisklessHead.size()), write, on_received);
  }
  const auto size = head.starts_with('$')
                        ? codec::parse_resp_unsigned(std::string_view(head).substr(1))
                        : std::nullopt;
  if (!size) {
    return base::fail(base::ErrorCode::malformed,
                      "expected an RDB transfer, but received '" + head + "'");
  }
  for (std::uint64_t left = *size; left > 0;) {
    if (in_.empty()) {
      OSTRAKA_TRY(socket_.read_some(in_));
    }
    const std::size_t count = std::min<std::uint64_t>(left, in_.size());
    OSTRAKA_TRY(write(base::ByteView(in_).substr(0, count)));
    in_.erase(0, count);
    left -= count;
    on_received(*size - left, size);
  }
  return {};
}

base::Status ReplicationSource::receive_until(const std::string& delimiter, const Write& write,
                                              const OnReceived& on_received) {
  for (std::uint64_t received = 0;;) {
    if (const std::size_t end = in_.find(delimiter); end != std::string::npos) {
      OSTRAKA_TRY(write(base::ByteView(in_).substr(0, end)));
      in_.erase(0, end + delimiter.size());
      return {};
    }
    // The last bytes may be the beginning of the delimiter.
    const std::size_t count = in_.size() - std::min(in_.size(), delimiter.size());
    OSTRAKA_TRY(write(base::ByteView(in_).substr(0, count)));
    in_.erase(0, count);
    received += count;
    on_received(received, std::nullopt);
    OSTRAKA_TRY(socket_.read_some(in_));
  }
}

ReplicationSource::Contact ReplicationSource::contact() const {
  const std::scoped_lock lock(mutex_);
  return contact_;
}

void ReplicationSource::publish(std::string problem) {
  const std::scoped_lock lock(mutex_);
  contact_ = {.id = id_,
              .offset = offset_,
              .received = offset_ - offset_of_dump_,
              .problem = std::move(problem)};
}

// Without acknowledgements the source eventually considers this replica dead, and retains the sent
// data indefinitely.
base::Status ReplicationSource::acknowledge() {
  std::string request;
  const std::string offset = std::to_string(offset_);
  client::append_request(request, std::array<std::string_view, 3>{"REPLCONF", "ACK", offset});
  return socket_.write(request);
}

// Partial resynchronization. +CONTINUE carries a new replication ID if there was a failover.
base::Status ReplicationSource::resume(const std::stop_token& stop) {
  constexpr int kAttempts = 60;
  std::string last = "no answer";
  for (int i = 0; i < kAttempts && !stop.stop_requested(); ++i) {
    const auto answer = ask_for(id_, std::to_string(offset_ + 1), kSourceAnswerMax);
    if (answer.has_value() && answer->starts_with("+CONTINUE")) {
      id_ = answer->size() > 10 ? answer->substr(10) : id_;
      return {};
    }
    if (answer.has_value() && answer->starts_with("+FULLRESYNC")) {
      return base::fail(
          base::ErrorCode::connection_closed,
          "the connection was lost, and the source's replication backlog no longer covers the gap");
    }
    last = answer.has_value() ? *answer : answer.error().context;
    std::this_thread::sleep_for(kPauseBetweenAttempts);
  }
  return base::fail(base::ErrorCode::connection_closed, "the connection was lost: " + last);
}

void ReplicationSource::follow(const std::stop_token& stop, CommandSpool& spool) {
  using Clock = std::chrono::steady_clock;
  Clock::time_point next = Clock::now();
  Clock::time_point heard = next;
  socket_.set_limit(kSourcePollInterval);
  base::Status status;
  while (!stop.stop_requested() && status.has_value()) {
    if (Clock::now() >= next) {
      next = Clock::now() + kBetweenAcknowledgements;
      status = acknowledge();
    }
    if (status.has_value() && in_.empty()) {
      status = socket_.read_some(in_);
    }
    const bool is_quiet =
        !status.has_value() && status.error().code == base::ErrorCode::deadline_exceeded;
    if (is_quiet && Clock::now() - heard < kSilenceOfLostSource) {
      status = {};
      continue;
    }
    if (!status.has_value()) {
      publish(is_quiet ? "the source stopped sending" : status.error().context);
      status = resume(stop);
      socket_.set_limit(kSourcePollInterval);
    }
    heard = Clock::now();
    if (status.has_value()) {
      status = spool.append(in_);
    }
    if (status.has_value()) {
      offset_ += in_.size();
      publish({});
    }
    in_.clear();
  }
  spool.end(status.has_value() ? base::Error{base::ErrorCode::cancelled, "ended"} : status.error());
}

}  // namespace ostraka::migrate
