#include "gateway/grpc/internal/server_call.h"

#include "base/assert.h"
#include "gateway/grpc/internal/connection.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::gateway::grpc {

ServerCall::ServerCall(Exchange& exchange, const ServedMethod& method)
    : exchange_(exchange),
      context_(exchange.connection().context()),
      method_(method),
      began_at_(exchange.connection().received_at()),
      account_(method.admitted_as.has_value() ? context_.options.account : nullptr),
      admitted_at_(began_at_) {}

ServerCall::~ServerCall() {
  OSTRAKA_ASSERT(handler_ == nullptr, "the subclass has destroyed the handler");
}

void ServerCall::destroy_handler() {
  // A client gives up before the server's timeout, so that is how an outage shows.
  constexpr base::Duration kAbandonedAfter = base::Duration::seconds(1);
  // A client cancels at its own deadline, which can be slightly before the deadline here.
  constexpr base::Duration kDeadlineMargin = base::Duration::milliseconds(50);
  if (!is_finished_ && !context_.is_stopping) {
    const base::Instant now = context_.executor.now();
    count_end(now + kDeadlineMargin >= deadline_ ? Code::deadline_exceeded : Code::cancelled, now);
    if (flight_.is_set() && now - admitted_at_ >= kAbandonedAfter) {
      count_answer({.code = Code::deadline_exceeded}, now);
    }
  }
  if (!std::exchange(is_finished_, true) && is_started_) {
    --context_.stats.open_calls;
  }
  handler_.reset();
}

void ServerCall::start() {
  ++stats().started;
  if (const std::string_view text = exchange_.head().find("grpc-timeout"); !text.empty()) {
    const std::optional<base::Duration> timeout = decode_timeout(text);
    if (!timeout.has_value()) {
      refuse({Code::internal, "grpc: the header grpc-timeout is invalid"});
      return;
    }
    deadline_ = began_at_ + *timeout;
  }
  if (context_.drain_message.has_value() && is_streaming()) {
    on_drain();
    return;
  }
  if (account_ != nullptr && !exchange_.connection().join(*account_)) {
    refuse({Code::resource_exhausted, "ostraka: too many connections use this keyspace"});
    return;
  }
  is_started_ = true;
  notify_observer(nullptr);
  ++context_.stats.calls;
  ++context_.stats.open_calls;
  handler_ = method_.start(*this);
  OSTRAKA_ASSERT(handler_ != nullptr || is_finished_, "an unfinished call has a handler");
}

bool ServerCall::is_active() const { return !is_finished_ && exchange_.connection().is_open(); }

std::string_view ServerCall::common_name() const { return exchange_.connection().common_name(); }

std::string ServerCall::peer_address() const { return exchange_.connection().peer_address(); }

void ServerCall::notify_observer(const Status* status) const {
  if (context_.options.observer) {
    context_.options.observer(
        {.call = *this, .path = method_.path, .target = target_, .status = status});
  }
}

void ServerCall::send(base::ByteView message) {
  if (!is_active()) {
    return;
  }
  if (message.size() > kMessageBytesMax) {
    finish({Code::resource_exhausted, "grpc: the response exceeds 2 GiB"});
    return;
  }
  if (account_ != nullptr) {
    sent_bytes_ += message.size();
  } else if (KeyspaceAccount* const account = context_.options.account) {
    account->usage().sent_bytes += message.size();  // watch events, which never wait
  }
  ++stats().sent_messages;
  stats().sent_bytes += message.size();
  write_message(message);
  awaits_writable_ = awaits_writable_ || !exchange_.is_writable();
}

void ServerCall::set_paused(bool is_paused) {
  if (std::exchange(is_paused_, is_paused) && !is_paused) {
    exchange_.wake();
  }
}

void ServerCall::finish(const Status& status) {
  if (std::exchange(is_finished_, true)) {
    return;
  }
  stop_waiting();
  if (!context_.is_stopping) {
    const base::Instant now = context_.executor.now();
    count_end(status.code, now);
    if (flight_.is_set()) {
      count_answer(status, now);
    }
  }
  if (is_started_) {
    --context_.stats.open_calls;
    context_.stats.failed_calls += status.code == Code::ok ? 0 : 1;
    notify_observer(&status);
  }
  if (exchange_.connection().is_open()) {
    write_status(status);
    exchange_.wake();
  }
}

// A waiting call keeps its request, but not its share of the connection's flow-control window,
// which the client's lease renewals need.
bool ServerCall::awaits_admission() {
  if (account_ == nullptr || has_request_ || !account_->is_regulated() ||
      context_.drain_message.has_value()) {
    stop_waiting();
    return false;
  }
  admitted_at_ = context_.executor.now();
  return !account_->admits(*this);
}

void ServerCall::begin_request(std::size_t bytes) {
  has_request_ = true;
  ++stats().received_messages;
  stats().received_bytes += bytes;
  if (account_ != nullptr) {
    account_->on_request(bytes);
    account_->begin_flight(flight_);
  }
}

void ServerCall::count_end(Code code, base::Instant now) {
  stats().count_end(code, std::max(now - began_at_, base::Duration()));
}

void ServerCall::count_answer(const Status& status, base::Instant now) {
  const base::Duration took = std::max(now - admitted_at_, base::Duration());
  account_->end_flight(flight_, *method_.admitted_as, now, took);
  account_->on_reply(sent_bytes_, took, context_.options.admission->take_cpu_time(now, took));
  if (status.code != Code::ok) {
    account_->on_error(kCodeNames.at(static_cast<std::size_t>(status.code)),
                       status.code == Code::unavailable || status.code == Code::deadline_exceeded);
  }
}

void ServerCall::refuse(const Status& status) {
  ++context_.stats.refused;
  finish(status);
}

void ServerCall::on_body(base::ByteView bytes) {
  unconsumed_bytes_ += bytes.size();
  read_input(bytes);
}

void ServerCall::on_body_end() {
  has_body_ended_ = true;
  read_input({});
}

void ServerCall::on_wake() {
  read_input({});
  if (awaits_writable_ && is_writable()) {
    awaits_writable_ = false;
    handler_->on_writable();
  }
  if (is_finished_) {
    handler_.reset();
  }
}

// A message that arrives in one piece is not copied.
void ServerCall::read_input(base::ByteView arrived) {
  if (input_.empty()) {
    deliver(arrived);
    input_.append(arrived);
  } else {
    input_.append(arrived);
    base::ByteView in = input_.view();
    deliver(in);
    input_.drop(input_.size() - in.size());
  }
  if (!exchange_.hold(input_.size())) {
    refuse({Code::resource_exhausted, "grpc: the connection has too many unread request bytes"});
    read_input({});  // frees the input for the other calls
  }
  if (!is_paused_ && unconsumed_bytes_ > 0) {
    exchange_.consume(std::exchange(unconsumed_bytes_, 0));
  }
}

void ServerCall::deliver(base::ByteView& in) {
  while (is_active() && !is_paused_ && !is_half_closed_) {
    // The handler may already have acted on its only message, so more input cannot fail the call.
    const bool is_satisfied = has_request_ && !method_.streams_requests;
    if (is_satisfied) {
      in = {};
    }
    if ((!in.empty() || has_body_ended_) && awaits_admission()) {
      return;
    }
    const NextMessage next = is_satisfied ? std::nullopt : next_request(in, has_body_ended_);
    if (!next.has_value()) {
      refuse(next.error());
    } else if (next->has_value()) {
      begin_request((*next)->size());
      handler_->on_message(**next);
    } else if (has_body_ended_) {
      end_input(!in.empty());
    } else {
      return;
    }
  }
  if (!is_active()) {
    in = {};
  }
}

void ServerCall::end_input(bool has_partial_message) {
  is_half_closed_ = true;
  if (has_partial_message || (!has_request_ && !method_.streams_requests)) {
    refuse({Code::invalid_argument, "the request ended without a complete message"});
  } else {
    handler_->on_half_close();
  }
}

void ServerCall::check_time(base::Instant now) {
  if (!is_active()) {
    return;
  }
  const bool awaits_request =
      !method_.streams_requests && !has_request_ && !is_paused_ && !is_waiting();
  if (now >= deadline_) {
    finish({Code::deadline_exceeded, "context deadline exceeded"});
  } else if (awaits_request && now - began_at_ > context_.options.request_timeout) {
    refuse({Code::deadline_exceeded, "the request took too long to arrive"});
  }
}

void ServerCall::on_drain() {
  if (is_streaming()) {
    finish({Code::unavailable, *context_.drain_message});
  } else if (is_waiting()) {
    exchange_.wake();
  }
}

}  // namespace ostraka::gateway::grpc
