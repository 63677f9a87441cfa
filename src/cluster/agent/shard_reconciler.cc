#include "cluster/agent/shard_reconciler.h"

#include "base/assert.h"
#include "replication/replica/replica.h"
#include "routing/router/shard_client.h"

#include <algorithm>
#include <utility>

namespace ostraka::cluster {

ShardReconciler::ShardReconciler(const Parts& parts, std::unique_ptr<ShardSetting> setting)
    : parts_(parts), setting_(std::move(setting)), policy_(setting_->policy()) {}

// A shard that another node leads needs no correction from this node.
ShardSetting::Correction ShardReconciler::correction_for(model::ShardId shard) const {
  replica::Replica* const replica = parts_.store.find(shard);
  if (replica == nullptr || !replica->leads()) {
    return ShardSetting::Nothing();
  }
  return setting_->correction_for(shard, *replica);
}

bool ShardReconciler::is_outdated(model::ShardId shard) const {
  return !std::holds_alternative<ShardSetting::Nothing>(correction_for(shard));
}

void ShardReconciler::on_role(model::ShardId shard) {
  if (is_outdated(shard)) {
    outdated_.insert(shard);
  }
}

void ShardReconciler::tick() {
  std::erase_if(outdated_, [this](model::ShardId shard) { return !is_outdated(shard); });
  const base::Instant now = parts_.executor.now();
  if (now >= next_full_check_ || setting_->revision() != checked_revision_) {
    checked_revision_ = setting_->revision();
    next_full_check_ = policy_.full_check_interval.has_value() ? now + *policy_.full_check_interval
                                                               : base::Instant::never();
    for (const model::ShardId shard : setting_->shards()) {
      on_role(shard);
    }
  }
  const auto is_due = [this](model::ShardId shard) {
    return !in_flight_.contains(shard) &&
           !std::holds_alternative<ShardSetting::Later>(correction_for(shard));
  };
  if (!policy_.needs_current_directory) {
    correct();
  } else if (!is_reading_ && std::ranges::any_of(outdated_, is_due)) {
    tasks_.spawn(read_directory_and_correct());
  }
}

port::Task<> ShardReconciler::read_directory_and_correct() {
  is_reading_ = true;
  const base::Result<ReadDirectory> now = co_await parts_.directory.read();
  is_reading_ = false;
  if (now.has_value()) {
    setting_->follow(now->directory);
    correct();
  }
}

// A shard is checked again until it has the wanted value, so the results are ignored.
void ShardReconciler::correct() {
  std::size_t raised = 0;
  for (const model::ShardId shard : outdated_) {
    if (in_flight_.size() + raised >= policy_.corrections_max) {
      return;
    }
    if (in_flight_.contains(shard)) {
      continue;
    }
    ShardSetting::Correction correction = correction_for(shard);
    if (auto* const needed = std::get_if<ShardSetting::Write>(&correction)) {
      tasks_.spawn(write(shard, std::move(needed->command)));
    } else if (const auto* const raise = std::get_if<ShardSetting::RaiseVersion>(&correction)) {
      static_cast<void>(parts_.store.find(shard)->raise_cluster_version(raise->version));
      ++raised;
    }
  }
}

port::Task<> ShardReconciler::write(model::ShardId shard, std::string command) {
  OSTRAKA_ASSERT(!in_flight_.contains(shard), "a shard has one correction in flight at most");
  in_flight_.insert(shard);
  const base::Instant deadline = parts_.executor.now() + policy_.write_limit;
  static_cast<void>(
      co_await router::ShardClient(parts_.router).write(std::move(command), deadline));
  in_flight_.erase(shard);
}

}  // namespace ostraka::cluster
