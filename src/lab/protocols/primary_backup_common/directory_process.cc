#include "lab/protocols/primary_backup_common/directory_process.h"

#include "lab/protocols/engine/primary_config_wire.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::lab::primary_backup_common {
namespace {

constexpr const char* kRecorded = "appointment";
// In the product, every node has a directory replica that catches up automatically.
constexpr base::Duration kRemindEvery = base::Duration::milliseconds(500);

}  // namespace

DirectoryProcess::DirectoryProcess(const Birth& birth, Options options)
    : self_(birth.self), options_(std::move(options)), recorded_(*options_.first) {
  if (const auto stored = birth.storage->find(kRecorded); stored != birth.storage->end()) {
    recorded_ = engine::parse_primary_config(stored->second, *options_.first);
    options_.watch->invariants->observe_primary_config(recorded_);
  }
}

void DirectoryProcess::step(const Event& event, Effects& effects) {
  effects.at(options_.step);
  if (const auto* received = std::get_if<Received>(&event.body)) {
    on_message(received->from, *received->message, effects);
  } else if (std::holds_alternative<Durable>(event.body) && writing_.has_value()) {
    record(*std::exchange(writing_, std::nullopt), effects);
  } else {
    if (std::holds_alternative<TimerFired>(event.body)) {
      notify_all(engine::kReminder, effects);
    }
    effects.arm("remind", event.now + kRemindEvery);
  }
  effects.show("epoch", recorded_.epoch.value());
  effects.show("named", engine::words_of(recorded_));
}

void DirectoryProcess::on_message(ProcessId from, const Message& message, Effects& effects) {
  if (writing_.has_value()) {
    return;  // a broadcast is about to follow
  }
  if (message.kind == engine::kAsk) {
    model::PrimaryConfig asked = engine::parse_primary_config(message, *options_.first);
    if (asked.serial == recorded_.serial + 1) {
      effects.write(kRecorded, engine::value_of(asked));
      writing_ = std::move(asked);
      return;
    }
    if (asked != recorded_) {
      effects.note("refusal", "rejects the change: the configuration has changed since");
    }
  }
  effects.send(from, engine::message_of(engine::kUpdate, recorded_));
}

void DirectoryProcess::record(model::PrimaryConfig next, Effects& effects) {
  const std::string named = engine::words_of(next);
  // In performance mode, a new primary records how much of the earlier epochs it has.
  const bool names_the_same = next.epoch == recorded_.epoch && next.backups == recorded_.backups;
  recorded_ = std::move(next);
  options_.watch->invariants->observe_primary_config(recorded_);
  const std::uint64_t epoch = recorded_.epoch.value();
  if (names_the_same) {
    effects.note("ends", fmt::format("records where epoch {} begins in the log", epoch));
  } else {
    effects.output("appoints", {{"epoch", epoch}, {"named", named}},
                   fmt::format("records {} in epoch {}", named, epoch));
  }
  notify_all(engine::kUpdate, effects);
}

void DirectoryProcess::notify_all(const char* kind, Effects& effects) const {
  const Message message = engine::message_of(kind, recorded_);
  for (std::uint32_t each = 1; each <= options_.processes; ++each) {
    if (ProcessId{each} != self_) {
      effects.send(ProcessId{each}, message);
    }
  }
}

}  // namespace ostraka::lab::primary_backup_common
