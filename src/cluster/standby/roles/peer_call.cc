#include "cluster/standby/roles/peer_call.h"

#include "port/task/task_group.h"
#include "port/task/wait.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kNextAddressAfter = base::Duration::milliseconds(400);
constexpr base::Duration kRepeatedCallLimit = base::Duration::seconds(4);
constexpr base::Duration kRepeatedCallPause = base::Duration::milliseconds(300);

bool is_refusal(const base::Error& error) {
  return !base::is_retryable(error.code) &&
         base::certainty_of(error.code) == base::Certainty::definite;
}

base::Error at_peer_address(const std::string& address, const base::Error& error) {
  const std::string reason = is_refusal(error) ? reason_of(error) : error.to_string();
  return error.context.contains(address) ? error : base::Error{error.code, address + ": " + reason};
}

}  // namespace

std::string reason_of(const base::Error& error) {
  return error.context.empty() ? std::string(base::text_of(error.code)) : error.context;
}

PeerCall::PeerCall(const Host& host, std::vector<std::string> addresses)
    : host_(host), addresses_(std::move(addresses)), links_(addresses_.size()) {}

port::Task<base::Result<ControlReply>> PeerCall::send(const ControlRequest& request,
                                                      base::Duration limit) {
  return attempt(encode(request), limit, /*ends_at_refusal=*/true);
}

port::Task<base::Result<ControlReply>> PeerCall::repeat(ControlRequest request) {
  while (true) {
    base::Result<ControlReply> reply =
        co_await attempt(encode(request), kRepeatedCallLimit, /*ends_at_refusal=*/false);
    if (reply.has_value() || mismatches_ == addresses_.size()) {
      co_return reply;
    }
    co_await port::delay(kRepeatedCallPause);
  }
}

std::string PeerCall::error_text() const { return error_.has_value() ? reason_of(*error_) : ""; }

port::Task<base::Result<ControlReply>> PeerCall::attempt(std::string request, base::Duration limit,
                                                         bool ends_at_refusal) {
  const base::Instant deadline = host_.executor.now() + limit;
  const std::size_t count = addresses_.size();
  // However many addresses there are, each is asked in the first half of the time.
  const auto share = base::Duration::milliseconds(
      limit.as_milliseconds() / static_cast<std::int64_t>(2 * std::max<std::size_t>(count, 1)));
  std::size_t asked = 0;
  std::size_t failed = 0;
  mismatches_ = 0;
  std::deque<std::pair<std::size_t, base::Result<ControlReply>>> answers;
  port::Condition answered;
  port::TaskGroup calls(host_.executor);

  do {
    if (asked < count) {
      const std::size_t index = (first_ + asked++) % count;
      calls.spawn(ask(index, request, deadline), [&, index](base::Result<ControlReply> reply) {
        answers.emplace_back(index, std::move(reply));
        answered.notify_all();
      });
    }
    if (answers.empty()) {
      const base::Instant next = host_.executor.now() + std::min(kNextAddressAfter, share);
      co_await answered.wait(asked < count ? std::min(next, deadline) : deadline);
    }
    if (answers.empty()) {
      continue;
    }

    auto [index, reply] = std::move(answers.front());
    answers.pop_front();
    if (reply.has_value()) {
      first_ = index;
      error_.reset();
      co_return std::move(reply);
    }
    // A refusal says more than an unreachable node does.
    if (failed++ == 0 || is_refusal(reply.error())) {
      error_ = at_peer_address(addresses_[index], reply.error());
    }
    mismatches_ += reply.error().code == base::ErrorCode::identity_mismatch ? 1 : 0;
    if (failed == count || (ends_at_refusal && is_refusal(reply.error()))) {
      break;
    }
  } while (!answers.empty() || host_.executor.now() < deadline);

  if (failed == 0) {
    error_ = {base::ErrorCode::deadline_exceeded,
              fmt::format("no answer from {}", fmt::join(addresses_, ","))};
  }
  co_return std::unexpected(*error_);
}

// The task owns the link while it waits, so that a cancelled call closes its connection.
port::Task<base::Result<ControlReply>> PeerCall::ask(std::size_t index, std::string request,
                                                     base::Instant deadline) {
  std::unique_ptr<link::Link> link = std::move(links_[index]);
  if (link == nullptr) {
    link = host_.make_link();
    link->set_addresses({addresses_[index]});
  }
  const auto answer = co_await port::completion<base::Result<std::string>>(
      [&](const auto& done) { link->call(std::move(request), deadline, done); });
  links_[index] = std::move(link);
  OSTRAKA_CO_TRY(answer);
  co_return decode_control_reply(*answer);
}

}  // namespace ostraka::standby
