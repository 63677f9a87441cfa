#include "node/fork/fork_isolation.h"

#include "cluster/directory/directory_access.h"
#include "cluster/standby/roles/forked_role.h"
#include "codec/command/result_value.h"
#include "routing/router/shard_client.h"

#include <optional>
#include <string>

namespace ostraka::node {
namespace {

constexpr const char* kForkKey = "fork";
constexpr base::Duration kRemoveLinksLimit = base::Duration::seconds(5);

class IsolatedNetwork final : public port::Network {
 public:
  IsolatedNetwork(port::Executor& executor, port::Network& inner, const ForkIsolation& isolation)
      : executor_(executor), inner_(inner), isolation_(isolation) {}

  base::Result<std::unique_ptr<port::Listener>> listen(const std::string& address,
                                                       OnAccept on_accept) override {
    return inner_.listen(address, std::move(on_accept));
  }

  void connect(const std::string& address, base::Instant deadline, OnConnect on_connect) override {
    if (!isolation_.is_isolated()) {
      inner_.connect(address, deadline, std::move(on_connect));
      return;
    }
    executor_.post([then = std::move(on_connect)]() mutable {
      then(base::fail(base::ErrorCode::connection_refused,
                      "a fork does not use its original's links"));
    });
  }

 private:
  port::Executor& executor_;
  port::Network& inner_;
  const ForkIsolation& isolation_;
};

// The ID of the fork that has last removed the links; none if it cannot be read now.
std::optional<std::string> separated_fork(replica::Replica& meta_shard) {
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::get, .keyspace = model::kStandbyKeyspace, .key = kForkKey});
  std::string results;
  codec::ResultValue value;
  if (!meta_shard.state_machine().read(command.take(), results).has_value() ||
      !codec::ResultReader(results).take(value) ||
      (value.kind != codec::ValueKind::bytes && value.kind != codec::ValueKind::nil)) {
    return std::nullopt;
  }
  return std::string(value.bytes);
}

base::Result<cluster::DirectoryChange> without_links(model::Directory directory) {
  cluster::DirectoryChange change;
  OSTRAKA_ASSIGN(const model::StandbyRecord role, standby::forked_role(directory));
  if (role != directory.standby) {
    change.put(role);
  }
  if (!directory.settings.sites.empty()) {
    directory.settings.sites.clear();
    change.put(directory.settings);
  }
  for (model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (keyspace.sites.is_multi_leader()) {
      keyspace.sites.names = {keyspace.sites.local.name};
      change.put(keyspace);
    }
  }
  return change;
}

}  // namespace

port::Network* ForkIsolation::guard(port::Network* network) {
  if (network == nullptr || !is_isolated_) {
    return network;
  }
  networks_.push_back(
      std::make_unique<IsolatedNetwork>(node_.environment.executor, *network, *this));
  return networks_.back().get();
}

void ForkIsolation::tick() {
  replica::Replica* const meta_shard = node_.replica();
  if (!is_isolated_ || meta_shard == nullptr) {
    return;
  }
  const std::optional<std::string> separated = separated_fork(*meta_shard);
  if (separated == std::to_string(fork_.id)) {
    node_.parts.agent->refresh_routes();  // the map follows the replica with a delay
    is_isolated_ = false;
    node_.log(LogLevel::info, "this cluster is the fork '" + fork_.name + "'");
  } else if (separated.has_value() && meta_shard->leads() && !is_writing_) {
    remove_links(*meta_shard);
  }
}

// The guard on the directory's version also rejects the command if another leader was first.
void ForkIsolation::remove_links(replica::Replica& meta_shard) {
  const model::ClusterVersion version = meta_shard.cluster_version();
  if (version < model::kClusterVersionLineage) {
    node_.log(LogLevel::warning,
              "this fork cannot end or start replication with other clusters before cluster "
              "version 6: start every member, and see --raise-version-after");
    return;
  }
  const std::optional<cluster::ReadDirectory> now = cluster::local_directory(meta_shard);
  if (!now.has_value()) {
    return;
  }
  const base::Result<cluster::DirectoryChange> change = without_links(now->directory);
  if (!change.has_value()) {
    node_.log(LogLevel::error, "this fork stays isolated: " + change.error().to_string());
    return;
  }
  const std::string directory_command = cluster::change_command(*now, *change, version);
  const std::string id = std::to_string(fork_.id);
  codec::CommandBuilder command;
  codec::CommandReader reader(directory_command);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    command.add(operation);
  }
  command.add({.code = codec::OpCode::set,
               .keyspace = model::kStandbyKeyspace,
               .key = kForkKey,
               .value = id});
  is_writing_ = true;
  const router::ShardClient shards(*node_.parts.router());
  node_.tasks.spawn(shards.call(std::move(command), node_.now() + kRemoveLinksLimit),
                    [this](const base::Result<std::string>& /*results*/) { is_writing_ = false; });
}

}  // namespace ostraka::node
