#include "node/etcd/settings_reconciler.h"

#include "codec/etcd/command.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/protobuf.h"

#include <algorithm>
#include <string>
#include <utility>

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

}  // namespace

EtcdSettingsReconciler::EtcdSettingsReconciler(NodeContext& node)
    : node_(node), calls_(node.environment.executor, *node.parts.router()) {}

bool EtcdSettingsReconciler::needs_correction(const model::KeyspaceRecord& keyspace) const {
  if (keyspace.api != model::KeyspaceApi::etcd || in_flight_.contains(keyspace.id)) {
    return false;
  }
  const model::ShardRecord* const shard = node_.parts.router()->map().find(keyspace.id, {});
  replica::Replica* const replica = shard == nullptr ? nullptr : node_.parts.store->find(shard->id);
  if (replica == nullptr || !replica->leads() ||
      replica->cluster_version() < model::kClusterVersionEtcd) {
    return false;
  }
  return needs_configuration(replica->state_machine(), keyspace).value_or(false);
}

void EtcdSettingsReconciler::check() {
  const router::ShardMap& map = node_.parts.router()->map();
  if (!map.has_etcd_keyspaces() || is_reading_ ||
      std::ranges::none_of(map.directory().keyspaces, [this](const model::KeyspaceRecord& each) {
        return needs_correction(each);
      })) {
    return;
  }
  // The local directory may be stale, and history that was compacted too early cannot be restored.
  is_reading_ = true;
  node_.parts.agent->directory().read(
      [this, alive = std::weak_ptr<bool>(alive_)](const base::Result<cluster::ReadDirectory>& now) {
        if (alive.expired()) {
          return;
        }
        is_reading_ = false;
        if (!now.has_value()) {
          return;
        }
        for (const model::KeyspaceRecord& keyspace : now->directory.keyspaces) {
          if (needs_correction(keyspace)) {
            correct(keyspace);
          }
        }
      });
}

// The next check repeats a correction that has failed, so the result is ignored.
void EtcdSettingsReconciler::correct(const model::KeyspaceRecord& keyspace) {
  in_flight_.insert(keyspace.id);
  const std::string settings =
      etcd::encode(etcd::StoreSettings{.compact_after_ms = keyspace.compact_after_ms});
  calls_.write(
      internal_command(keyspace.id, etcd::CommandKind::configure, settings),
      [this, id = keyspace.id](const base::Result<std::string>&) { in_flight_.erase(id); });
}

}  // namespace ostraka::node
