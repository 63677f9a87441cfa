#include "routing/leaderless/membership/gossip.h"

#include "base/planted_bug.h"
#include "model/shard.h"
#include "protocol/swim/wire.h"
#include "routing/leaderless/repair/hinted_handoff.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>

namespace ostraka::leaderless {
namespace {

namespace swim = protocol::swim;

constexpr unsigned kTicksPerReport = 2;
// Gives two pings within kPauseMax.
constexpr unsigned kTicksPerOffRingPing = 8;

}  // namespace

Gossip::Gossip(Context& context)
    : context_(context), timer_(context.environment.executor.make_timer([this] {
        swim_->tick(context_.now(), effects_);
        carry_out();
      })) {}

void Gossip::stop() {
  timer_->disarm();
  swim_.reset();
  members_.clear();
  checks_ = 0;
  context_.liveness.forget_silence();
}

void Gossip::tick() {
  if (context_.keyspaces.empty()) {
    stop();
    return;
  }
  if (swim_ == nullptr) {
    // The wall clock exceeds earlier incarnations, which rise by far less than 1 per millisecond.
    const auto incarnation =
        static_cast<std::uint64_t>(std::max<std::int64_t>(context_.wall_ms(), 1));
    swim_ = std::make_unique<swim::Swim>(swim::Start{.cluster = context_.environment.cluster,
                                                     .self = context_.self(),
                                                     .incarnation = incarnation,
                                                     .seed = context_.prng.next(),
                                                     .now = context_.now()},
                                         swim::Options());
  }
  if (checks_++ % kTicksPerReport == 0) {
    check_self();
  }
  follow_members();
  for (const model::NodeId suspected : context_.liveness.tick()) {
    swim_->ping(context_.now(), suspected, effects_);
  }
  if (checks_ % kTicksPerOffRingPing == 0) {
    ping_those_off_rings();
  }
  carry_out();
}

void Gossip::check_self() {
  const base::Instant now = context_.now();
  const bool is_steady = stability_.tick(now, context_.wall_ms());
  // The Merkle trees cover only durable records, so a stalled disk may hide a hint.
  const bool is_stalled =
      syncs_.is_stalled(now, context_.local_store.last(), context_.local_store.durable());
  const bool is_known = context_.local_store.write_out().has_value() && !is_stalled;
  Reports reports;
  for (auto& [id, keyspace] : context_.keyspaces) {
    const Report report{.epoch = keyspace.epoch(),
                        .is_filled = has_been_filled(keyspace),
                        .has_hints = !is_known || partitions_with_hints(context_, keyspace) > 0,
                        .is_listed = keyspace.is_listed};
    reports[id] = report;
    keyspace.reports[context_.self()] = report;
    keyspace.stable_since = report.has_hints ? base::Instant::never()
                            : is_steady      ? std::min(keyspace.stable_since, now)
                                             : now;
    keyspace.peer_stability[context_.self()].add(
        {.asked = now, .answered = now, .stable_for = own_stability_report(keyspace).stable_for});
  }
  swim_->set_value(encode(reports));
}

bool Gossip::has_been_filled(const Keyspace& keyspace) const {
  if (!keyspace.definition.layout.is_changing() ||
      planted(base::PlantedBug::leaderless_old_owners_only)) {
    return true;
  }
  std::set<model::NodeId> taken_from;
  for (const auto& [node, at] : keyspace.compared_at) {
    taken_from.insert(node);
  }
  return context_.local_store.durable() >= std::max(keyspace.taken, keyspace.defined) &&
         is_filled(keyspace.definition, keyspace.owners, context_.self(), taken_from);
}

StabilityReport Gossip::own_stability_report(const Keyspace& keyspace) const {
  const base::Instant now = context_.now();
  const bool is_stable = keyspace.stable_since <= now && stability_.has_checked_recently(now);
  return {.wall_ms = context_.wall_ms(),
          .stable_for = is_stable ? std::optional(now - keyspace.stable_since) : std::nullopt};
}

// A new member is pinged at once, so that both sides have each other's reports.
void Gossip::follow_members() {
  const std::vector<model::Member>& members = context_.environment.host.members();
  if (std::ranges::equal(members, members_, {}, &model::Member::id)) {
    return;
  }
  const std::vector<model::NodeId> before = std::exchange(members_, {});
  for (const model::Member& member : members) {
    members_.push_back(member.id);
  }
  swim_->set_members(members_);
  for (const model::NodeId member : members_) {
    if (!is_among(before, member)) {
      swim_->ping(context_.now(), member, effects_);
    }
  }
}

// Removing such a member needs a fresh, first-hand report, which normal gossip does not guarantee.
void Gossip::ping_those_off_rings() {
  for (const model::NodeId member : members_) {
    const auto lacks_it = [member](const auto& each) { return !each.second.owners.stays(member); };
    if (context_.liveness.is_live(member) && std::ranges::any_of(context_.keyspaces, lacks_it)) {
      swim_->ping(context_.now(), member, effects_);
    }
  }
}

void Gossip::carry_out() {
  for (const swim::Change& change : effects_.changes) {
    read_reports(change.member);
    if (change.state != swim::State::alive) {
      context_.liveness.on_suspected(change.member);
    }
  }
  for (const swim::Send& each : effects_.sends) {
    send(each);
  }
  effects_.changes.clear();
  effects_.sends.clear();
  timer_->arm(swim_->deadline());
}

void Gossip::send(const swim::Send& send) {
  const swim::Packet& packet = send.packet;
  std::string frame;
  append_message(frame, {.kind = Kind::gossip, .body = swim::encode(packet)});
  if (packet.kind == swim::Kind::ack && packet.subject == context_.self()) {
    for (const auto& [id, keyspace] : context_.keyspaces) {
      append_message(frame, {.kind = Kind::stability_report,
                             .keyspace = id,
                             .epoch = keyspace.epoch(),
                             .number = static_cast<std::uint64_t>(packet.stamp),
                             .body = encode(own_stability_report(keyspace))});
    }
  } else if (packet.kind == swim::Kind::ping || packet.kind == swim::Kind::ping_request) {
    context_.liveness.on_asked(send.to);
    send_definition(send.to);  // a node without keyspaces does not answer pings
  }
  // Uses the control channel to avoid queueing behind bulk data. SWIM tolerates loss.
  static_cast<void>(context_.environment.transport.send_frame(
      send.to, peer::Channel::control, peer::FrameType::leaderless, model::kMetaShard, frame));
}

void Gossip::on_packet(model::NodeId from, const Message& message) {
  const base::Result<swim::Packet> packet = swim::decode_packet(message.body);
  if (swim_ == nullptr || !packet.has_value()) {
    return;
  }
  swim_->receive(context_.now(), from, *packet, effects_);
  if (packet->kind == swim::Kind::ack && packet->subject == from) {
    context_.liveness.on_ack(from);
  } else if (packet->kind == swim::Kind::ack || packet->kind == swim::Kind::nack) {
    context_.liveness.on_answered(from);
  }
  read_reports(from);
  send_definition(from);
  carry_out();
}

void Gossip::on_stability_report(model::NodeId from, const Message& message) {
  Keyspace* const keyspace = context_.find(message.keyspace);
  const auto asked = base::Instant::from_nanoseconds(static_cast<std::int64_t>(message.number));
  if (keyspace == nullptr || asked < context_.started_at || asked > context_.now()) {
    return;  // the ping was sent before this node's restart
  }
  const StabilityReport stability_report = parse_stability_report(message.body);
  const std::int64_t skew_ms_max = context_.options.actor_age.as_milliseconds() / 2;
  keyspace->peer_stability[from].add(
      {.asked = asked,
       .answered = context_.now(),
       .stable_for =
           message.epoch == keyspace->epoch() ? stability_report.stable_for : std::nullopt,
       .has_clock_skew = stability_report.wall_ms < context_.wall_ms() - skew_ms_max ||
                         stability_report.wall_ms > context_.wall_ms() + skew_ms_max});
}

// The node may have restarted with less data than it reported.
void Gossip::on_connection(model::NodeId node, bool is_up) {
  context_.liveness.on_connection(node, is_up);
  for (auto& [id, keyspace] : context_.keyspaces) {
    keyspace.reports.erase(node);
    keyspace.peer_stability.erase(node);
  }
  send_definition(node);
  if (swim_ != nullptr && is_up) {
    swim_->ping(context_.now(), node, effects_);
    carry_out();
  }
}

void Gossip::on_defined(const Keyspace& keyspace) {
  for (const model::Member& member : context_.environment.host.members()) {
    // The member's report for this epoch may have arrived before the definition.
    if (swim_ != nullptr && member.id != context_.self() && context_.liveness.is_live(member.id)) {
      read_reports(member.id);
    }
    send_definition(member.id, keyspace);
  }
}

std::optional<Report> Gossip::report_of(model::NodeId node, const Keyspace& keyspace) const {
  if (node == context_.self()) {
    const auto own = keyspace.reports.find(node);
    return own == keyspace.reports.end() ? std::nullopt : std::optional(own->second);
  }
  const swim::Rumour* const believed = swim_ == nullptr ? nullptr : swim_->view().find(node);
  if (believed == nullptr || believed->state != swim::State::alive) {
    return std::nullopt;
  }
  const Reports reports = parse_reports(believed->value);
  const auto report = reports.find(keyspace.id());
  return report == reports.end() ? std::nullopt : std::optional(report->second);
}

void Gossip::read_reports(model::NodeId node) {
  const swim::Rumour* const believed = swim_->view().find(node);
  const Reports reports = believed != nullptr ? parse_reports(believed->value) : Reports();
  for (auto& [id, keyspace] : context_.keyspaces) {
    if (const auto report = reports.find(id); report != reports.end()) {
      keyspace.reports[node] = report->second;
    } else {
      keyspace.reports.erase(node);
    }
  }
}

void Gossip::send_definition(model::NodeId node, const Keyspace& keyspace) {
  const auto report = keyspace.reports.find(node);
  if (node != context_.self() && context_.liveness.is_live(node) &&
      (report == keyspace.reports.end() || report->second.epoch < keyspace.epoch())) {
    context_.send(node, keyspace, {.kind = Kind::define, .body = encode(keyspace.definition)});
  }
}

void Gossip::send_definition(model::NodeId node) {
  for (const auto& [id, keyspace] : context_.keyspaces) {
    send_definition(node, keyspace);
  }
}

}  // namespace ostraka::leaderless
