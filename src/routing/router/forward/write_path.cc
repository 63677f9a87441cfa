#include "routing/router/forward/write_path.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/command/operation.h"
#include "routing/router/forward/frames.h"

#include <algorithm>
#include <utility>

namespace ostraka::router {

namespace {

constexpr std::uint32_t kBatchCallsMax = 1024;
// Silence does not imply loss: on a slow link a reply takes as long as the commands before it. So
// resending after a timeout never uses more bandwidth than this.
constexpr std::int64_t kResendBytesPerSecond = 128 << 10;
constexpr std::int64_t kRegistrationBackoffMax = 16;  // in multiples of resend_after

base::Buffer encoded_touch() {
  codec::CommandBuilder builder;
  builder.add(codec::Operation{.code = codec::OpCode::touch});
  return base::Buffer::take(builder.take());
}

// Any leader would refuse the same command again.
bool is_final(base::ErrorCode code) {
  return code == base::ErrorCode::too_large || code == base::ErrorCode::malformed ||
         code == base::ErrorCode::invalid_argument || code == base::ErrorCode::unsupported ||
         code == base::ErrorCode::format_unknown;
}

}  // namespace

WritePath::WritePath(Context& context)
    : context_(context),
      prng_(context.options.seed),
      touch_(encoded_touch()),
      queue_time_(context.options.queue_calls_min, context.options.queue_time_max),
      batch_calls_max_(kBatchCallsMax) {}

// Reads the clock once per reactor turn instead of once per write.
base::Instant WritePath::turn() {
  if (!turn_.has_value()) {
    turn_ = context_.executor.now();
    context_.request_flush();  // the flush resets turn_
  }
  return *turn_;
}

// Not overloaded while the disk is full: those writes wait on purpose, and a delete must get in.
bool WritePath::is_overloaded(std::size_t uncounted) {
  if (in_flight() < context_.options.queue_calls_min + uncounted ||
      last_refusal_ == base::ErrorCode::disk_full ||
      planted(base::PlantedBug::router_unbounded_queue_time)) {
    return false;
  }
  const Arrival& oldest =
      window_.empty() ? pending_.front().arrival : window_.at(window_.base()).arrival;
  return queue_time_.is_too_long(oldest, in_flight(), turn());
}

void WritePath::submit(ClientSession& session, Call& call) {
  if (pending_.empty() && window_.empty()) {
    retry_at_ = base::Instant();  // discard the long retry interval of an idle node
  }
  pending_.push_back(
      {.session = &session,
       .call = &call,
       .arrival = {.at = turn(), .in_flight = static_cast<std::uint32_t>(in_flight())}});
  earliest_deadline_ = std::min(earliest_deadline_, call.deadline);
  context_.request_flush();
}

void WritePath::abandon(ClientSession& session) {
  std::vector<Call*> calls;
  for (std::uint64_t n = window_.base(); n < window_.end(); ++n) {
    Slot& slot = window_.at(n);
    if (slot.session == &session) {
      if (slot.call != nullptr) {
        calls.push_back(std::exchange(slot.call, nullptr));
      }
      slot.session = nullptr;
    }
  }
  for (Pending& pending : pending_) {
    if (pending.session == &session) {
      calls.push_back(std::exchange(pending.call, nullptr));
      pending.session = nullptr;
    }
  }
  for (Call* call : calls) {
    context_.finish(session, *call, base::fail(base::ErrorCode::cancelled));
  }
}

void WritePath::flush(base::Instant now) {
  turn_.reset();
  const Target target = context_.target();
  if (target != target_) {
    // The new leader may lack what the old one accepted, so all unanswered writes are resent in
    // order. The shard deduplicates them by serial.
    target_ = target;
    restart();
    retry_at_ = base::Instant();
  }
  if (target_.node.is_none() || now < retry_at_ || !wants_session() || !ensure_registered(now)) {
    if (target_.node.is_none() && wants_session()) {
      context_.shard.seek_leader();
    }
    return;
  }
  fill_window();
  while (sent_ < window_.end() && send_batch(now)) {
    fill_window();
  }
}

bool WritePath::ensure_registered(base::Instant now) {
  if (state_ == State::active) {
    return true;
  }
  if (state_ == State::registering && now < registration_deadline_) {
    return false;
  }
  // Every attempt uses a new identifier. A late duplicate could otherwise revive an expired
  // session, which would no longer know which writes it had applied.
  state_ = State::none;
  session_ = model::SessionId(prng_.next() | 1U);
  base::Status status;
  if (target_.here) {
    status = context_.shard.register_session(session_);
  } else {
    frame_.clear();
    encode_register(frame_, session_);
    if (!context_.transport.send_frame(target_.node, peer::Channel::bulk,
                                       peer::FrameType::forward_request, context_.options.shard,
                                       frame_)) {
      status = base::fail(base::ErrorCode::no_leader);
    }
  }
  if (!status.has_value()) {
    hold_back(now, status.error().code);
    return false;
  }
  ++context_.counters.registrations;
  state_ = State::registering;
  registration_deadline_ = now + context_.options.resend_after * registration_backoff_;
  registration_backoff_ = std::min(registration_backoff_ * 2, kRegistrationBackoffMax);
  return false;
}

void WritePath::fill_window() {
  while (!pending_.empty() && window_.size() < context_.options.window_calls_max &&
         window_bytes_ < context_.options.window_bytes_max) {
    const Pending pending = pending_.front();
    pending_.pop_front();
    if (pending.call == nullptr) {
      continue;
    }
    window_bytes_ += pending.call->command.size();
    window_.push(Slot{.session = pending.session,
                      .call = pending.call,
                      .command = pending.call->command,
                      .arrival = pending.arrival});
  }
}

bool WritePath::send_batch(base::Instant now) {
  const std::uint64_t first = sent_;
  std::size_t bytes = 0;
  views_.clear();
  if (first == window_.base()) {
    heard_at_ = now;
  }
  const std::uint64_t limit = first < removals_end_ ? removals_end_ : window_.end();
  while (sent_ < limit && views_.size() < batch_calls_max_ &&
         bytes < context_.options.frame_bytes_max) {
    Slot& slot = window_.at(sent_);
    bytes += slot.command.size();
    views_.push_back(slot.command.view());
    ++slot.attempts;
    ++slot.open_attempts;
    ++sent_;
  }
  const std::uint64_t end = sent_;
  const base::Status status = send_to_leader(first);
  if (status.has_value()) {
    return true;
  }
  // Nothing was accepted, so the attempt does not count.
  sent_ = first;
  for (std::uint64_t n = first; n < end; ++n) {
    --window_.at(n).attempts;
    --window_.at(n).open_attempts;
  }
  if (is_final(status.error().code)) {
    on_refused(model::Serial(first), static_cast<std::uint32_t>(end - first), status.error().code);
    return true;
  }
  hold_back(now, status.error().code);
  unblock_removals(status.error().code);
  return false;
}

base::Status WritePath::send_to_leader(std::uint64_t first) {
  const model::Serial acknowledged(window_.base() - 1);
  if (target_.here) {
    return context_.submit_commands(session_, model::Serial(first), acknowledged, views_);
  }
  frame_.clear();
  begin_commands(
      frame_,
      {.session = session_, .first_serial = model::Serial(first), .acknowledged = acknowledged});
  base::Writer writer(frame_);
  for (const base::ByteView command : views_) {
    writer.bytes(command);
  }
  // Retrying an oversized frame forever would block all later writes.
  if (frame_.size() > context_.transport.frame_bytes_max(target_.node)) {
    return base::fail(base::ErrorCode::too_large, "for the program of the leader");
  }
  const bool sent = context_.transport.send_frame(target_.node, peer::Channel::bulk,
                                                  peer::FrameType::forward_request,
                                                  context_.options.shard, frame_);
  end_frame(frame_);
  if (!sent) {
    return base::fail(base::ErrorCode::no_leader, "the leader cannot be reached");
  }
  context_.counters.forwarded += views_.size();
  return {};
}

void WritePath::hold_back(base::Instant now, base::ErrorCode code) {
  last_refusal_ = code;
  if (code == base::ErrorCode::no_leader || code == base::ErrorCode::not_leader) {
    context_.shard.seek_leader();
  }
  const bool idle = pending_.empty() && window_.empty();
  retry_at_ = now + (idle ? context_.options.resend_after : context_.options.retry_interval);
}

void WritePath::on_result(model::Serial serial, const base::Result<base::ByteView>& results) {
  heard_at_ = context_.executor.now();
  if (serial.is_none()) {
    if (state_ == State::registering) {
      state_ = results.has_value() ? State::active : State::none;
      registration_backoff_ = 1;
      clear_window();
      context_.request_flush();
    }
    return;
  }
  const std::uint64_t number = serial.value();
  // A duplicate reply to a call that has already ended.
  if (state_ != State::active || !window_.contains(number)) {
    return;
  }
  if (!results.has_value() && results.error().code == base::ErrorCode::session_expired) {
    lose_session(number);
    return;
  }
  // An earlier write was lost, and this write must not overtake it: resend the whole window.
  if (!results.has_value() && results.error().code == base::ErrorCode::sequence_gap) {
    sent_ = window_.base();
    hold_back(heard_at_, base::ErrorCode::sequence_gap);
    context_.request_flush();
    return;
  }
  last_refusal_.reset();
  Slot& slot = window_.at(number);
  // A duplicate reply must not be counted in the queue time again.
  if (slot.done) {
    return;
  }
  batch_calls_max_ = kBatchCallsMax;
  queue_time_.on_answer(slot.arrival, heard_at_);
  slot.done = true;
  Slot ended = slot;
  window_bytes_ -= slot.command.size();
  slot.command = base::Buffer();
  slot.call = nullptr;
  advance();
  end_slot(ended, results);
}

void WritePath::end_slot(Slot& slot, const base::Result<base::ByteView>& results) {
  if (slot.call != nullptr) {
    context_.finish(*slot.session, *std::exchange(slot.call, nullptr), results);
  }
}

void WritePath::advance() {
  while (!window_.empty() && window_.at(window_.base()).done) {
    window_.pop_front();
  }
  sent_ = std::max(sent_, window_.base());
  if (!pending_.empty()) {
    context_.request_flush();
  }
}

void WritePath::on_refused(model::Serial first, std::uint32_t count, base::ErrorCode code) {
  const base::Instant now = context_.executor.now();
  if (first.is_none()) {  // a registration
    if (state_ == State::registering) {
      state_ = State::none;
      hold_back(now, code);
    }
    return;
  }
  // The refusal concerns a lost session and its window, and must not delay the next registration.
  if (state_ != State::active) {
    return;
  }
  // Clamped to the window, because both numbers come from a peer.
  const std::uint64_t begin = std::max(first.value(), window_.base());
  for (std::uint64_t n = begin; n < window_.end() && n - first.value() < count; ++n) {
    if (window_.at(n).open_attempts > 0) {
      --window_.at(n).open_attempts;
    }
  }
  sent_ = std::min(sent_, std::max(first.value(), window_.base()));
  context_.request_flush();
  if (!is_final(code)) {
    hold_back(now, code);
    unblock_removals(code);
    return;
  }
  if (count > 1) {
    batch_calls_max_ = 1;  // isolates the refused command
    return;
  }
  if (window_.contains(first.value())) {
    Slot& slot = window_.at(first.value());
    replace_by_touch(slot);  // keeps the serial: a gap would block all later writes
    // An unanswered earlier attempt may still be applied, so the error must not be definite.
    end_slot(slot, base::fail(slot.open_attempts == 0 ? code : base::ErrorCode::unknown_outcome));
  }
}

void WritePath::restart() {
  if (state_ == State::registering) {
    state_ = State::none;
  }
  if (sent_ > window_.base()) {
    ++context_.counters.resends;
    if (planted(base::PlantedBug::router_retry_alone)) {
      retry_first_alone();
    }
  }
  for (std::uint64_t n = window_.base(); n < sent_; ++n) {
    window_.at(n).is_resent = true;
  }
  sent_ = window_.base();
  retry_at_ = base::Instant();
  context_.request_flush();
}

// A full disk refuses writes but accepts deletes. Writes normally wait for space until their
// deadline. If a delete is waiting, the refused writes fail now, because serials allow no gaps and
// the delete could not pass them. The renewal of an etcd lease counts as a delete, and its lease
// would expire meanwhile.
void WritePath::unblock_removals(base::ErrorCode refusal) {
  if (refusal != base::ErrorCode::disk_full || !has_removal()) {
    return;
  }
  for (std::uint64_t n = window_.base(); n < window_.end(); ++n) {
    Slot& slot = window_.at(n);
    const bool is_definite = slot.open_attempts == 0;
    if (slot.call != nullptr && (is_definite || (slot.is_resent && n >= sent_)) &&
        !codec::only_removes(slot.command.view())) {
      context_.counters.unknown_outcomes += is_definite ? 0 : 1;
      replace_by_touch(slot);
      end_slot(slot, base::fail(is_definite ? refusal : base::ErrorCode::unknown_outcome,
                                "a removal waits behind it"));
    }
  }
  // The leader refuses a batch as a whole, so a steady stream of new writes would keep the deletes
  // out for ever if it joined their batch.
  removals_end_ = window_.end();
}

bool WritePath::has_removal() {
  for (std::uint64_t n = window_.base(); n < window_.end(); ++n) {
    const Slot& slot = window_.at(n);
    if (slot.call != nullptr && codec::only_removes(slot.command.view())) {
      return true;
    }
  }
  return std::ranges::any_of(pending_, [](const Pending& pending) {
    return pending.call != nullptr && codec::only_removes(pending.call->command.view());
  });
}

void WritePath::retry_first_alone() {
  Slot& slot = window_.at(window_.base());
  if (slot.call != nullptr) {
    pending_.push_front({.session = slot.session,
                         .call = std::exchange(slot.call, nullptr),
                         .arrival = slot.arrival});
    replace_by_touch(slot);
  }
}

// The shard has expired the session, and the answered attempt of `serial` was not applied. A write
// at or after `serial` that was sent only once was certainly not applied, and moves to the next
// session. A write that was sent more often may have been applied, and a retry could duplicate it.
void WritePath::lose_session(std::uint64_t serial) {
  state_ = State::none;
  context_.request_flush();
  for (std::uint64_t n = window_.base(); n < window_.end(); ++n) {
    Slot& slot = window_.at(n);
    const bool again = slot.attempts > 1 && !planted(base::PlantedBug::router_redo_expired);
    if (slot.call != nullptr && (n < serial || again)) {
      ++context_.counters.unknown_outcomes;
      context_.counters.expired_retries += slot.attempts > 1 ? 1 : 0;
      end_slot(slot, base::fail(base::ErrorCode::unknown_outcome, "the node's session expired"));
    }
  }
  for (std::uint64_t n = window_.end(); n > window_.base(); --n) {
    const Slot& slot = window_.at(n - 1);
    if (slot.call != nullptr) {
      pending_.push_front({.session = slot.session, .call = slot.call, .arrival = slot.arrival});
    }
  }
  clear_window();
}

void WritePath::clear_window() {
  window_.restart(1);
  window_bytes_ = 0;
  sent_ = 1;
  removals_end_ = 0;
}

base::ErrorCode WritePath::definite_code() const {
  if (target_.node.is_none()) {
    return base::ErrorCode::no_leader;
  }
  const base::ErrorCode code = last_refusal_.value_or(base::ErrorCode::no_quorum);
  // The call was certainly not applied, so its error code must be definite.
  return base::certainty_of(code) == base::Certainty::definite ? code : base::ErrorCode::no_quorum;
}

void WritePath::tick(base::Instant now) {
  if (now >= earliest_deadline_) {
    earliest_deadline_ = base::Instant::never();
    expire_window(now);
    expire_pending(now);
  }
  if (sent_ > window_.base() && now >= resend_at()) {
    heard_at_ = now;
    restart();
  }
}

base::Instant WritePath::resend_at() const {
  const auto bytes = static_cast<std::int64_t>(window_bytes_);
  return heard_at_ + context_.options.resend_after +
         base::Duration::microseconds(bytes * 1'000'000 / kResendBytesPerSecond);
}

// Completing a call may submit other calls or destroy sessions. Both only append to or clear
// entries of the two queues, so iterating by number is safe.
void WritePath::expire_window(base::Instant now) {
  for (std::uint64_t n = window_.base(); n < window_.end(); ++n) {
    Slot& slot = window_.at(n);
    if (slot.call == nullptr) {
      continue;
    }
    if (base::Instant due = slot.call->deadline; !context_.is_overdue(due, now)) {
      earliest_deadline_ = std::min(earliest_deadline_, due);
      continue;
    }
    replace_by_touch(slot);  // keeps the serial: a gap would block all later writes
    ++context_.counters.deadlines;
    // An unanswered attempt may still be applied. After a definite error the client would retry,
    // and the write could be applied twice.
    if (slot.open_attempts == 0) {
      end_slot(slot, base::fail(definite_code(), "not sent before its deadline"));
    } else {
      ++context_.counters.unknown_outcomes;
      end_slot(slot, base::fail(base::ErrorCode::unknown_outcome, "no answer before the deadline"));
    }
  }
}

void WritePath::replace_by_touch(Slot& slot) {
  window_bytes_ -= slot.command.size();
  slot.command = touch_;
  window_bytes_ += slot.command.size();
}

void WritePath::expire_pending(base::Instant now) {
  for (std::size_t i = 0; i < pending_.size(); ++i) {
    const Pending pending = pending_[i];
    if (pending.call == nullptr) {
      continue;
    }
    if (base::Instant due = pending.call->deadline; !context_.is_overdue(due, now)) {
      earliest_deadline_ = std::min(earliest_deadline_, due);
      continue;
    }
    pending_[i].call = nullptr;
    ++context_.counters.deadlines;
    context_.finish(*pending.session, *pending.call,
                    base::fail(definite_code(), "not sent before its deadline"));
  }
  std::erase_if(pending_, [](const Pending& pending) { return pending.call == nullptr; });
}

base::Instant WritePath::wake_at(base::Instant now) const {
  base::Instant at = earliest_deadline_;
  if (sent_ > window_.base()) {
    at = std::min(at, resend_at());
  }
  if (state_ == State::registering && wants_session()) {
    at = std::min(at, registration_deadline_);
  }
  const bool wants_to_send =
      (state_ == State::none && wants_session()) || sent_ < window_.end() || !pending_.empty();
  if (!target_.node.is_none() && wants_to_send && retry_at_ > now) {
    at = std::min(at, retry_at_);
  }
  return at;
}

void WritePath::stop() {
  state_ = State::none;
  // The leader may still apply a write that was sent, so its outcome is unknown.
  for (std::uint64_t n = window_.base(); n < window_.end(); ++n) {
    Slot& slot = window_.at(n);
    end_slot(slot, base::fail(slot.open_attempts == 0 ? base::ErrorCode::shutting_down
                                                      : base::ErrorCode::unknown_outcome));
  }
  for (std::size_t i = 0; i < pending_.size(); ++i) {
    const Pending pending = std::exchange(pending_[i], Pending{});
    if (pending.call != nullptr) {
      context_.finish(*pending.session, *pending.call, base::fail(base::ErrorCode::shutting_down));
    }
  }
  pending_.clear();
  clear_window();
}

}  // namespace ostraka::router
