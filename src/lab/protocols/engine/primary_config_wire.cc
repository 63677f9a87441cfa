#include "lab/protocols/engine/primary_config_wire.h"

#include "lab/protocols/engine/wire.h"

#include <cstdint>
#include <string_view>
#include <utility>

namespace ostraka::lab::engine {
namespace {

constexpr const char* kHiddenPrimaryConfig = "appointment";

enum class Part : std::uint8_t { serial, epoch, primary, backups, handed_over, ends_of, ends };

bool is_chain(const model::PrimaryConfig& primary_config) {
  return primary_config.rules.kind == model::ReplicationKind::chain;
}

std::uint64_t unsigned_in(const Value& value) {
  return static_cast<std::uint64_t>(value.integer());
}

model::NodeId node_in(const Value& value) {
  return model::NodeId{static_cast<std::uint32_t>(value.integer())};
}

}  // namespace

Value value_of(const model::PrimaryConfig& primary_config) {
  List backups;
  for (const model::NodeId backup : primary_config.backups) {
    backups.emplace_back(backup.value());
  }
  List ends;
  for (const model::EpochEnd& end : primary_config.ends) {
    ends.emplace_back(List{end.epoch.value(), end.last.value()});
  }
  return List{primary_config.serial, primary_config.epoch.value(),  primary_config.primary.value(),
              std::move(backups),    primary_config.is_handed_over, primary_config.ends_of.value(),
              std::move(ends)};
}

model::PrimaryConfig parse_primary_config(const Value& value, model::PrimaryConfig first) {
  const auto part = [&value](Part which) -> const Value& {
    return value.list().at(static_cast<std::size_t>(which));
  };
  model::PrimaryConfig told{.serial = unsigned_in(part(Part::serial)),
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

Message message_of(const char* kind, const model::PrimaryConfig& primary_config) {
  return {.kind = kind,
          .fields = {{"named", words_of(primary_config)}},
          .hidden = {{kHiddenPrimaryConfig, value_of(primary_config)}},
          .is_routine = std::string_view(kind) == kReminder};
}

model::PrimaryConfig parse_primary_config(const Message& message, model::PrimaryConfig first) {
  return parse_primary_config(message.hidden[kHiddenPrimaryConfig], std::move(first));
}

bool carries_primary_config(const Message& message) {
  return message.kind == kUpdate || message.kind == kReminder;
}

std::string words_of(const model::PrimaryConfig& primary_config) {
  std::string words = name_of_node(primary_config.primary.value());
  for (const model::NodeId backup : primary_config.backups) {
    words += is_chain(primary_config)                   ? " → "
             : backup == primary_config.backups.front() ? " with "
                                                        : ", ";
    words += name_of_node(backup.value());
  }
  return primary_config.backups.empty() ? words + " alone" : words;
}

std::string place_in(const model::PrimaryConfig& primary_config, model::NodeId node) {
  if (!primary_config.names(node)) {
    return "not in sync";
  }
  if (!is_chain(primary_config)) {
    return node == primary_config.primary ? "primary" : "backup";
  }
  return node == primary_config.primary  ? "head"
         : node == primary_config.tail() ? "tail"
                                         : "middle";
}

}  // namespace ostraka::lab::engine
