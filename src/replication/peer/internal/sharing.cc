#include "replication/peer/internal/sharing.h"

#include "base/assert.h"

#include <algorithm>

namespace ostraka::peer::internal {
namespace {

using codec::SessionFrame;

// A channel enters the shared connection only up to this many bytes in flight. The margin keeps a
// steady load from moving it back and forth.
constexpr std::size_t kEnteringBytesMax = kSharedBytesMax / 2;
constexpr std::size_t kReceiptBytes = 4U << 10;
static_assert(kReceiptBytes < kEnteringBytesMax,
              "the channels of an idle link must be able to move");
// On a longer link, a heartbeat could wait several round trips for TCP's congestion window or for a
// lost packet of entries, and so outlast a lease.
constexpr base::Duration kRoundTripMax = base::Duration::milliseconds(20);

}  // namespace

std::optional<std::uint64_t> Sharing::current_group() const {
  std::uint64_t group = 0;
  for (const Session* session : all()) {
    if (session == nullptr || !session->is_ready() || !session->can_share()) {
      return std::nullopt;
    }
    group ^= session->connection_id();
  }
  return group;
}

void Sharing::offer(model::NodeId self) {
  const std::optional<std::uint64_t> group = current_group();
  // If markers of an earlier group have arrived, the peer is about to replace its connections.
  if (!group.has_value() || is_receiving_) {
    return;
  }
  Session& control = *out_[kControl];
  is_lower_ = self < control.peer();
  base::Writer(control.begin_frame()).u64(*group);
  control.send_frame(static_cast<std::uint8_t>(SessionFrame::share), model::ShardId());
  if (!control.has_round_trip()) {
    control.ping();
  }
  if (offered_.has_value()) {
    static_cast<void>(start(*offered_));  // otherwise the peer makes another offer
  }
}

bool Sharing::start(std::uint64_t group) {
  if (is_sending_ || is_receiving_) {
    return group == group_;
  }
  if (group != current_group()) {
    return false;
  }
  group_ = group;
  is_sending_ = true;
  routes_ = out_;
  markers_sent_ = 0;
  markers_passed_ = 0;
  arrived_bytes_ = 0;
  reported_bytes_ = 0;
  return true;
}

void Sharing::stop_sending() {
  is_sending_ = false;
  routes_ = {};
}

void Sharing::stop_receiving() {
  OSTRAKA_ASSERT(!is_sending_ && dialled_input_ == nullptr, "the group's sessions are gone");
  is_receiving_ = false;
}

base::Status Sharing::on_frame(Session& session, SessionFrame type, base::ByteView body) {
  base::Reader in(body);
  const std::uint64_t value = in.u64();
  const std::uint64_t number = type == SessionFrame::marker ? in.varint() : 0;
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "peer frame from " + session.address());
  }
  if (type == SessionFrame::marker) {
    return on_marker(session, value, number);
  }
  if (type == SessionFrame::share) {
    offered_ = value;
    static_cast<void>(start(value));  // otherwise offer() tries again
  } else if (is_sending_) {
    if (value > total(&Session::queued_total)) {
      return base::fail(base::ErrorCode::malformed,
                        "a receipt for unsent bytes from " + session.address());
    }
    arrived_bytes_ = std::max(arrived_bytes_, value);
  }
  return {};
}

base::Status Sharing::on_marker(Session& session, std::uint64_t group, std::uint64_t number) {
  // A marker may overtake the peer's offer.
  if (!start(group)) {
    return base::fail(base::ErrorCode::connection_closed,
                      "another connection of the peer has ended");
  }
  const bool may_carry = !session.is_dialled() || &session == dialled_input_ ||
                         (is_sending_ && is_lower_ && &session == out_[kControl]);
  if (!may_carry || number <= markers_passed_) {
    return base::fail(base::ErrorCode::malformed,
                      "a marker out of place from " + session.address());
  }
  is_receiving_ = true;
  if (session.is_dialled()) {
    dialled_input_ = &session;
    session.make_two_way();
  }
  if (number == markers_passed_ + 1) {
    markers_passed_ = number;
    pass_markers();
  } else {
    session.pause_at(number);
  }
  return {};
}

// Resumes the sessions whose markers are next.
void Sharing::pass_markers() {
  const std::array inputs = {in_[kControl], in_[kBulk], dialled_input_};
  const auto is_next = [this](const Session* session) {
    return session != nullptr && session->paused_at() == markers_passed_ + 1;
  };
  for (auto next = std::ranges::find_if(inputs, is_next); next != inputs.end();
       next = std::ranges::find_if(inputs, is_next)) {
    ++markers_passed_;
    (*next)->resume();
  }
}

std::uint64_t Sharing::total(std::uint64_t (Session::*bytes)() const) const {
  std::uint64_t sum = 0;
  for (const Session* session : all()) {
    sum += (session->*bytes)();
  }
  return sum;
}

void Sharing::on_input() {
  if (!is_sending_) {
    return;
  }
  const std::uint64_t received = total(&Session::received_bytes);
  Session& control = *routes_[kControl];
  // The second condition bounds the receipts for a peer that sends and does not read.
  if (received - reported_bytes_ >= kReceiptBytes && control.pending_bytes() <= kSharedBytesMax) {
    reported_bytes_ = received;
    base::Writer(control.begin_frame()).u64(received);
    control.send_frame_soon(static_cast<std::uint8_t>(SessionFrame::receipt), model::ShardId(), {});
  }
}

Session& Sharing::route(std::uint8_t channel, std::size_t bytes) {
  if (!is_sending_) {
    return *out_[channel];
  }
  // Stream::pending_bytes() would miss what waits in the kernel's buffers.
  const std::uint64_t in_flight = total(&Session::queued_total) - arrived_bytes_ + bytes;
  const Session& dialled = *out_[kControl];
  if (!dialled.has_round_trip() || dialled.round_trip() > kRoundTripMax ||
      in_flight > kSharedBytesMax) {
    // Also before a control frame, or the marker and the bulk channel would have to wait for it.
    move(kBulk, *out_[kBulk]);
  } else if (in_flight <= kEnteringBytesMax) {
    Session& shared = is_lower_ ? *out_[kControl] : *in_[kControl];
    move(kControl, shared);
    // Heartbeats between large frames would otherwise move the bulk channel for nothing.
    if (channel == kBulk) {
      move(kBulk, shared);
    }
  }
  return *routes_[channel];
}

void Sharing::move(std::uint8_t channel, Session& to) {
  if (routes_[channel] == &to) {
    return;
  }
  for (Session* session : {std::exchange(routes_[channel], &to), &to}) {
    if (!session->is_dialled()) {
      session->make_two_way();
    }
    base::Writer out(session->begin_frame());
    out.u64(group_);
    out.varint(++markers_sent_);
    session->send_frame(static_cast<std::uint8_t>(SessionFrame::marker), model::ShardId());
  }
}

}  // namespace ostraka::peer::internal
