#include "lab/protocols/swim/member.h"

#include "protocol/swim/wire.h"

#include <fmt/format.h>

#include <array>
#include <cstdint>
#include <span>
#include <string_view>
#include <variant>

namespace ostraka::lab::swim_roles {
namespace {

using model::NodeId;
using protocol::swim::Kind;
using protocol::swim::Packet;
using protocol::swim::Rumour;
using protocol::swim::State;

// The steps of the algorithm on the page.
enum SwimStep : std::uint8_t { probe = 1, detour, suspicion, refutation, verdict, health, reunion };

std::string member_name(NodeId member) { return fmt::format("n{}", member.value()); }

protocol::swim::Options swim_options(const Parameters& parameters) {
  const auto count = [&](std::string_view name) { return static_cast<unsigned>(parameters[name]); };
  return {.period = parameters.milliseconds("period"),
          .timeout_min = parameters.milliseconds("period") / 4,
          .helpers = count("helpers"),
          .slowdown_max = count("local_health"),
          .suspicion_periods = count("suspicion"),
          .suspicion_stretch = count("stretch"),
          .retransmissions = 1};
}

std::string belief_text(const Rumour& rumour) {
  return fmt::format("{} ({})", name_of(rumour.state), rumour.incarnation);
}

// Omits "alive" updates of a first incarnation, which tell the reader nothing.
Message swim_message(const Packet& packet) {
  constexpr std::array<std::string_view, 6> kKinds{"ping", "ack",  "ping_request",
                                                   "nack", "push", "pull"};
  Message message{.kind = std::string(kKinds.at(static_cast<std::size_t>(packet.kind) - 1)),
                  .fields = {},
                  .hidden = {{"packet", encode(packet)}}};
  if (!packet.subject.is_none() && packet.subject != packet.rumours.front().member) {
    message.fields.set("about", member_name(packet.subject));
  }
  for (const Rumour& rumour : std::span(packet.rumours).subspan(1)) {
    if (rumour.state != State::alive || rumour.incarnation > 1) {
      message.fields.set(member_name(rumour.member), belief_text(rumour));
    }
  }
  message.is_routine = message.fields.empty();
  return message;
}

SwimStep step_of(const Message& message) {
  if (message.kind == "push" || message.kind == "pull") {
    return reunion;
  }
  return message.fields.has("about") ? detour : probe;
}

}  // namespace

Member::Member(const Birth& birth, const Parameters& parameters)
    : swim_(
          {.cluster = {}, .self = NodeId(birth.self.value()), .seed = birth.seed, .now = birth.now},
          swim_options(parameters)),
      slow_until_(kSlowFrom +
                  parameters.milliseconds("slow_n1") * (birth.self == kSlowMember ? 1 : 0)) {
  std::vector<NodeId> members;
  for (std::uint32_t i = 1; i <= parameters["members"]; ++i) {
    members.emplace_back(i);
  }
  swim_.set_members(members);
}

void Member::step(const Event& event, Effects& effects) {
  const unsigned slowdown = swim_.slowdown();
  const auto* const timer = std::get_if<TimerFired>(&event.body);
  if (const auto* const got = std::get_if<Received>(&event.body)) {
    const std::string& bytes = got->message->hidden.text("packet");
    if (event.now < kSlowFrom || event.now >= slow_until_) {
      read(event.now, got->from, bytes, effects);
    } else {
      if (unread_.empty()) {
        effects.note("slow", "is too busy to read its messages; its timers keep running");
        effects.arm("catch_up", slow_until_);
      }
      unread_.emplace_back(got->from, bytes);
    }
  } else if (timer != nullptr && timer->name == "catch_up") {
    effects.note("caught_up", fmt::format("reads {} old messages", unread_.size()));
    for (const auto& [from, bytes] : std::exchange(unread_, {})) {
      read(event.now, from, bytes, effects);
    }
  } else {
    swim_.tick(event.now, wanted_);
  }
  carry_out(effects);
  if (swim_.slowdown() > slowdown) {
    effects.at(health);
    effects.note("health", fmt::format("lowers its local health: timeouts are {} times as long",
                                       1 + swim_.slowdown()));
  }
  show_beliefs(effects);
  effects.arm("probe", swim_.deadline());
}

void Member::read(base::Instant now, ProcessId from, const std::string& bytes, Effects& effects) {
  const std::uint64_t before = swim_.view().own().incarnation;
  swim_.receive(now, NodeId(from.value()), protocol::swim::decode_packet(bytes).value(), wanted_);
  if (const std::uint64_t raised = swim_.view().own().incarnation; raised != before) {
    effects.at(refutation);
    effects.note("refute", fmt::format("refutes the rumour with incarnation {}", raised));
  }
}

void Member::carry_out(Effects& effects) {
  for (const protocol::swim::Change& change : std::exchange(wanted_.changes, {})) {
    constexpr std::array kStepOfState{refutation, suspicion, verdict};
    effects.at(kStepOfState.at(static_cast<std::size_t>(change.state)));
    effects.output(std::string(name_of(change.state)), {{"member", change.member.value()}},
                   fmt::format("marks {} {}", member_name(change.member), name_of(change.state)));
  }
  for (const protocol::swim::Send& send : std::exchange(wanted_.sends, {})) {
    Message message = swim_message(send.packet);
    effects.at(swim_.view().find(send.to)->state == State::dead ? reunion : step_of(message));
    effects.send(ProcessId(send.to.value()), std::move(message));
  }
}

void Member::show_beliefs(Effects& effects) const {
  effects.at(0);
  effects.show("incarnation", swim_.view().own().incarnation);
  effects.show("pace", swim_.slowdown() == 0 ? "" : fmt::format("1/{}", 1 + swim_.slowdown()));
  for (const State state : {State::suspect, State::dead}) {
    std::string names;
    for (const NodeId member : swim_.view().members_in(state)) {
      names += (names.empty() ? "" : ", ") + member_name(member);
    }
    effects.show(std::string(name_of(state)), std::move(names));
  }
}

}  // namespace ostraka::lab::swim_roles
