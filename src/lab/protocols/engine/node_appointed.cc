// What a node does beyond the usual when its leader is appointed: it speaks with the directory, as
// the tail of a chain it answers clients, and it gives up a copy that has parted.
#include "lab/protocols/engine/appointment_wire.h"
#include "lab/protocols/engine/node_process.h"
#include "protocol/appointed/types.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::lab::engine {

// The first appointment is there when the shard is founded; a later life has to ask.
void NodeProcess::find_appointment(base::Instant now, Effects& out) {
  if (appointed_.is_founder) {
    take_appointment(*options_.appointing.first, now, out);
  } else {
    out.at(options_.spec->role_step);
    out.send(options_.appointing.directory, kLook);
  }
}

void NodeProcess::take_appointment(model::Appointment told, base::Instant now, Effects& out) {
  if (appointed_.known != nullptr && told.serial <= appointed_.known->serial) {
    return;
  }
  appointed_.known = std::make_shared<const model::Appointment>(std::move(told));
  drive(protocol::AppointmentKnown{appointed_.known}, now, out);
}

void NodeProcess::ask_directory(Effects& out) {
  if (effects_.appointment == nullptr) {
    return;
  }
  const Spec& spec = *options_.spec;
  out.at(effects_.appointment->epoch == appointed_.known->epoch ? spec.change_step
                                                                : spec.role_step);
  out.send(options_.appointing.directory, message_of(kAsk, *effects_.appointment));
}

void NodeProcess::note_chain(const protocol::Message& message) {
  namespace product = protocol::appointed;
  const bool is_tail = appointed_.known != nullptr && appointed_.known->tail() == node_;
  if (is_tail && static_cast<product::MessageKind>(message.kind) == product::MessageKind::append &&
      (message.flags & product::kFlagChain) != 0) {
    for (const protocol::EntryMeta& entry : message.entries) {
      appointed_.to_answer.emplace(entry.index, entry.term);
    }
  }
}

// The epoch says from when on whoever leads has to have it.
void NodeProcess::answer_write(ProcessId client, std::int64_t number, Effects& out) {
  Fields fields{{"number", number}};
  if (is_appointed()) {
    fields.set("epoch", engine_->status().term.value());
  }
  out.send(client, "done", std::move(fields));
}

// Being named is not yet leading: a promise may have to run out first.
std::string NodeProcess::place(const protocol::ProtocolStatus& status) const {
  if (appointed_.known == nullptr) {
    return "not told yet";
  }
  if (appointed_.known->primary == node_ && status.role != protocol::Role::leader) {
    return "waits";
  }
  return place_in(*appointed_.known, node_);
}

void NodeProcess::tell_leading(model::Term epoch, Effects& out) {
  List requests;
  for (const auto& [where, payload] : payloads_) {
    if (engine_->term_at(where.first) == where.second) {
      requests.emplace_back(payload);
    }
  }
  out.output("leads", {{"term", epoch.value()}, {"log", std::move(requests)}},
             fmt::format("{} in epoch {}", place_in(*appointed_.known, node_), epoch.value()));
}

bool NodeProcess::give_up_if_parted(Effects& out) {
  const std::optional<model::LogIndex> kept = engine_->status().parted_behind;
  if (!kept.has_value()) {
    return false;
  }
  List lost;
  for (const auto& [index, entry] : log_) {
    if (index > *kept && entry.kind == protocol::EntryKind::data) {
      lost.emplace_back(words_of(payloads_.at({index, entry.term})));
    }
    out.erase(key_of(index));
  }
  out.erase("hard_state");
  out.at(options_.spec->parted_step);
  const std::string text =
      fmt::format("reports {} as lost, and deletes its copy", Value(lost).render());
  out.output("lost", {{"values", std::move(lost)}}, text);
  return true;
}

}  // namespace ostraka::lab::engine
