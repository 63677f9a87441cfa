#include "lab/protocols/engine/primary_config_wire.h"

#include "lab/protocols/engine/wire.h"

#include <cstdint>
#include <string_view>
#include <utility>

namespace ostraka::lab::engine {
namespace {

constexpr const char* kHiddenAppointment = "appointment";

enum class Part : std::uint8_t { serial, epoch, primary, backups, handed_over, ends_of, ends };

bool is_chain(const model::Appointment& appointment) {
  return appointment.rules.kind == model::ReplicationKind::chain;
}

std::uint64_t unsigned_in(const Value& value) {
  return static_cast<std::uint64_t>(value.integer());
}

model::NodeId node_in(const Value& value) {
  return model::NodeId{static_cast<std::uint32_t>(value.integer())};
}

}  // namespace

Value value_of(const model::Appointment& appointment) {
  List backups;
  for (const model::NodeId backup : appointment.backups) {
    backups.emplace_back(backup.value());
  }
  List ends;
  for (const model::EpochEnd& end : appointment.ends) {
    ends.emplace_back(List{end.epoch.value(), end.last.value()});
  }
  return List{appointment.serial, appointment.epoch.value(),  appointment.primary.value(),
              std::move(backups), appointment.is_handed_over, appointment.ends_of.value(),
              std::move(ends)};
}

model::Appointment appointment_in(const Value& value, model::Appointment first) {
  const auto part = [&value](Part which) -> const Value& {
    return value.list().at(static_cast<std::size_t>(which));
  };
  model::Appointment told{.serial = unsigned_in(part(Part::serial)),
                          .epoch = model::Term{unsigned_in(part(Part::epoch))},
                          .primary = node_in(part(Part::primary)),
                          .members = std::move(first.members),
                          .rules = first.rules,
                          .is_handed_over = part(Part::handed_over).integer() != 0,
                          .ends_of = model::Term{unsigned_in(part(Part::ends_of))}};
  for (const Value& backup : part(Part::backups).list()) {
    told.backups.push_back(node_in(backup));
  }
  for (const Value& end : part(Part::ends).list()) {
    told.ends.push_back({model::Term{unsigned_in(end.list().front())},
                         model::LogIndex{unsigned_in(end.list().back())}});
  }
  return told;
}

Message message_of(const char* kind, const model::Appointment& appointment) {
  return {.kind = kind,
          .fields = {{"named", words_of(appointment)}},
          .hidden = {{kHiddenAppointment, value_of(appointment)}},
          .is_routine = std::string_view(kind) == kReminder};
}

model::Appointment appointment_in(const Message& message, model::Appointment first) {
  return appointment_in(message.hidden[kHiddenAppointment], std::move(first));
}

bool tells_appointment(const Message& message) {
  return message.kind == kNews || message.kind == kReminder;
}

std::string words_of(const model::Appointment& appointment) {
  std::string words = name_of_node(appointment.primary.value());
  for (const model::NodeId backup : appointment.backups) {
    words += is_chain(appointment)                   ? " → "
             : backup == appointment.backups.front() ? " with "
                                                     : ", ";
    words += name_of_node(backup.value());
  }
  return appointment.backups.empty() ? words + " alone" : words;
}

std::string place_in(const model::Appointment& appointment, model::NodeId node) {
  if (!appointment.names(node)) {
    return "not in sync";
  }
  if (!is_chain(appointment)) {
    return node == appointment.primary ? "primary" : "backup";
  }
  return node == appointment.primary ? "head" : node == appointment.tail() ? "tail" : "middle";
}

}  // namespace ostraka::lab::engine
