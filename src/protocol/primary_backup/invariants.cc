#include "protocol/primary_backup/invariants.h"

#include "model/wanted_rules.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::protocol::primary_backup {

model::Term Invariants::committed_term(model::LogIndex index) const {
  const auto at = terms_.find(index);
  return at == terms_.end() ? model::Term{} : at->second;
}

void Invariants::observe_started(model::NodeId node, const Recovered& recovered) {
  if (recovered.snapshot.term <= model::Term(1)) {
    founded_at_ = std::max(founded_at_, recovered.snapshot.index);
  }
  Node& it = nodes_[node];
  it.issued.clear();
  it.disk.adopt(recovered, 0);
  it.memory = it.disk;
  it.led = {};
  it.stable = {};
  end_service(node);
  check_named();
}

void Invariants::observe_crashed(model::NodeId node) { end_service(node); }

void Invariants::observe_wiped(model::NodeId node) {
  nodes_[node] = {};
  nodes_[node].is_wiped = newest_ && newest_->names(node);
  end_service(node);
}

void Invariants::observe_primary_config(const model::PrimaryConfig& primary_config) {
  if (model::is_offer(primary_config)) {
    return;
  }
  if (primary_backup_.try_emplace(primary_config.epoch, primary_config.primary).first->second !=
      primary_config.primary) {
    violated(fmt::format("A1: epoch {} is given twice", primary_config.epoch.value()));
  }
  if (newest_ && primary_config.serial <= newest_->serial) {
    return;
  }
  if (newest_ && primary_config.serial == newest_->serial + 1 &&
      model::is_stronger(primary_config.rules, newest_->rules, newest_->members.voters.size()) &&
      primary_config.backups.size() < primary_config.backups_wanted()) {
    violated(fmt::format("A6: appointment {} has stronger rules, but not their backups",
                         primary_config.serial));
  }
  newest_ = primary_config;
  for (auto& [id, node] : nodes_) {
    node.is_wiped = node.is_wiped && primary_config.names(id);
  }
  check_named();
}

void Invariants::observe_append(model::NodeId node, const Append& append,
                                std::span<const std::uint64_t> /*hashes*/) {
  IssuedWrite write{append, std::nullopt, 0};
  nodes_[node].memory.apply(write);
  nodes_[node].issued.push(std::move(write));
}

void Invariants::observe_install(model::NodeId node, const SnapshotMeta& meta) {
  IssuedWrite write{Append{}, meta, 0};
  nodes_[node].memory.apply(write);
  nodes_[node].issued.push(std::move(write));
}

void Invariants::observe_append_durable(model::NodeId node, AppendToken token) {
  Node& it = nodes_[node];
  for (const IssuedWrite& write : it.issued.take_durable(token)) {
    it.disk.apply(write);
  }
  check_named();
}

void Invariants::observe_snapshot_durable(model::NodeId node) {
  Node& it = nodes_[node];
  for (const IssuedWrite& write : it.issued.take_through_snapshot()) {
    it.disk.apply(write);
  }
  check_named();
}

void Invariants::observe_state(model::NodeId node, const ProtocolStatus& status,
                               const model::Configuration& /*configuration*/) {
  if (status.role == Role::leader) {
    check_primary(node, status.term);
  } else {
    end_lease(node);
  }
  // After performance mode, a replica may still hold lost writes, but the primary does not.
  const bool may_be_ahead = !newest_ ||
                            model::has_mode(newest_->rules, model::BackupMode::performance) ||
                            (!newest_->ends_of.is_none() &&
                             (status.role != Role::leader || status.term != newest_->epoch));
  note_stable(node, may_be_ahead ? status.stable : status.commit);
}

void Invariants::observe_applied(model::NodeId node, model::LogIndex index, model::Term term,
                                 std::uint64_t /*payload_hash*/) {
  const model::Term stable = committed_term(index);
  const bool was_ahead = index > nodes_[node].stable;
  if (!was_ahead && !stable.is_none() && stable != term) {
    violated(fmt::format("A2: node {} applies entry {} of epoch {}, stable is that of epoch {}",
                         node.value(), index.value(), term.value(), stable.value()));
  }
}

bool Invariants::has_stable(const ShadowLog& log) const {
  return stable_ <= founded_at_ || stable_ < log.base() ||
         (log.has(stable_) && log.term_at(stable_) == committed_term(stable_));
}

void Invariants::note_stable(model::NodeId node, model::LogIndex upto) {
  Node& it = nodes_[node];
  const ShadowLog& log = it.memory;
  for (model::LogIndex index = std::max(it.stable.next(), log.base());
       index <= upto && log.has(index); index = index.next()) {
    const model::Term stable = terms_.try_emplace(index, log.term_at(index)).first->second;
    if (stable != log.term_at(index)) {
      violated(fmt::format("A2: node {} commits entry {} of epoch {}, stable is that of epoch {}",
                           node.value(), index.value(), log.term_at(index).value(),
                           stable.value()));
    }
  }
  it.stable = std::max(it.stable, upto);
  if (upto <= stable_ || !log.has(upto)) {
    return;
  }
  stable_ = upto;
  note_commit(upto);
  check_named();
  if (newest_ && model::has_mode(newest_->rules, model::BackupMode::protection)) {
    const auto replicas = static_cast<std::size_t>(std::ranges::count_if(
        nodes_, [this](const auto& each) { return has_stable(each.second.disk); }));
    if (stable_ > founded_at_ && replicas <= std::max<std::size_t>(newest_->rules.synchronous, 1)) {
      violated(fmt::format("A4: entry {} is committed on {} disks", upto.value(), replicas));
    }
  }
}

void Invariants::check_primary(model::NodeId node, model::Term epoch) {
  Node& it = nodes_[node];
  if (std::exchange(it.led, epoch) == epoch) {
    return;
  }
  if (primary_backup_[epoch] != node) {
    violated(fmt::format("A1: node {} leads epoch {} unappointed", node.value(), epoch.value()));
  }
  if (it.disk.hard_state().term >= epoch) {
    violated(fmt::format("A1: node {} begins epoch {} again", node.value(), epoch.value()));
  }
  if (newest_ && newest_->epoch == epoch && !has_stable(it.memory)) {
    violated(fmt::format("A5: node {} begins epoch {} without entry {}", node.value(),
                         epoch.value(), stable_.value()));
  }
}

void Invariants::check_named() {
  if (!newest_) {
    return;
  }
  std::vector<model::NodeId> named = newest_->backups;
  named.push_back(newest_->primary);
  for (const model::NodeId node : named) {
    if (!nodes_[node].is_wiped && !has_stable(nodes_[node].disk)) {
      violated(fmt::format("A3: appointment {} names node {}, whose disk lacks entry {}",
                           newest_->serial, node.value(), stable_.value()));
    }
  }
}

}  // namespace ostraka::protocol::primary_backup
