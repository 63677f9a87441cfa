#include "cluster/controller/merge_controller.h"

#include "base/assert.h"
#include "cluster/directory/etcd_definition.h"
#include "cluster/json_text.h"
#include "cluster/placement/placement.h"
#include "cluster/rpc/admin_service.h"
#include "port/task/wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

using Json = nlohmann::ordered_json;

// For this long a merged shard still answers resent commands.
constexpr base::Duration kAnswersFor = base::Duration::seconds(10);
constexpr base::Duration kBackoffMin = base::Duration::milliseconds(500);
constexpr base::Duration kBackoffMax = base::Duration::seconds(30);

}  // namespace

MergeController::MergeController(const Parts& parts) : parts_(parts) {}

void MergeController::stop() {
  tasks_.cancel();
  forget();
}

void MergeController::forget() {
  merging_.clear();
  recently_busy_.clear();
  backoffs_.clear();
  merged_.clear();
}

base::Result<model::ShardId> MergeController::neighbour(const std::string& body,
                                                        const model::Directory& directory) const {
  const Json json = parse_flat(body);
  const auto id = json.is_object() ? json.find("shard") : json.end();
  if (!json.is_object() || id == json.end() || !id->is_number_unsigned()) {
    return base::fail(base::ErrorCode::invalid_argument, "'shard' must be the number of a shard");
  }
  const model::ShardId wanted(id->get<std::uint64_t>());
  const model::ShardRecord* left = nullptr;
  const model::ShardRecord* right = nullptr;
  for (const model::ShardRecord& shard : directory.shards) {
    if (shard.merged) {
      continue;
    }
    if (left != nullptr && shard.bounds.keyspace == left->bounds.keyspace) {
      right = &shard;
      break;
    }
    left = shard.id == wanted && !shard.expected ? &shard : left;
  }
  if (left == nullptr) {
    return base::fail(base::ErrorCode::not_found, fmt::format("there is no shard {}", id->dump()));
  }
  OSTRAKA_TRY(check_not_etcd_shard(directory, *left));
  if (right == nullptr) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format(
            "shard {} is the last shard of its keyspace: name the left shard of the pair to merge",
            id->dump()));
  }
  if (right->expected) {
    return base::fail(base::ErrorCode::busy, "the shard is being split");
  }
  OSTRAKA_TRY(check_size(*left, *right, directory));
  return right->id;
}

// Rejects a merge whose result would be split again immediately.
base::Status MergeController::check_size(const model::ShardRecord& left,
                                         const model::ShardRecord& right,
                                         const model::Directory& directory) const {
  std::uint64_t bytes = 0;
  std::uint64_t operations = 0;
  for (const model::ShardId shard : {left.id, right.id}) {
    if (const auto heard = parts_.reports.heard().find(shard);
        heard != parts_.reports.heard().end()) {
      bytes += heard->second.report.bytes;
      operations += heard->second.report.operations;
    }
  }
  const auto keyspace =
      std::ranges::find(directory.keyspaces, left.bounds.keyspace, &model::KeyspaceRecord::id);
  if (keyspace == directory.keyspaces.end()) {
    return {};
  }
  const auto is_beyond = [](std::uint64_t value, std::uint64_t limit) {
    return limit != 0 && value > limit;
  };
  if (is_beyond(bytes, keyspace->split_bytes) || is_beyond(operations, keyspace->split_ops)) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("together they have {} bytes and {} reads and writes a second: a shard with "
                    "more than {} bytes or {} a second would be split again",
                    bytes, operations, keyspace->split_bytes, keyspace->split_ops));
  }
  return {};
}

void MergeController::mark(placement::ClusterInfo& cluster_info) {
  const base::Instant now = parts_.executor.now();
  std::set<model::ShardId> there;
  for (placement::ShardInfo& shard : cluster_info.shards) {
    there.insert(shard.id);
    // A shard that is new to this controller must first stay small for the whole period.
    const auto [until, is_new] = recently_busy_.try_emplace(shard.id, now + parts_.merge_after);
    const auto keyspace =
        std::ranges::find(cluster_info.keyspaces, shard.keyspace, &model::KeyspaceRecord::id);
    if (keyspace != cluster_info.keyspaces.end() && !placement::is_small(shard, *keyspace)) {
      until->second = now + parts_.merge_after;
    }
    shard.recently_busy = now < until->second;
    shard.changing = shard.changing || is_merging(shard.id);
  }
  const auto is_gone = [&there](const auto& each) { return !there.contains(each.first); };
  std::erase_if(recently_busy_, is_gone);
  std::erase_if(backoffs_, is_gone);
}

bool MergeController::is_merging(model::ShardId shard) const {
  return std::ranges::any_of(
      merging_, [shard](const auto& each) { return each.first == shard || each.second == shard; });
}

void MergeController::merge(model::ShardId left, model::ShardId right) {
  OSTRAKA_ASSERT(left != right && left != model::kMetaShard && right != model::kMetaShard,
                 "two different shards of a keyspace are merged");
  const auto heard = parts_.reports.heard().find(left);
  const auto backoff = backoffs_.find(right);
  if (heard == parts_.reports.heard().end() || merging_.contains(right) ||
      (backoff != backoffs_.end() && parts_.executor.now() < backoff->second.until)) {
    return;
  }
  parts_.log.write(LogLevel::info, fmt::format("shard {}: will be merged into shard {}",
                                               right.value(), left.value()));
  merging_[right] = left;
  tasks_.spawn(freeze_and_absorb(left, right, heard->second.report.epoch),
               [this, left, right](const base::Status& status) { end(left, right, status); });
}

port::Task<base::Status> MergeController::freeze_and_absorb(model::ShardId left,
                                                            model::ShardId right,
                                                            model::Epoch left_epoch) {
  ShardStep freeze{.kind = ShardStepKind::merge, .shard = right, .nodes = {}};
  freeze.merge = {.step = codec::MergeStep::freeze, .other = left, .epoch = left_epoch};
  // The right shard's leader builds the absorb step for the left shard.
  OSTRAKA_CO_ASSIGN(const std::string reply, co_await ask_leader(right, freeze));
  OSTRAKA_CO_ASSIGN(const ShardStep absorb, decode_shard_step(reply));
  OSTRAKA_CO_TRY(co_await ask_leader(left, absorb));
  co_return {};
}

port::Task<base::Result<std::string>> MergeController::ask_leader(model::ShardId shard,
                                                                  ShardStep step) {
  co_return co_await port::completion<base::Result<std::string>>(
      [&](const auto& done) { admin_->request_step(parts_.reports.leader_of(shard), step, done); });
}

void MergeController::end(model::ShardId left, model::ShardId right, const base::Status& status) {
  merging_.erase(right);
  if (status.has_value()) {
    parts_.log.write(LogLevel::info, fmt::format("shard {}: has absorbed the keys of shard {}",
                                                 left.value(), right.value()));
    return;
  }
  Backoff& backoff = backoffs_[right];
  backoff.pause = std::clamp(backoff.pause * 2, kBackoffMin, kBackoffMax);
  backoff.until = parts_.executor.now() + backoff.pause;
  // An operator's order remains, so the next plan includes the merge again.
  parts_.log.write(LogLevel::info,
                   fmt::format("shard {}: not merged into shard {}: {}", right.value(),
                               left.value(), status.error().to_string()));
}

std::string MergeController::activity_of(model::ShardId shard) const {
  if (merging_.contains(shard)) {
    return fmt::format("merged into {}", merging_.at(shard).value());
  }
  for (const auto& [right, left] : merging_) {
    if (shard == left) {
      return fmt::format("takes {}", right.value());
    }
  }
  return {};
}

void MergeController::clear(const std::vector<model::ShardRecord>& shards,
                            DirectoryChange& change) {
  const base::Instant now = parts_.executor.now();
  std::set<model::ShardId> there;
  const model::ShardRecord* left = nullptr;
  for (const model::ShardRecord& shard : shards) {
    if (!shard.merged) {
      left = shard.expected ? left : &shard;
      continue;
    }
    there.insert(shard.id);
    base::Instant& since = merged_.try_emplace(shard.id, now).first->second;
    // A left replica that was down absorbs the keys from the right replica on its node when it
    // returns, and needs the right shard's group to catch that replica up.
    const auto heard =
        left == nullptr ? parts_.reports.heard().end() : parts_.reports.heard().find(left->id);
    const bool all_are_there =
        heard != parts_.reports.heard().end() &&
        std::ranges::all_of(heard->second.report.replicas, [](const ReportedReplica& copy) {
          return copy.is_current && copy.answers;
        });
    since = all_are_there ? since : now;
    if (now - since >= kAnswersFor) {
      change.remove(shard.id);
    }
  }
  std::erase_if(merged_, [&there](const auto& each) { return !there.contains(each.first); });
}

}  // namespace ostraka::cluster
