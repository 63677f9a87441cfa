#include "cluster/standby/roles/peer_call.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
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

}  // namespace

std::string reason_of(const base::Error& error) {
  return error.context.empty() ? std::string(base::text_of(error.code)) : error.context;
}

PeerCall::PeerCall(const Host& host, std::vector<std::string> addresses)
    : host_(host),
      addresses_(std::move(addresses)),
      links_(addresses_.size()),
      is_awaited_(addresses_.size()),
      timer_(host.executor.make_timer([this] { on_timer(); })) {}

void PeerCall::send(const ControlRequest& request, base::Duration limit, OnReply on_reply) {
  request_ = encode(request);
  on_reply_ = std::move(on_reply);
  repeats_ = false;
  limit_ = limit;
  begin_attempt();
}

void PeerCall::repeat(const ControlRequest& request, OnReply on_reply) {
  send(request, kRepeatedCallLimit, std::move(on_reply));
  repeats_ = true;
}

std::string PeerCall::error_text() const { return error_.has_value() ? reason_of(*error_) : ""; }

void PeerCall::begin_attempt() {
  is_pausing_ = false;
  asked_ = failed_ = mismatches_ = 0;
  deadline_ = host_.executor.now() + limit_;
  ask_next();
}

void PeerCall::ask_next() {
  const std::size_t count = addresses_.size();
  if (asked_ < count) {
    const std::size_t index = (first_ + asked_++) % count;
    if (links_[index] == nullptr) {
      links_[index] = host_.make_link();
      links_[index]->set_addresses({addresses_[index]});
    }
    is_awaited_[index] = true;
    links_[index]->call(request_, deadline_, std::bind_front(&PeerCall::on_answer, this, index));
  }
  // However many addresses there are, each is asked in the first half of the time.
  const auto share = base::Duration::milliseconds(
      limit_.as_milliseconds() / static_cast<std::int64_t>(2 * std::max<std::size_t>(count, 1)));
  const base::Instant next = host_.executor.now() + std::min(kNextAddressAfter, share);
  timer_->arm(asked_ < count ? std::min(next, deadline_) : deadline_);
}

void PeerCall::on_timer() {
  if (is_pausing_) {
    begin_attempt();
  } else if (host_.executor.now() < deadline_) {
    ask_next();
  } else {
    if (failed_ == 0) {
      error_ = {base::ErrorCode::deadline_exceeded,
                fmt::format("no answer from {}", fmt::join(addresses_, ","))};
    }
    end_attempt();
  }
}

void PeerCall::on_answer(std::size_t index, const base::Result<std::string>& answer) {
  is_awaited_[index] = false;
  base::Result<ControlReply> reply =
      answer.has_value() ? decode_control_reply(*answer) : std::unexpected(answer.error());
  if (reply.has_value()) {
    first_ = index;
    error_.reset();
    finish(std::move(reply));
    return;
  }
  const base::Error& error = reply.error();
  // A refusal says more than an unreachable node does.
  if (failed_++ == 0 || is_refusal(error)) {
    const std::string& address = addresses_[index];
    const std::string reason = is_refusal(error) ? reason_of(error) : error.to_string();
    error_ =
        error.context.contains(address) ? error : base::Error{error.code, address + ": " + reason};
  }
  mismatches_ += error.code == base::ErrorCode::identity_mismatch ? 1 : 0;
  if (failed_ == addresses_.size() || (!repeats_ && is_refusal(error))) {
    end_attempt();
  } else {
    ask_next();
  }
}

void PeerCall::end_attempt() {
  if (!repeats_ || mismatches_ == addresses_.size()) {
    finish(std::unexpected(*error_));
    return;
  }
  drop_awaited();
  is_pausing_ = true;
  timer_->arm(host_.executor.now() + kRepeatedCallPause);
}

// A late answer must not count for the next attempt.
void PeerCall::drop_awaited() {
  for (std::size_t i = 0; i < links_.size(); ++i) {
    if (is_awaited_[i]) {
      is_awaited_[i] = false;
      links_[i].reset();
    }
  }
}

void PeerCall::finish(base::Result<ControlReply> result) {
  drop_awaited();
  timer_->disarm();
  std::exchange(on_reply_, nullptr)(std::move(result));
}

}  // namespace ostraka::standby
