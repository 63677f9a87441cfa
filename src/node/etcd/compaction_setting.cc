#include "node/etcd/compaction_setting.h"

#include "codec/etcd/command.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/protobuf.h"

#include <map>
#include <string>
#include <vector>

namespace ostraka::node {
namespace {

std::string internal_command(model::KeyspaceId keyspace, etcd::CommandKind kind,
                             base::ByteView request) {
  return etcd::encode_shard_command(
      keyspace, {.kind = kind, .caller = {.is_internal = true}, .request = request});
}

base::Result<bool> needs_configuration(kv::StateMachine& state,
                                       const model::KeyspaceRecord& keyspace) {
  std::string results;
  OSTRAKA_TRY(state.read(internal_command(keyspace.id, etcd::CommandKind::status, {}), results));
  OSTRAKA_ASSIGN(const etcd::Reply reply, etcd::decode_shard_results(results));
  if (reply.error != etcd::Error::none) {
    // A recovered shard refuses reads until its first write, and an empty one gets no ticks.
    return reply.error == etcd::Error::no_leader;
  }
  OSTRAKA_ASSIGN(const etcd::StoreStatus status, etcd::decode<etcd::StoreStatus>(reply.body));
  return status.settings.compact_after_ms != keyspace.compact_after_ms;
}

class CompactionSetting final : public cluster::ShardSetting {
 public:
  explicit CompactionSetting(const router::ClusterRouter& router) : router_(router) {}

  // History that was compacted too early cannot be restored.
  [[nodiscard]] Policy policy() const override {
    return {.needs_current_directory = true, .write_limit = base::Duration::seconds(5)};
  }

  void follow(const model::Directory& directory) override {
    wanted_.clear();
    for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
      if (keyspace.api != model::KeyspaceApi::etcd) {
        continue;
      }
      if (const model::ShardRecord* const shard = router_.map().find(keyspace.id, {})) {
        wanted_[shard->id] = keyspace;
      }
    }
  }

  [[nodiscard]] std::vector<model::ShardId> shards() const override {
    std::vector<model::ShardId> ids;
    ids.reserve(wanted_.size());
    for (const auto& [shard, keyspace] : wanted_) {
      ids.push_back(shard);
    }
    return ids;
  }

  [[nodiscard]] Correction correction_for(model::ShardId shard,
                                          replica::Replica& leader) const override {
    const auto found = wanted_.find(shard);
    if (found == wanted_.end()) {
      return Nothing();
    }
    if (leader.cluster_version() < model::kClusterVersionEtcd) {
      return Later();
    }
    const model::KeyspaceRecord& keyspace = found->second;
    if (!needs_configuration(leader.state_machine(), keyspace).value_or(false)) {
      return Nothing();
    }
    const std::string settings =
        etcd::encode(etcd::StoreSettings{.compact_after_ms = keyspace.compact_after_ms});
    return Write{internal_command(keyspace.id, etcd::CommandKind::configure, settings)};
  }

 private:
  const router::ClusterRouter& router_;
  std::map<model::ShardId, model::KeyspaceRecord> wanted_;
};

}  // namespace

std::unique_ptr<cluster::ShardSetting> etcd_compaction_setting(
    const router::ClusterRouter& router) {
  return std::make_unique<CompactionSetting>(router);
}

}  // namespace ostraka::node
