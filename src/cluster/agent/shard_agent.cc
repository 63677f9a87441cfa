#include "cluster/agent/shard_agent.h"

#include "cluster/agent/shard_settings.h"
#include "cluster/directory/settings_definition.h"
#include "cluster/json_text.h"
#include "cluster/membership/fork_file.h"
#include "cluster/rpc/admin_service.h"
#include "cluster/shared_storage/shared_storage_service.h"
#include "routing/txn/transaction_layer.h"

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kLook = base::Duration::milliseconds(50);
constexpr base::Duration kAnnounceAgain = base::Duration::seconds(5);
// Shorter, because the first announcement creates the default etcd keyspace, for which clients
// wait.
constexpr base::Duration kAnnounceEtcdAgain = base::Duration::milliseconds(500);
constexpr base::Duration kReadAgain = base::Duration::milliseconds(500);

std::optional<std::uint64_t> fork_id_in(port::FileSystem& files) {
  const base::Result<Fork> fork = read_fork(files);
  return fork.has_value() ? std::optional(fork->id) : std::nullopt;
}

}  // namespace

ShardAgent::ShardAgent(const Parts& parts, Listener& listener)
    : parts_(parts),
      listener_(listener),
      log_(parts.executor, parts.log),
      reports_({.executor = parts.executor,
                .store = parts.store,
                .transport = parts.transport,
                .samples = samples_,
                .self = parts.self.node},
               [this](model::ShardId shard) { on_leader(shard); }),
      nodes_({.executor = parts.executor,
              .store = parts.store,
              .transport = parts.transport,
              .process = parts.process,
              .shards = reports_,
              .self = parts.self.node}),
      shards_(parts.store, reports_, samples_),
      leaderless_host_(parts.store),
      leaderless_({parts.executor, parts.engine, parts.journal, parts.transport, leaderless_host_,
                   parts.self.node, parts.seed, parts.cluster},
                  parts.leaderless),
      router_(parts.executor, shards_, parts.transport, parts.router, &txn::make_transaction_layer),
      local_(parts.store),
      directory_(parts.executor, router_, parts.store, local_),
      checkpoints_(parts.executor, parts.store),
      replicas_(
          {.executor = parts.executor,
           .store = parts.store,
           .report_of = [this](model::ShardId shard) { return reports_.recent_report(shard); },
           .log = log_,
           .self = parts.self,
           .state = parts.state,
           .is_witness = [this] { return model::is_witness(parts_.labels); },
           .loader = [this]() -> CheckpointLoader& { return shared_storage_->loader(); }}),
      adoption_({parts.executor, parts.store, directory_, log_, parts.self}),
      primary_configs_({parts.executor, parts.store, directory_, log_, parts.self.node}),
      diverged_({parts.executor, parts.store, parts.wal, parts.files, directory_, log_,
                 parts.self.node, reports_},
                [this] { followed_ = 0; }),
      versions_({parts.executor, parts.store, router_, directory_},
                cluster_version_setting(parts.store)),
      retention_({parts.executor, parts.store, router_, directory_},
                 retention_setting(parts.store)),
      fences_({parts.executor, parts.store, router_, directory_}, open_fence_setting(parts.store)),
      recovery_responder_(parts.executor, parts.store, parts.wal, parts.self.node),
      frozen_(
          {.executor = parts.executor,
           .store = parts.store,
           .reports = reports_,
           .directory = [this]() -> const model::Directory& { return router_.map().directory(); }}),
      shared_storage_(std::make_unique<SharedStorageService>(
          SharedStorageParts{.executor = parts.executor,
                             .store = parts.store,
                             .engine = parts.engine,
                             .router = router_,
                             .directory = directory_,
                             .tables = parts.tables,
                             .log = log_,
                             .prng = base::Prng(~parts.seed),
                             .is_encrypted = parts.files.ciphers() != nullptr,
                             .fork = fork_id_in(parts.files)})),
      timer_(parts.executor.make_timer([this] { tick(); })) {
  router_.set_leaderless(leaderless_);
}

ShardAgent::~ShardAgent() = default;

void ShardAgent::attach(AdminService& admin) {
  admin.set_replica_query_handler([this](const std::string& body, AdminService::OnReply on_reply) {
    recovery_responder_.answer(body, std::move(on_reply));
  });
  admin_ = &admin;
  frozen_.begin(admin);
  recovery_responder_.attach(admin);
  shared_storage_->attach(admin);
}

void ShardAgent::start() {
  if (const std::shared_ptr<const ReadDirectory> stored = local_.read(); stored != nullptr) {
    checkpoints_.begin(*stored);
  }
  tick();
}

// A leader report for an expected shard proves that the split is complete, so routing does not wait
// for the directory to confirm it.
void ShardAgent::on_leader(model::ShardId shard) {
  const model::ShardRecord* record = router_.map().shard(shard);
  const bool has_moved =
      record != nullptr && reports_.heard().at(shard).report.epoch > record->bounds.epoch;
  if (map_builder_.expected(shard) != nullptr || has_moved) {
    route(routed_bounds(shard));
  }
  router_.on_leader_heard(shard);
  listener_.on_leader_heard(shard);
}

void ShardAgent::on_report(model::NodeId from, base::ByteView body) {
  if (is_node_report(body)) {
    nodes_.on_frame(from, body);
  } else {
    reports_.on_frame(from, body);
  }
}

void ShardAgent::on_role(model::ShardId shard) {
  reports_.on_change(shard);
  versions_.on_role(shard);
  retention_.on_role(shard);
  fences_.on_role(shard);
}

void ShardAgent::on_split(model::ShardId shard, model::ShardId child) {
  replicas_.on_split(shard, child);
  reports_.on_change(shard);
  reports_.on_change(child);
}

void ShardAgent::hand_over() {
  for (const model::ShardId shard : parts_.store.shards()) {
    replica::Replica& replica = *parts_.store.find(shard);
    if (shard == model::kMetaShard || !replica.leads()) {
      continue;
    }
    const protocol::PeerStatus* heir = nullptr;
    const protocol::ProtocolStatus status = replica.protocol().status();
    for (const protocol::PeerStatus& peer : status.peers) {
      const bool can = !peer.learner && !peer.unfit && peer.recently_active;
      if (can && peer.id != parts_.self.node && (heir == nullptr || peer.match > heir->match)) {
        heir = &peer;
      }
    }
    if (heir != nullptr) {
      replica.transfer_leadership(heir->id, [](const base::Status&) {});
    }
  }
}

void ShardAgent::stop() {
  timer_->disarm();
  timeouts_.stop();
  checkpoints_.stop();
  frozen_.stop();
  recovery_responder_.stop();
  shared_storage_->stop();
  replicas_.stop();
  primary_configs_.stop();
  diverged_.stop();
  reports_.stop();
}

void ShardAgent::refresh_routes() {
  replica::Replica* meta_shard = parts_.store.find(model::kMetaShard);
  if (meta_shard != nullptr && local_directory_version(*meta_shard) != routed_) {
    route();
  }
}

void ShardAgent::tick() {
  timer_->arm(parts_.executor.now() + kLook);
  replicas_.listen(parts_.executor.now());
  replica::Replica* meta_shard = parts_.store.find(model::kMetaShard);
  if (meta_shard == nullptr) {
    return;
  }
  versions_.tick();
  const std::uint64_t version = local_directory_version(*meta_shard);
  if (version != routed_) {
    route();
  }
  retention_.tick();
  fences_.tick();
  shared_storage_->tick();
  // Otherwise each replica would conclude that its primary has failed.
  if (!replicas_.is_ignoring_messages()) {
    primary_configs_.notify_replicas();
    diverged_.check_shards(primary_configs_.shards());
  }
  if (meta_shard->leads()) {
    listener_.on_leader_tick(router_.map().directory());
  }
  // A new, restarted or partitioned node may not know of a keyspace yet. If it reported the
  // database as unknown, the writes after a pipelined SELECT would go to the previous database.
  is_followed_recent_ = is_followed_recent_ && !meta_shard->leader().is_none();
  router_.trust_map(router_.ready() && is_followed_recent_ && routed_ >= followed_);
  const bool may_begin = meta_shard->cluster_version() >= kKeyspacesVersion;
  listener_.on_version_checked(may_begin);
  if (may_begin) {
    announce_self(router_.map().directory(), meta_shard->cluster_version());
  }
  // Without keyspaces only the voter controller needs reports, for the links between the nodes.
  if ((may_begin && version != 0) || meta_shard->cluster_version() >= model::kClusterVersionZones) {
    nodes_.tick(replicas_.stateless());
  }
  const bool is_due = version != followed_ || replicas_.waits() ||
                      (!is_followed_recent_ && !meta_shard->leader().is_none()) ||
                      (followed_ == 0 && !parts_.store.stored_keyspace_shards().empty());
  if (is_due && !reading_ && parts_.executor.now() >= read_again_at_) {
    tasks_.spawn(follow());
  }
}

// Writes this node's startup settings to the directory as soon as the directory is writable.
void ShardAgent::announce_self(const model::Directory& directory, model::ClusterVersion version) {
  const base::Instant now = parts_.executor.now();
  const auto at = std::ranges::find(directory.nodes, parts_.self.node, &model::NodeRecord::id);
  const model::NodeRecord known = at == directory.nodes.end() ? model::NodeRecord{} : *at;
  if (known.labels == parts_.labels && routed_ == followed_) {
    parts_.labels.clear();  // or they would undo the operator's later changes
  }
  const bool labels = !parts_.labels.empty() && known.labels != parts_.labels;
  const bool addresses = known.cluster_addresses != cluster_addresses_;
  const bool urls = version >= model::kClusterVersionEtcd && known.etcd_urls != etcd_urls_;
  if ((!labels && !addresses && !urls) || now < announce_again_at_) {
    return;
  }
  // On slow links, announcements that did not wait for the reply would arrive faster than the
  // leader commits them, and would crowd out the operator's requests.
  announce_again_at_ = base::Instant::never();
  const base::Duration pause = urls ? kAnnounceEtcdAgain : kAnnounceAgain;
  nlohmann::ordered_json change{{"name", parts_.name}, {"redis_cluster", cluster_addresses_}};
  if (labels) {
    change["labels"] = parts_.labels;
  }
  if (urls) {
    change["etcd"] = etcd_urls_;
  }
  admin_->execute({.op = AdminOp::keyspaces, .name = to_text(change), .address = "node/change"},
                  tasks_.guard([this, labels, pause](const base::Result<std::string>& done) {
                    announce_again_at_ = parts_.executor.now() + pause;
                    if (labels && done.has_value()) {
                      parts_.labels.clear();
                    }
                  }));
}

// `reported`: keys whose shard has changed according to a report.
void ShardAgent::route(const std::optional<model::ShardBounds>& reported) {
  const std::shared_ptr<const ReadDirectory> read = local_.read();
  if (read == nullptr) {
    return;
  }
  const bool was_followed = followed_ != 0 && followed_ == routed_ && !reading_;
  routed_ = read->version;
  const std::optional<ShardChanges> changes = local_.take_changes();
  if (changes.has_value() && route_changes(*read, *changes) &&
      (!reported.has_value() || patch_map(read->directory, *reported))) {
    // Following copies the directory, and would decide nothing new about the local replicas.
    followed_ = was_followed && !concerns_this_node(*changes) ? routed_ : followed_;
  } else {
    checkpoints_.on_directory(*read);
    retention_.on_directory(read->directory);
    fences_.on_directory(read->directory);
    primary_configs_.on_directory(read->directory);
    listener_.on_directory(read->directory);
    reports_.begin();
    reports_.keep_only(read->directory);
    router_.set_map(std::make_shared<router::ShardMap>(map_builder_.build(read->directory)));
  }
  listener_.on_routed();
}

// Returns false if the map must be built anew.
bool ShardAgent::route_changes(const ReadDirectory& read, const ShardChanges& changes) {
  checkpoints_.on_shards(read.version, changes);
  router_.copy_orders(read.directory);
  return std::ranges::all_of(changes, [this, &read](const auto& change) {
    const auto& [id, record] = change;
    reports_.on_record(id, record.has_value());
    if (record.has_value()) {
      primary_configs_.on_shard(*record);
      return patch_map(read.directory, record->bounds);
    }
    const std::optional<model::ShardBounds> old = routed_bounds(id);
    return !old.has_value() || patch_map(read.directory, *old);
  });
}

bool ShardAgent::patch_map(const model::Directory& directory, const model::ShardBounds& changed) {
  std::optional<router::ShardMapPatch> patch =
      map_builder_.patch(router_.map(), directory, changed);
  if (!patch.has_value()) {
    return false;
  }
  router_.patch_map(*std::move(patch));
  return true;
}

std::optional<model::ShardBounds> ShardAgent::routed_bounds(model::ShardId shard) const {
  const model::ShardRecord* const record = router_.map().shard(shard);
  const model::ShardBounds* const bounds =
      record != nullptr ? &record->bounds : map_builder_.expected(shard);
  return bounds == nullptr ? std::nullopt : std::optional(*bounds);
}

bool ShardAgent::concerns_this_node(const ShardChanges& changes) const {
  return std::ranges::any_of(changes, [this](const auto& change) {
    const auto& [id, record] = change;
    // A closed replica on this node may wait for the removal of its record.
    return !record.has_value() || parts_.store.find(id) != nullptr || replicas_.is_stateless(id) ||
           std::ranges::count(record->replica_nodes, parts_.self.node, &model::ReplicaNode::node) >
               0;
  });
}

port::Task<> ShardAgent::follow() {
  reading_ = true;
  read_again_at_ = parts_.executor.now() + kReadAgain;
  base::Result<ReadDirectory> read = co_await directory_.read();
  reading_ = false;
  if (!read.has_value()) {
    co_return;
  }
  is_followed_recent_ = true;
  are_leaderless_keys_replicated_ =
      std::ranges::none_of(read->directory.keyspaces, [](const model::KeyspaceRecord& each) {
        return each.replication.kind == model::ReplicationKind::leaderless && each.replicas < 2;
      });
  const bool is_new = std::exchange(followed_, read->version) != read->version;
  timeouts_.follow(read->directory.settings.timeouts);
  parts_.store.set_lease_reads(shards_with_lease_reads(read->directory));
  adoption_.follow(*read);
  primary_configs_.on_directory(read->directory);
  replicas_.follow(std::move(read->directory));
  primary_configs_.notify_replicas();
  // This restarts the report cycle. Doing so twice a second while a replica is kept would stop
  // a cycle over many shards from ever finishing.
  if (is_new) {
    reports_.on_change();
  }
}

}  // namespace ostraka::cluster
