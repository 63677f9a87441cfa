#include "node/redis/message_series.h"

#include "base/planted_bug.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::node {
namespace {

// More: subscribers survive longer outages under load. The newest batch is kept until a tick.
constexpr std::size_t kKeptBatchBytesMax = std::size_t{16} << 20;
// Eight seconds: the transport needs five to replace a silent connection.
constexpr unsigned kSilentTicksMax = 16;
// The longest time between two reports of a sender that stays silent: about four minutes.
constexpr unsigned kReportTicksMax = 512;
// Bounds the age that a frame may claim.
constexpr std::uint64_t kQuietMsMax = 3'600'000;

// Whether the member's process is known to have ended. None: it is no member.
std::optional<bool> is_refusing(const peer::Transport& transport, model::NodeId peer) {
  const std::vector<peer::PeerConnectionStatus> members = transport.status();
  const auto member = std::ranges::find(members, peer, &peer::PeerConnectionStatus::id);
  return member == members.end() ? std::nullopt
                                 : std::optional(member->failure == "connection refused");
}

}  // namespace

void SeriesSender::add(SeriesFrame kind, std::string payload) {
  kept_bytes_ += sizeof(Batch) + payload.capacity();
  kept_.push_back({.kind = kind,
                   .payload = std::move(payload),
                   .previous_at = std::exchange(added_at_, executor_.now())});
  for (auto& [peer, cursor] : cursors_) {
    send_batches(peer, cursor);
    if (is_ending_) {
      send_position(peer);
    }
  }
  while (kept_bytes_ > kKeptBatchBytesMax && kept_.size() > 1) {
    drop_oldest();
  }
}

void SeriesSender::skip() {
  while (!kept_.empty()) {
    drop_oldest();
  }
  ++oldest_;
  added_at_ = executor_.now();
}

void SeriesSender::drop_oldest() {
  kept_bytes_ -= sizeof(Batch) + kept_.front().payload.capacity();
  kept_.pop_front();
  ++oldest_;
}

void SeriesSender::open(model::NodeId peer) {
  if (cursors_.try_emplace(peer, next()).second) {
    send_position(peer);
  }
}

void SeriesSender::announce_end(const std::set<model::NodeId>& peers) {
  is_ending_ = true;
  for (const model::NodeId peer : peers) {
    send_position(peer);
  }
}

void SeriesSender::on_request(model::NodeId from, SeriesFrame kind, base::Reader& in) {
  const std::uint64_t series = in.u64();
  const std::uint64_t wanted = in.varint();
  const auto cursor = cursors_.find(from);
  if (!in.ok() || cursor == cursors_.end()) {
    return;
  }
  enable();  // the peer knows the cluster version better than a node that has just started
  if (kind == SeriesFrame::repeat && series == series_) {
    cursor->second = std::min(cursor->second, wanted);
  }
  send_batches(from, cursor->second);
  send_position(from);
}

void SeriesSender::tick() {
  for (auto& [peer, cursor] : cursors_) {
    send_batches(peer, cursor);
  }
  const base::Instant expired = executor_.now() - kKeptFor;
  while (!kept_.empty() && (kept_bytes_ > kKeptBatchBytesMax ||
                            (kept_.size() > 1 ? kept_[1].previous_at : added_at_) < expired)) {
    drop_oldest();
  }
}

void SeriesSender::send_batches(model::NodeId peer, std::uint64_t& cursor) {
  cursor = std::max(cursor, oldest_);
  while (cursor < next() && send(peer, cursor, kept_[cursor - oldest_])) {
    ++cursor;
  }
}

// If it is lost, the peer polls.
void SeriesSender::send_position(model::NodeId peer) {
  if (const auto cursor = cursors_.find(peer);
      cursor == cursors_.end() || cursor->second == next()) {
    static_cast<void>(send(peer, next(),
                           {.kind = is_ending_ ? SeriesFrame::end : SeriesFrame::position,
                            .payload = {},
                            .previous_at = added_at_}));
  }
}

bool SeriesSender::send(model::NodeId peer, std::uint64_t number, const Batch& batch) {
  if (!is_enabled_) {
    return false;
  }
  std::string body;
  base::Writer out(body);
  out.u8(static_cast<std::uint8_t>(batch.kind));
  out.u64(series_);
  out.varint(number);
  out.varint(oldest_);
  out.varint(static_cast<std::uint64_t>((executor_.now() - batch.previous_at).as_milliseconds()));
  out.raw(batch.payload);
  return transport_.send_frame(peer, peer::Channel::bulk, peer::FrameType::published,
                               model::ShardId{}, body);
}

void SeriesReceiver::set_subscribed(bool has_subscribers) {
  subscribed_since_ =
      has_subscribers ? std::min(subscribed_since_, parts_.executor.now()) : base::Instant::never();
}

void SeriesReceiver::set_muted(bool is_muted) {
  is_muted_ = is_muted;
  for (auto& [peer, source] : sources_) {
    source.can_repeat = source.can_repeat && !is_muted;
  }
}

void SeriesReceiver::on_frame(model::NodeId from, SeriesFrame kind, base::Reader& in) {
  const std::uint64_t series = in.u64();
  const std::uint64_t number = in.varint();
  const std::uint64_t oldest = in.varint();
  const auto quiet_ms = static_cast<std::int64_t>(std::min(in.varint(), kQuietMsMax));
  if (!in.ok()) {
    return;
  }
  Source& source = sources_[from];
  if (source.series != series) {
    if (source.series != 0 && !source.has_ended) {
      report_loss(from);
    }
    source = {
        .series = series, .is_connected = source.is_connected, .can_repeat = source.can_repeat};
  }
  if (number > source.next && subscribed_since_ != base::Instant::never() &&
      !planted(base::PlantedBug::node_skips_messages)) {
    if (source.can_repeat && !source.is_written_off && source.next >= oldest) {
      if (!std::exchange(source.has_asked, true)) {
        ask(from, SeriesFrame::repeat, source);
      }
      return;
    }
    // No subscriber misses what was published before the first of them came. Clocks may drift.
    const base::Duration quiet = base::Duration::milliseconds(quiet_ms - (quiet_ms / 10));
    if (parts_.executor.now() - subscribed_since_ >= quiet) {
      report_loss(from);
    }
  }
  source.silent_ticks = 0;
  if (number < source.next) {
    return;
  }
  const bool is_batch = kind == SeriesFrame::messages || kind == SeriesFrame::missed_events;
  source = {.series = series,
            .next = number + (is_batch ? 1 : 0),
            .is_connected = source.is_connected,
            .can_repeat = !is_muted_,
            .has_ended = kind == SeriesFrame::end};
  if (is_batch) {
    parts_.on_batch(kind, in.rest());
  }
}

void SeriesReceiver::on_peer(model::NodeId peer, bool is_connected) {
  Source& source = sources_[peer];
  source.is_connected = is_connected;
  source.is_dead = false;
}

// The next tick acts on it, because the peer's last frames may still be unread.
void SeriesReceiver::on_peer_dead(model::NodeId peer) { sources_[peer].is_dead = true; }

// A sender that stays silent may be publishing behind a partition, or its machine may be off. So
// its silence is reported again to the clients that have subscribed since, but ever more rarely.
bool SeriesReceiver::is_report_due(model::NodeId peer, const Source& source) const {
  const unsigned ticks = source.silent_ticks - 1;
  if (source.silent_ticks <= kSilentTicksMax ||
      (ticks % kReportTicksMax != 0 && (source.has_ended || !std::has_single_bit(ticks)))) {
    return false;
  }
  return is_refusing(parts_.transport, peer) == false;
}

void SeriesReceiver::tick() {
  const bool is_subscribed = subscribed_since_ != base::Instant::never();
  if (!std::exchange(knows_members_, is_subscribed) && is_subscribed) {
    // A member that this process has never reached has no series here. Its silence counts too.
    for (const peer::PeerConnectionStatus& member : parts_.transport.status()) {
      sources_.try_emplace(member.id, Source{.is_written_off = true});
    }
  }
  for (auto& [peer, source] : sources_) {
    source.has_asked = false;
    const bool is_polled = source.is_connected && is_subscribed;
    if (is_polled && source.silent_ticks > 0) {
      ask(peer, SeriesFrame::poll, source);
    }
    source.silent_ticks = is_polled || !source.is_connected ? source.silent_ticks + 1 : 0;
    // The transport reports no death that follows a partition.
    const bool is_dead = std::exchange(source.is_dead, false) ||
                         (source.is_written_off && source.series != 0 && !source.has_ended &&
                          !source.is_connected && is_refusing(parts_.transport, peer) == true);
    if (!is_dead && source.silent_ticks <= kSilentTicksMax) {
      continue;
    }
    // A sender may have published between its last report and its death.
    const bool is_first = !std::exchange(source.is_written_off, true);
    if ((is_first || (is_dead && source.series != 0)) && !source.has_ended) {
      report_loss(peer);
      source.has_ended = is_dead;  // a partitioned sender may continue
    } else if (is_report_due(peer, source)) {
      report_loss(peer);
    }
  }
}

// If it is lost, the next tick or gap repeats it.
void SeriesReceiver::ask(model::NodeId peer, SeriesFrame kind, const Source& source) {
  std::string body;
  base::Writer out(body);
  out.u8(static_cast<std::uint8_t>(kind));
  out.u64(source.series);
  out.varint(source.next);
  static_cast<void>(parts_.transport.send_frame(
      peer, peer::Channel::bulk, peer::FrameType::published, model::ShardId{}, body));
}

void SeriesReceiver::report_loss(model::NodeId peer) {
  if (subscribed_since_ != base::Instant::never()) {
    parts_.on_loss(peer);
  }
}

}  // namespace ostraka::node
