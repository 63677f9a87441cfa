#include "lab/protocols/engine/primary_backup_role.h"

#include "lab/protocols/engine/primary_config_wire.h"
#include "protocol/primary_backup/types.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::lab::engine {

PrimaryBackupRole::PrimaryBackupRole(const Birth& birth, const Spec& spec, Options options)
    : node_(birth.self.value()),
      spec_(&spec),
      options_(std::move(options)),
      is_restart_(birth.is_restart) {}

// After a restart the first configuration may be obsolete, and must not make this node the primary.
std::shared_ptr<const model::PrimaryConfig> PrimaryBackupRole::start(Effects& out) {
  if (!is_restart_) {
    return learn(*options_.first);
  }
  out.at(spec_->role_step);
  out.send(options_.directory, kLook);
  return nullptr;
}

std::shared_ptr<const model::PrimaryConfig> PrimaryBackupRole::receive(const Message& message) {
  return learn(parse_primary_config(message, *options_.first));
}

std::shared_ptr<const model::PrimaryConfig> PrimaryBackupRole::learn(model::PrimaryConfig config) {
  if (known_ != nullptr && config.serial <= known_->serial) {
    return nullptr;
  }
  known_ = std::make_shared<const model::PrimaryConfig>(std::move(config));
  return known_;
}

void PrimaryBackupRole::propose(const model::PrimaryConfig& wanted, Effects& out) const {
  out.at(wanted.epoch == known_->epoch ? spec_->change_step : spec_->role_step);
  out.send(options_.directory, message_of(kAsk, wanted));
}

void PrimaryBackupRole::observe(const protocol::Message& message) {
  namespace product = protocol::primary_backup;
  const bool is_tail = known_ != nullptr && known_->tail() == node_;
  if (is_tail && static_cast<product::MessageKind>(message.kind) == product::MessageKind::append &&
      (message.flags & product::kFlagChain) != 0) {
    for (const protocol::EntryMeta& entry : message.entries) {
      tail_replies_.emplace(entry.index, entry.term);
    }
  }
}

bool PrimaryBackupRole::take_tail_reply(model::LogIndex index, model::Term term) {
  return tail_replies_.erase({index, term}) != 0;
}

// The configured primary does not lead until the lease that it granted to its predecessor expires.
std::string PrimaryBackupRole::label(protocol::Role role) const {
  if (known_ == nullptr) {
    return "unconfigured";
  }
  if (known_->primary == node_ && role != protocol::Role::leader) {
    return "waits";
  }
  return place_in(*known_, node_);
}

void PrimaryBackupRole::report_leadership(const protocol::Protocol& engine,
                                          const Payloads& payloads, model::Term epoch,
                                          Effects& out) const {
  List requests;
  for (const auto& [where, payload] : payloads) {
    if (engine.term_at(where.first) == where.second) {
      requests.emplace_back(payload);
    }
  }
  out.output("leads", {{"term", epoch.value()}, {"log", std::move(requests)}},
             fmt::format("{} in epoch {}", place_in(*known_, node_), epoch.value()));
}

}  // namespace ostraka::lab::engine
