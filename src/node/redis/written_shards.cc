#include "node/redis/written_shards.h"

#include "codec/cluster/position.h"
#include "codec/command/operation.h"
#include "codec/txn/transaction.h"
#include "codec/types/collection.h"
#include "model/replication_descriptor.h"
#include "port/task/combine.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node {
namespace {

constexpr base::Duration kProgressPoll = base::Duration::milliseconds(2);
constexpr std::uint32_t kNoShardCounted = std::numeric_limits<std::uint32_t>::max();

class WrittenShards final : public gateway::resp::WriteTracker {
 public:
  WrittenShards(NodeContext& node, LogProgressQueries& queries) : node_(node), queries_(queries) {}

  void note(base::ByteView command) override {
    if (map().directory().keyspaces.empty()) {
      wrote_meta_shard_ = true;
      return;
    }
    ++writes_;
    if (std::exchange(has_reported_loss_, false)) {
      std::erase_if(primary_backup_, [](const auto& each) { return each.second.may_be_lost; });
    }
    codec::CommandReader reader(command);
    for (codec::Operation operation; reader.next(operation).value_or(false);) {
      note_operation(operation);
    }
  }

  std::uint32_t known_replicas() override { return fewest_replicas(consensus_shards()); }

  bool has_to_ask(std::int64_t wanted) override {
    return can_ask() && (!primary_backup_.empty() || wanted > known_replicas());
  }

  void await_replicas(std::int64_t wanted, base::Instant deadline,
                      std::move_only_function<void(std::uint32_t)> done) override {
    std::erase_if(primary_backup_,
                  [this](const auto& each) { return map().shard(each.first) == nullptr; });
    waiting_.cancel();
    waiting_.spawn(poll_leaders(std::max<std::int64_t>(wanted, 0), deadline), std::move(done));
  }

  std::string_view quorum_of_last_chain_write() override {
    std::string_view quorum = "all";
    for (const auto& [shard, written] : primary_backup_) {
      const model::ShardRecord* const record = map().shard(shard);
      if (written.write != writes_ || record == nullptr) {
        continue;
      }
      const model::PrimaryConfig& chain = *record->primary_config;
      if (chain.backups.empty()) {
        return "primary";
      }
      quorum = chain.backups.size() + 1 < chain.members.voters.size() ? "backups" : quorum;
    }
    return quorum;
  }

 private:
  // The writes to one shard. With consensus, they are tracked only during a wait.
  struct Written {
    // At most the epoch of the oldest write that no backup is known to have.
    model::Term epoch;
    std::uint64_t write = 0;  // the number of the last write
    // A log that reaches `end` in `end_term` has all these writes. None: the primary was not asked
    // yet.
    std::optional<model::LogIndex> end = {};
    model::Term end_term = {};
    // The weakest mode that the shard may have had during these writes.
    model::BackupMode mode = model::BackupMode::protection;
    std::uint32_t replicas = 0;  // known to have all of them
    bool is_complete = false;    // the primary has no other replicas
    bool may_be_lost = false;    // by a failover in mode `performance`
  };

  using Shards = std::map<model::ShardId, Written>;

  [[nodiscard]] const router::ShardMap& map() const { return node_.parts.router()->map(); }

  [[nodiscard]] bool can_ask() const {
    const replica::Replica* const meta_shard = node_.replica();
    return meta_shard != nullptr &&
           meta_shard->cluster_version() >= model::kClusterVersionPipelineOrder;
  }

  void note_operation(const codec::Operation& operation) {
    if (codec::has_no_key(operation.code) || codec::is_read(operation.code) ||
        codec::is_read_set_check(operation.code)) {
      return;
    }
    if (!codec::is_range_operation(operation.code) && operation.code != codec::OpCode::run_script) {
      codec::visit_keys(operation, [this](model::KeyspaceId keyspace, base::ByteView key) {
        note_key(keyspace, key);
        return true;
      });
      return;
    }
    // A script may write keys that it does not name.
    note_key(operation.keyspace, std::nullopt);
    if (operation.code == codec::OpCode::swap_keyspaces) {
      note_key(operation.keyspace2, std::nullopt);
    } else if (operation.code == codec::OpCode::run_script) {
      for (const codec::QualifiedKey& name : codec::decode_qualified_keys(operation.key2)
                                                 .value_or(std::vector<codec::QualifiedKey>())) {
        note_key(name.keyspace, name.key);
      }
    }
  }

  // Without a key: any key of the keyspace.
  void note_key(model::KeyspaceId id, std::optional<base::ByteView> key) {
    wrote_meta_shard_ = wrote_meta_shard_ || !model::is_partitioned(id);
    const model::KeyspaceRecord* const keyspace = map().keyspace(id);
    if (keyspace == nullptr || !model::descriptor_of(keyspace->replication).has_shards) {
      return;
    }
    if (key.has_value()) {
      position_.clear();
      codec::append_position(position_, keyspace->partition, *key);
      if (const model::ShardRecord* const shard = map().find(id, position_)) {
        note_shard(*shard);
      }
    } else if (model::descriptor_of(keyspace->replication).has_external_configuration) {
      for (const model::ShardRecord& shard : map().shards(id)) {
        note_shard(shard);
      }
    } else {
      unsharded_keyspaces_.insert(id);
    }
  }

  void note_shard(const model::ShardRecord& shard) {
    if (!shard.primary_config) {
      const bool is_new = by_consensus_.try_emplace(shard.id, shard.bounds.keyspace).second;
      if (is_new && by_consensus_.size() > 2 * map().directory().shards.size()) {
        forget_merged_shards();
      }
      return;
    }
    const auto [at, is_new] = primary_backup_.try_emplace(shard.id);
    Written& written = at->second;
    model::Term epoch = written.epoch;
    if (is_new || written.replicas > 0) {
      // A deposed primary may still acknowledge the writes of its own node.
      const replica::Replica* const here = node_.parts.store->find(shard.id);
      const bool is_deposed =
          here != nullptr && here->leads() && shard.primary_config->primary != node_.identity.node;
      epoch = is_deposed ? model::Term() : shard.primary_config->epoch;
    }
    const model::BackupMode mode = weakest_mode(shard, written.replicas > 0 ? Written() : written);
    written = {.epoch = epoch, .write = writes_, .mode = mode};
  }

  // The mode can change after a write. A shard may also have taken on a weaker wanted mode before
  // this node learns of it.
  [[nodiscard]] model::BackupMode weakest_mode(const model::ShardRecord& shard,
                                               const Written& written) const {
    const model::KeyspaceRecord* const keyspace = map().keyspace(shard.bounds.keyspace);
    return std::max({written.mode, shard.primary_config->rules.mode,
                     keyspace != nullptr ? keyspace->replication.mode : written.mode});
  }

  void forget_merged_shards() {
    std::erase_if(by_consensus_, [this](const auto& each) {
      const bool is_gone = map().shard(each.first) == nullptr;
      if (is_gone && map().keyspace(each.second) != nullptr) {
        unsharded_keyspaces_.insert(each.second);
      }
      return is_gone;
    });
  }

  // The written consensus shards, each with its majority minus the leader. A shard that is gone
  // stands for its whole keyspace, and a connection without writes for the meta shard.
  [[nodiscard]] Shards consensus_shards() const {
    Shards shards;
    const auto add = [&](std::span<const model::ShardRecord> records) {
      for (const model::ShardRecord& shard : records) {
        shards[shard.id].replicas = static_cast<std::uint32_t>(voters_of(shard) / 2);
      }
    };
    for (const auto& [shard, keyspace] : by_consensus_) {
      const model::ShardRecord* const known = map().shard(shard);
      add(known == nullptr ? map().shards(keyspace) : std::span(known, 1));
    }
    for (const model::KeyspaceId keyspace : unsharded_keyspaces_) {
      add(map().shards(keyspace));
    }
    const auto is_gone = [this](const auto& each) { return map().shard(each.first) == nullptr; };
    if (wrote_meta_shard_ || (shards.empty() && std::ranges::all_of(primary_backup_, is_gone))) {
      const replica::Replica* const meta_shard = node_.replica();
      shards[model::kMetaShard].replicas = static_cast<std::uint32_t>(
          meta_shard == nullptr ? 0 : meta_shard->protocol().configuration().voters.size() / 2);
    }
    return shards;
  }

  [[nodiscard]] std::size_t voters_of(const model::ShardRecord& shard) const {
    const auto& heard = node_.parts.agent->reports().heard();
    const auto report = heard.find(shard.id);
    return report == heard.end()
               ? std::min(shard.replica_nodes.size(),
                          model::voter_count_of(*map().keyspace(shard.bounds.keyspace)))
               : static_cast<std::size_t>(std::ranges::count_if(report->second.report.replicas,
                                                                &cluster::ReportedReplica::votes));
  }

  [[nodiscard]] std::uint32_t fewest_replicas(const Shards& consensus) const {
    std::uint32_t fewest = kNoShardCounted;
    for (const auto& [shard, written] : consensus) {
      fewest = std::min(fewest, written.replicas);
    }
    for (const auto& [shard, written] : primary_backup_) {
      if (const model::ShardRecord* const record = map().shard(shard)) {
        fewest = std::min(fewest, std::max(written.replicas, guaranteed_by(*record, written)));
      }
    }
    return fewest == kNoShardCounted ? 0 : fewest;
  }

  // The count that holds without asking the primary. If the primary can be asked, the local
  // directory is not trusted, because it may not yet show that a backup was dropped.
  [[nodiscard]] std::uint32_t guaranteed_by(const model::ShardRecord& shard,
                                            const Written& written) const {
    const model::PrimaryConfig& primary_config = *shard.primary_config;
    const model::BackupMode mode = weakest_mode(shard, written);
    if (mode == model::BackupMode::performance) {
      return 0;
    }
    if (!can_ask()) {
      return static_cast<std::uint32_t>(primary_config.backups.size());
    }
    const bool is_chain = primary_config.rules.kind == model::ReplicationKind::chain;
    return mode == model::BackupMode::protection && !is_chain ? 1 : 0;
  }

  [[nodiscard]] static bool is_settled(const Written& written, std::int64_t wanted) {
    return written.may_be_lost || written.is_complete ||
           (written.end.has_value() && written.replicas >= wanted);
  }

  // A request for each shard that may yet reach `wanted`. None of them has started.
  [[nodiscard]] std::vector<port::Task<bool>> next_polls(Shards& consensus, std::int64_t wanted) {
    std::vector<port::Task<bool>> polls;
    for (Shards* const shards : {&primary_backup_, &consensus}) {
      for (auto& [shard, written] : *shards) {
        if (!is_settled(written, wanted)) {
          polls.push_back(poll_leader(shard, &written, /*has_primary=*/shards != &consensus));
        }
      }
    }
    return polls;
  }

  port::Task<std::uint32_t> poll_leaders(std::int64_t wanted, base::Instant deadline) {
    co_await port::delay(base::Duration());  // the client's command is on the stack
    Shards consensus = consensus_shards();
    for (auto& [shard, written] : consensus) {
      written.is_complete = written.replicas >= wanted;
    }
    for (auto polls = next_polls(consensus, wanted); node_.now() < deadline && !polls.empty();) {
      co_await port::until(deadline, port::all(std::move(polls)));
      polls = next_polls(consensus, wanted);
      const base::Duration pause = polls.empty() ? base::Duration() : kProgressPoll;
      co_await port::delay_until(std::min(node_.now() + pause, deadline));
    }
    has_reported_loss_ = std::ranges::any_of(
        primary_backup_, [](const auto& each) { return each.second.may_be_lost; });
    co_return fewest_replicas(consensus);
  }

  // Returns whether the leader answered. The answer counts even if another leader stays silent.
  port::Task<bool> poll_leader(model::ShardId shard, Written* written, bool has_primary) {
    const auto progress = co_await port::completion<std::optional<cluster::LogProgress>>(
        [&](const auto& done) { queries_.ask(shard, done); });
    if (progress.has_value() && has_primary && !continues_writes(shard, *written, *progress)) {
      written->may_be_lost = written->replicas == 0;
      written->is_complete = true;
    } else if (progress.has_value()) {
      take(*progress, *written);
    }
    co_return progress.has_value();
  }

  // The log of a later primary says nothing about writes that only its predecessor had.
  [[nodiscard]] bool continues_writes(model::ShardId shard, const Written& written,
                                      const cluster::LogProgress& progress) const {
    const model::ShardRecord* const record = map().shard(shard);
    return record != nullptr && (weakest_mode(*record, written) != model::BackupMode::performance ||
                                 progress.term == written.epoch);
  }

  static void take(const cluster::LogProgress& progress, Written& written) {
    if (!written.end.has_value() || written.end_term != progress.term) {
      written.end = progress.last;
      written.end_term = progress.term;
    }
    const auto count = static_cast<std::size_t>(std::ranges::count_if(
        progress.followers, [&written](model::LogIndex index) { return index >= *written.end; }));
    written.replicas = std::max(written.replicas, static_cast<std::uint32_t>(count));
    written.is_complete = count == progress.followers.size();
  }

  NodeContext& node_;
  LogProgressQueries& queries_;
  bool wrote_meta_shard_ = false;
  // The next write discards writes that WAIT has reported as not replicated and that never will be.
  // Otherwise a pooled connection would report 0 forever after one failover.
  bool has_reported_loss_ = false;
  std::uint64_t writes_ = 0;
  std::map<model::ShardId, model::KeyspaceId> by_consensus_;
  std::set<model::KeyspaceId> unsharded_keyspaces_;  // with consensus
  Shards primary_backup_;
  std::string position_;
  port::TaskGroup waiting_{node_.environment.executor};
};

}  // namespace

std::unique_ptr<gateway::resp::WriteTracker> track_written_shards(NodeContext& node,
                                                                  LogProgressQueries& queries) {
  return std::make_unique<WrittenShards>(node, queries);
}

}  // namespace ostraka::node
