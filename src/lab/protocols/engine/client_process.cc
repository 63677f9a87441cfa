#include "lab/protocols/engine/client_process.h"

#include "lab/protocols/engine/primary_config_wire.h"

#include <fmt/format.h>

namespace ostraka::lab::engine {
namespace {

// A configured primary that rejects a request will start serving soon.
constexpr base::Duration kPauseAfterRefusal = base::Duration::milliseconds(300);
constexpr std::int64_t kRequestsPerMsMax = 10;

}  // namespace

// Derived from the clock, because a disk write might not have survived.
std::int64_t numbers_spent(const Birth& birth) {
  return birth.is_restart
             ? ((birth.now - base::Instant()).as_milliseconds() + 1) * kRequestsPerMsMax
             : 0;
}

void ClientProcess::step(const Event& event, Effects& effects) {
  if (const auto* input = std::get_if<Input>(&event.body)) {
    wanted_.push_back(input->kind == "read" ? Wanted() : input->fields["value"].render());
    if (wanted_.size() == 1) {
      begin(event.now, effects);
    }
  } else if (const auto* received = std::get_if<Received>(&event.body)) {
    on_message(*received->message, event.now, effects);
  } else if (std::holds_alternative<TimerFired>(event.body)) {
    node_ = primary_config_.has_value() ? primary_config_->primary.value() : node_ % nodes_ + 1;
    ask(event.now, effects);
  }
}

std::uint32_t ClientProcess::node_by(const model::PrimaryConfig& primary_config) const {
  const bool is_for_tail = !wanted_.front().has_value() && !primary_config.tail().is_none();
  return (is_for_tail ? primary_config.tail() : primary_config.primary).value();
}

// A write is not resent to the same primary: only its set of backups has changed.
void ClientProcess::on_primary_config(model::PrimaryConfig told, base::Instant now,
                                      Effects& effects) {
  if (!primary_config_.has_value() || told.serial <= primary_config_->serial) {
    return;
  }
  const bool is_failover = told.epoch != primary_config_->epoch;
  primary_config_ = std::move(told);
  if (!wanted_.empty() && (is_failover || node_by(*primary_config_) != node_)) {
    node_ = node_by(*primary_config_);
    ask(now, effects);
  }
}

void ClientProcess::on_message(const Message& message, base::Instant now, Effects& effects) {
  if (primary_config_.has_value() && carries_primary_config(message)) {
    on_primary_config(parse_primary_config(message, *primary_config_), now, effects);
    return;
  }
  if (wanted_.empty() || message.fields.integer("number") != number_) {
    return;  // duplicate reply
  }
  if (message.kind == "redirect" || message.kind == "refused") {
    const std::int64_t leader = message.kind == "refused" ? 0 : message.hidden.integer("leader");
    if (leader != 0) {
      node_ = static_cast<std::uint32_t>(leader);
      ask(now, effects);
    } else if (primary_config_.has_value()) {
      effects.arm("again", now + kPauseAfterRefusal);
    }
    return;  // no leader; the timer retries
  }
  if (const Wanted& value = wanted_.front(); value.has_value()) {
    Fields told = message.fields;
    told.set("value", *value);
    effects.output("acknowledged", std::move(told), fmt::format("{} is written", *value));
  } else {
    const Value& values = message.fields["values"];
    effects.output("read", {{"number", number_}, {"values", values}},
                   fmt::format("reads {}", values.render()));
  }
  wanted_.pop_front();
  ++number_;
  effects.disarm("again");
  effects.show("wants", "");
  if (!wanted_.empty()) {
    begin(now, effects);
  }
}

void ClientProcess::begin(base::Instant now, Effects& effects) {
  if (!wanted_.front().has_value()) {
    effects.output("asks", {{"number", number_}}, "wants to read");
  }
  if (primary_config_.has_value()) {
    node_ = node_by(*primary_config_);
  }
  ask(now, effects);
}

void ClientProcess::ask(base::Instant now, Effects& effects) {
  const Wanted& value = wanted_.front();
  effects.show("wants", value.has_value() ? "to write " + *value : "to read");
  if (value.has_value()) {
    effects.send(ProcessId{node_}, "request", {{"number", number_}, {"value", *value}});
  } else {
    effects.send(ProcessId{node_}, "read", {{"number", number_}});
  }
  effects.arm("again", now + wait_timeout_);
}

}  // namespace ostraka::lab::engine
