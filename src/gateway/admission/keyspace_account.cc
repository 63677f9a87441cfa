#include "gateway/admission/keyspace_account.h"

#include "base/assert.h"
#include "gateway/admission/admission.h"

#include <algorithm>

namespace ostraka::gateway {
namespace {

using base::Duration;
using base::Instant;

// For the commands that a keyspace starts in one turn of the reactor.
constexpr Duration kTimeSlice = Duration::microseconds(250);
// Rate-limited clients are woken at most this often, so that their commands share log entries.
constexpr Duration kRateInterval = Duration::milliseconds(1);
// Those that find no room parse their request again, so few are woken at a time.
constexpr std::uint32_t kWokenAtOnceMax = 32;
constexpr Duration kInactiveAfter = Duration::seconds(2);
// Longer than a command's timeout, so that a client whose commands time out one by one counts.
constexpr Duration kOutageGap = Duration::seconds(8);
// Lock conflicts make a few requests fail in a healthy cluster.
constexpr std::uint64_t kOutageOneIn = 20;

}  // namespace

void Waiter::stop_waiting() {
  if (account_ != nullptr) {
    std::exchange(account_, nullptr)->waiters_.erase(position_);
  }
}

KeyspaceAccount::KeyspaceAccount(Admission& admission, std::uint32_t database)
    : admission_(admission), database_(database) {}

KeyspaceAccount::~KeyspaceAccount() {
  OSTRAKA_ASSERT(waiters_.empty() && connections_ == 0 && in_flight_ == 0,
                 "the accounts outlive the gateways");
}

void KeyspaceAccount::configure(const model::KeyspaceLimits& limits, bool is_full) {
  is_full_ = is_full;
  if (std::exchange(limits_, limits) != limits) {
    operations_.set_rate(limits.operations);
    bandwidth_.set_rate(limits.bandwidth);
    update_regulation();
  }
}

double KeyspaceAccount::weight() const { return model::weight_of(limits_.priority); }

void KeyspaceAccount::set_share(std::optional<double> share) {
  if (std::exchange(share_, share).has_value() != share.has_value()) {
    progress_at_ = admission_.executor().now();
    concurrency_.release(progress_at_);
    update_regulation();
  }
}

void KeyspaceAccount::update_regulation() {
  is_regulated_ = share_.has_value() || operations_.is_limited() || bandwidth_.is_limited();
  wake_at(admission_.executor().now());
}

bool KeyspaceAccount::join(CountedIn& connection) {
  if (limits_.connections != 0 && connections_ >= limits_.connections) {
    return false;
  }
  connection.set(connections_);
  return true;
}

bool KeyspaceAccount::admits(Waiter& waiter) {
  if (waiter.is_waiting()) {
    return false;
  }
  const Instant now = admission_.executor().now();
  const bool is_next = waiters_.empty() || waiter.has_turn_;
  const std::optional<Duration> wait = wait_for_room(now);
  if (is_next && wait == Duration() && has_time_slice(now)) {
    waiter.has_used_turn_ = true;
    return true;
  }
  // A client that was woken in vain keeps its place.
  const bool keeps_place = waiter.has_turn_ && !waiter.has_used_turn_;
  // The end of a time slice only defers the client to the next turn.
  usage_.throttled += keeps_place || (is_next && wait == Duration()) ? 0 : 1;
  waiter.position_ = waiters_.insert(keeps_place ? waiters_.begin() : waiters_.end(), &waiter);
  waiter.account_ = this;
  waiter.has_turn_ = false;
  wake_at(now + wait.value_or(concurrency_.stall_time()));
  return false;
}

std::optional<Duration> KeyspaceAccount::wait_for_room(Instant now) {
  if (in_flight_ >= concurrency_.value()) {
    concurrency_.note_reached();
    return std::nullopt;
  }
  if (!operations_.is_limited() && !bandwidth_.is_limited()) {
    return Duration();
  }
  operations_.refill(now);
  bandwidth_.refill(now);
  // Replies are charged when they are known. Without a reserve for them, a pipeline of large reads
  // would run up more debt than the bucket remembers.
  const double expected = in_flight_ * reply_bytes_;
  if (!bandwidth_.can_hold(expected)) {
    return std::nullopt;
  }
  const Duration wait = std::max(operations_.wait_for(0), bandwidth_.wait_for(expected));
  return wait == Duration() ? wait : std::max(wait, kRateInterval);
}

// Commands that are answered at once, such as reads on the leader, are never in flight.
bool KeyspaceAccount::has_time_slice(Instant now) {
  const std::optional<Instant> turn = share_.has_value() ? admission_.turn_began() : std::nullopt;
  if (!turn.has_value()) {
    return true;
  }
  if (std::exchange(slice_turn_, *turn) != *turn) {
    slice_used_ = {};
  }
  // The time since the last admission in this turn belongs to the keyspace that was admitted.
  Admission::Admitted& last = admission_.last_admitted_;
  if (last.account != nullptr && last.at >= *turn) {
    last.account->slice_used_ = last.account->slice_used_ + (now - last.at);
  }
  const bool has_slice = static_cast<double>(slice_used_.as_nanoseconds()) <
                         *share_ * static_cast<double>(kTimeSlice.as_nanoseconds());
  last = {.account = has_slice ? this : nullptr, .at = now};
  return has_slice;
}

void KeyspaceAccount::charge_request(std::size_t bytes, std::uint64_t commands) {
  operations_.charge(static_cast<double>(commands));
  bandwidth_.charge(static_cast<double>(bytes));
  if (!std::exchange(is_active_, true)) {
    active_at_ = admission_.executor().now();
    admission_.on_active(*this);
  }
}

void KeyspaceAccount::charge_reply(std::size_t bytes) {
  bandwidth_.charge(static_cast<double>(bytes));
  reply_bytes_ += (static_cast<double>(bytes) - reply_bytes_) / 16;
}

void KeyspaceAccount::regulate(CommandEffect effect, Instant now, Duration took) {
  progress_at_ = now;
  if (share_.has_value() && concurrency_.add_sample(effect, now, took, in_flight_)) {
    concurrency_.end_round(now, *share_, admission_.is_among_heaviest(*this));
  }
  wake_at(now);
}

void KeyspaceAccount::wake_at(Instant at) {
  if (waiters_.empty() || at >= wake_at_) {
    return;
  }
  if (timer_ == nullptr) {
    timer_ = admission_.executor().make_timer([this] { wake_waiters(); });
  }
  wake_at_ = at;
  timer_->arm(at);
}

void KeyspaceAccount::wake_waiters() {
  const Instant now = admission_.executor().now();
  wake_at_ = Instant::never();
  if (in_flight_ >= concurrency_.value() && now - progress_at_ >= concurrency_.stall_time()) {
    progress_at_ = now;
    concurrency_.on_stall();
  }
  const std::optional<Duration> wait = wait_for_room(now);
  const std::uint32_t room =
      wait == Duration() ? std::min(concurrency_.value() - in_flight_, kWokenAtOnceMax) : 0;
  for (std::size_t left = std::min<std::size_t>(room, waiters_.size());
       left > 0 && !waiters_.empty(); --left) {
    Waiter& waiter = *waiters_.front();
    waiter.stop_waiting();
    waiter.has_turn_ = true;
    waiter.has_used_turn_ = false;
    waiter.on_turn();
  }
  // The woken clients may leave their room unused. The delay lets them run first.
  constexpr Duration kAfterWoken = Duration::microseconds(50);
  wake_at(now + std::max(wait.value_or(concurrency_.stall_time()), kAfterWoken));
}

void KeyspaceAccount::on_error(std::string_view code, bool is_unavailable) {
  usage_.count_error(code);
  if (is_unavailable && recent_failures_++ == 0) {
    failure_code_ = code;
  }
}

void KeyspaceAccount::tick(Instant now) {
  const std::uint64_t commands = usage_.commands - std::exchange(ticked_commands_, usage_.commands);
  if (const std::uint64_t failures = std::exchange(recent_failures_, 0);
      failures > 0 && failures * kOutageOneIn >= commands) {
    outage_ = {
        .since = outage_.has_value() ? outage_->since : now, .last_at = now, .code = failure_code_};
  } else if (outage_.has_value() && now - outage_->last_at > kOutageGap) {
    outage_.reset();
  }
  if (in_flight_ > 0) {
    concurrency_.drain_if_due(now);
  }
  if (std::exchange(ticked_bytes_, usage_.received_bytes) != usage_.received_bytes ||
      in_flight_ > 0 || !waiters_.empty()) {
    active_at_ = now;
  }
  is_active_ = is_active_ && (now - active_at_ < kInactiveAfter || outage_.has_value());
}

}  // namespace ostraka::gateway
