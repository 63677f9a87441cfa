#include "protocol/swim/swim.h"

#include "base/assert.h"

#include <algorithm>

namespace ostraka::protocol::swim {
namespace {

constexpr std::size_t kIndirectProbesMax = 64;
// An indirect probe takes two round trips; the third leaves time for the helper's nack.
constexpr std::int64_t kTimeoutsOfDetour = 3;

}  // namespace

Swim::Swim(const Start& start, const Options& options)
    : cluster_(start.cluster),
      options_(options),
      deviations_(deviations_at(options.phi)),
      prng_(start.seed),
      view_(start.self, start.incarnation, options),
      period_ends_(start.now) {
  OSTRAKA_ASSERT(options.period > base::Duration(), "time passes between two probes");
  OSTRAKA_ASSERT(options.exchange_periods > 0, "time passes between two exchanges");
}

void Swim::set_members(std::span<const model::NodeId> members) {
  view_.set_members(members);
  const auto has_left = [this](model::NodeId member) { return view_.find(member) == nullptr; };
  std::erase_if(round_trips_, [&](const auto& each) { return has_left(each.first); });
  std::erase_if(unprobed_, has_left);
  std::erase_if(indirect_probes_, [&](const IndirectProbe& indirect_probe) {
    return has_left(indirect_probe.asker);
  });
  if (probe_.has_value() && has_left(probe_->target)) {
    probe_.reset();
  }
  for (const model::NodeId member : members) {
    if (member != view_.own().member && round_trips_.try_emplace(member).second) {
      unprobed_.push_back(member);
    }
  }
}

base::Instant Swim::deadline() const {
  const bool awaits_target = probe_.has_value() && probe_->overdue_at != base::Instant::never();
  base::Instant next = awaits_target ? probe_->overdue_at : period_ends_;
  for (const IndirectProbe& indirect_probe : indirect_probes_) {
    next = std::min(next, indirect_probe.nack_at);
  }
  return next;
}

void Swim::tick(base::Instant now, Effects& effects) {
  const auto is_over = [now](const IndirectProbe& indirect_probe) {
    return now >= indirect_probe.nack_at;
  };
  for (const IndirectProbe& indirect_probe : indirect_probes_) {
    if (is_over(indirect_probe)) {
      send(indirect_probe.asker,
           {.kind = Kind::nack,
            .stamp = indirect_probe.requester_stamp,
            .subject = indirect_probe.target},
           effects);
    }
  }
  std::erase_if(indirect_probes_, is_over);
  if (probe_.has_value() && probe_->overdue_at != base::Instant::never()) {
    if (now >= probe_->overdue_at) {
      send_ping_requests(now, *probe_, effects);
    }
  } else if (now >= period_ends_) {
    if (probe_.has_value()) {
      give_up(now, *probe_, effects);
      probe_.reset();
    }
    begin_period(now, effects);
  }
}

void Swim::begin_period(base::Instant now, Effects& effects) {
  period_ends_ = now + options_.period * (1 + slowdown_);
  view_.on_period(effects.changes);
  if (round_trips_.empty()) {
    return;
  }
  // Dead members are probed too. Otherwise the sides of a partition would never find each other.
  const model::NodeId member = next_probe_target();
  ping(now, member, effects);
  if (view_.find(member)->state == State::dead) {
    return;
  }
  probe_ = Probe{
      .target = member, .stamp = now.as_nanoseconds(), .overdue_at = now + timeout_for(member)};
  if (periods_to_exchange_-- == 0) {
    periods_to_exchange_ = options_.exchange_periods / 2 + prng_.below(options_.exchange_periods);
    send(member, {.kind = Kind::push}, effects);
  }
}

model::NodeId Swim::next_probe_target() {
  if (unprobed_.empty()) {
    for (const auto& [member, round_trips] : round_trips_) {
      unprobed_.push_back(member);
    }
  }
  return draw(unprobed_);
}

model::NodeId Swim::draw(std::vector<model::NodeId>& members) {
  const model::NodeId drawn = std::exchange(members[prng_.below(members.size())], members.back());
  members.pop_back();
  return drawn;
}

base::Duration Swim::timeout_for(model::NodeId member) const {
  const base::Duration usual =
      std::max(round_trips_.at(member).overdue_after(deviations_), options_.timeout_min);
  return std::min(usual * (1 + slowdown_), options_.timeout_max);
}

void Swim::send_ping_requests(base::Instant now, Probe& probe, Effects& effects) {
  // Helpers may be much further away than the target.
  base::Duration timeout = timeout_for(probe.target);
  std::vector<model::NodeId> candidates = view_.members_in(State::alive);
  std::erase(candidates, probe.target);
  while (!candidates.empty() && probe.silent_helpers.size() < options_.helpers) {
    timeout = std::max(timeout, timeout_for(probe.silent_helpers.emplace_back(draw(candidates))));
  }
  probe.has_helpers = !probe.silent_helpers.empty();
  probe.overdue_at = base::Instant::never();
  period_ends_ = std::max(period_ends_, now + timeout * kTimeoutsOfDetour);
  for (const model::NodeId helper : probe.silent_helpers) {
    send(helper,
         {.kind = Kind::ping_request,
          .stamp = probe.stamp,
          .subject = probe.target,
          .wait_timeout = std::min(period_ends_ - now - timeout, kProbeTimeoutMax)},
         effects);
  }
}

// A helper that sends not even a nack suggests that the fault is local.
void Swim::give_up(base::Instant now, const Probe& probe, Effects& effects) {
  slow_down(probe.has_helpers ? probe.silent_helpers.size() : 1);
  view_.accuse(probe.target, effects.changes);
  // Notify the suspect directly; gossip might reach it only after others have confirmed.
  ping(now, probe.target, effects);
}

void Swim::slow_down(std::size_t steps) {
  slowdown_ =
      static_cast<unsigned>(std::min<std::size_t>(slowdown_ + steps, options_.slowdown_max));
}

void Swim::ping(base::Instant now, model::NodeId member, Effects& effects) {
  if (round_trips_.contains(member)) {
    send(member, {.kind = Kind::ping, .stamp = now.as_nanoseconds()}, effects);
  }
}

void Swim::receive(base::Instant now, model::NodeId from, const Packet& packet, Effects& effects) {
  if (packet.cluster != cluster_ || !round_trips_.contains(from)) {
    return;
  }
  for (const Rumour& rumour : packet.rumours) {
    slow_down(view_.hear(rumour, effects.changes) ? 1 : 0);
  }
  switch (packet.kind) {
    case Kind::ping:
      send(from, {.kind = Kind::ack, .stamp = packet.stamp, .subject = view_.own().member},
           effects);
      return;
    case Kind::ack:
      on_ack(now, from, packet, effects);
      return;
    case Kind::ping_request:
      on_ping_request(now, from, packet, effects);
      return;
    case Kind::nack:
      if (probe_.has_value() && probe_->stamp == packet.stamp) {
        std::erase(probe_->silent_helpers, from);
      }
      return;
    case Kind::push:
      send(from, {.kind = Kind::pull}, effects);
      return;
    case Kind::pull:
      return;
  }
}

void Swim::on_ack(base::Instant now, model::NodeId from, const Packet& ack, Effects& effects) {
  if (probe_.has_value() && probe_->stamp == ack.stamp && probe_->target == ack.subject) {
    probe_.reset();
    slowdown_ -= slowdown_ > 0 ? 1 : 0;
  }
  if (ack.subject != from) {
    return;
  }
  // Late acks are sampled too, so that the next timeout adapts.
  const base::Instant asked = base::Instant::from_nanoseconds(ack.stamp);
  if (asked <= now && asked >= now - options_.timeout_max) {
    round_trips_.at(from).add(now - asked);
  }
  const auto is_done = [&](const IndirectProbe& indirect_probe) {
    return indirect_probe.target == from && indirect_probe.stamp == ack.stamp;
  };
  for (const IndirectProbe& indirect_probe : indirect_probes_) {
    if (is_done(indirect_probe)) {
      send(indirect_probe.asker,
           {.kind = Kind::ack, .stamp = indirect_probe.requester_stamp, .subject = from}, effects);
    }
  }
  std::erase_if(indirect_probes_, is_done);
}

void Swim::on_ping_request(base::Instant now, model::NodeId from, const Packet& request,
                           Effects& effects) {
  if (indirect_probes_.size() == kIndirectProbesMax || !round_trips_.contains(request.subject)) {
    send(from, {.kind = Kind::nack, .stamp = request.stamp, .subject = request.subject}, effects);
    return;
  }
  indirect_probes_.push_back({.asker = from,
                              .requester_stamp = request.stamp,
                              .target = request.subject,
                              .stamp = now.as_nanoseconds(),
                              .nack_at = now + request.wait_timeout});
  ping(now, request.subject, effects);
}

void Swim::send(model::NodeId to, Packet packet, Effects& effects) {
  const bool is_exchange = packet.kind == Kind::push || packet.kind == Kind::pull;
  packet.cluster = cluster_;
  packet.rumours = is_exchange ? view_.all_from(prng_.next()) : view_.take_updates(to);
  effects.sends.push_back({.to = to, .packet = std::move(packet)});
}

}  // namespace ostraka::protocol::swim
