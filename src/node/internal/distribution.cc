#include "node/internal/distribution.h"

#include "admin/views/node_view.h"
#include "cluster/directory/reported_bounds.h"
#include "cluster/json_text.h"
#include "cluster/membership/removal_guard.h"
#include "cluster/rpc/admin_service.h"
#include "txn/transaction_layer.h"

#include <algorithm>
#include <utility>

namespace ostraka::node {
namespace {

constexpr base::Duration kLook = base::Duration::milliseconds(50);
// While a database moves: its clients wait for what the directory says next.
constexpr base::Duration kMovesLook = base::Duration::milliseconds(4);
constexpr model::ClusterVersion kNeeded{2};
// A new cluster has it by then.
constexpr base::Duration kEarlyLimit = base::Duration::seconds(3);
constexpr base::Duration kAnnounceAgain = base::Duration::seconds(5);
constexpr base::Duration kReadAgain = base::Duration::milliseconds(500);

bool is_any_moving(const model::Directory& directory) {
  return std::ranges::any_of(directory.keyspaces,
                             [](const auto& keyspace) { return !keyspace.progress.empty(); });
}

}  // namespace

Distribution::Distribution(const Parts& parts)
    : parts_(parts),
      log_(parts.executor, parts.log),
      reports_({.executor = parts.executor,
                .store = parts.store,
                .engine = parts.engine,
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
      copies_({.executor = parts.executor,
               .store = parts.store,
               .report_of = [this](model::ShardId shard) { return reports_.lately(shard); },
               .log = log_,
               .self = parts.self,
               .state = parts.state}),
      adoption_({parts.store, directory_, log_, parts.self}),
      appointments_({parts.executor, parts.store, directory_, log_, parts.self.node}),
      parted_({parts.executor, parts.store, parts.wal, parts.files, directory_, log_,
               parts.self.node, reports_},
              [this] { followed_ = 0; }),
      versions_(parts.store),
      histories_({parts.executor, parts.store, router_, directory_}),
      orders_(parts.executor, parts.store),
      copy_answers_(parts.store, parts.self.node),
      recovery_({.executor = parts.executor,
                 .store = parts.store,
                 .reports = reports_,
                 .directory = directory_,
                 .copies = copy_answers_,
                 .self = parts.self.node,
                 .dead_after = parts.dead_after}),
      merger_({.executor = parts.executor,
               .reports = reports_,
               .log = log_,
               .merge_after = parts.merge_after}),
      controller_({.executor = parts.executor,
                   .store = parts.store,
                   .transport = parts.transport,
                   .reports = reports_,
                   .nodes = nodes_,
                   .directory = directory_,
                   .merger = merger_,
                   .orders = orders_,
                   .recovery = recovery_,
                   .log = log_,
                   .self = parts.self.node,
                   .dead_after = parts.dead_after}),
      voters_({parts.executor, parts.store, router_, log_, parts.self.node, parts.dead_after,
               [this](model::NodeId node) { return controller_.silence_of(node); }}),
      frozen_(
          {.executor = parts.executor,
           .store = parts.store,
           .reports = reports_,
           .directory = [this]() -> const model::Directory& { return router_.map().directory(); }}),
      rings_({parts.executor, parts.store, leaderless_, directory_, controller_, log_}),
      requests_({.executor = parts.executor,
                 .store = parts.store,
                 .reports = reports_,
                 .nodes = nodes_,
                 .directory = directory_,
                 .merger = merger_,
                 .orders = orders_,
                 .controller = controller_,
                 .recovery = recovery_,
                 .rings = rings_}),
      history_requests_({parts.executor, parts.store, router_, directory_, requests_}),
      mover_({.executor = parts.executor, .router = router_, .directory = directory_, .log = log_}),
      cut_counts_(parts.executor, router_),
      moves_timer_(parts.executor.make_timer([this] { look_at_moves(); })),
      timer_(parts.executor.make_timer([this] { look(); })) {
  router_.set_leaderless(leaderless_);
}

Distribution::~Distribution() { alive_.reset(); }

void Distribution::begin(cluster::Admin& admin) {
  admin.set_keyspaces(
      [this](const std::string& what, const std::string& body, cluster::Admin::OnReply on_reply) {
        const replica::Replica* home = parts_.store.find(model::kHomeShard);
        if (home->cluster_version() >= kNeeded) {
          history_requests_.handle(what, body, std::move(on_reply));
        } else {
          early_.push_back({what, body, std::move(on_reply), parts_.executor.now() + kEarlyLimit});
        }
      });
  admin.set_copies([this](const std::string& body, cluster::Admin::OnReply on_reply) {
    copy_answers_.answer(body, std::move(on_reply));
  });
  admin.set_need([this](const model::Member& member, const std::set<model::NodeId>& silent) {
    const model::Directory& directory = router_.map().directory();
    const std::string need =
        cluster::removal_objection(member, directory, controller_.picture_of(directory), silent,
                                   controller_.silence_of(member.id));
    return need.empty() && !silent.contains(member.id) ? rings_.need_of(member, directory) : need;
  });
  recovery_.begin(admin);
  admin_ = &admin;
  merger_.begin(admin);
  controller_.begin(admin);
  frozen_.begin(admin);
  admin.set_voter_policy(voters_);
  voters_.begin();
  if (const std::shared_ptr<const cluster::ReadDirectory> stored = local_.read();
      stored != nullptr) {
    checkpoints_.begin(*stored);
  }
  look();
}

placement::Overview Distribution::overview() const {
  placement::Picture picture = controller_.picture_of(router_.map().directory());
  for (placement::NodePicture& node : picture.nodes) {
    node.alive = reports_.is_connected(node.id);  // only a controller counts how long one is silent
  }
  return placement::overview(picture);
}

// Who leads a shard that was only expected tells everybody that the split is done: nobody waits for
// the directory to say so.
void Distribution::on_leader(model::ShardId shard) {
  const model::ShardRecord* record = router_.map().shard(shard);
  const bool has_moved =
      record != nullptr && reports_.heard().at(shard).report.epoch > record->bounds.epoch;
  if (expected_.contains(shard) || has_moved) {
    route();
  }
  router_.on_leader_heard(shard);
  controller_.on_leader_heard(shard);
}

void Distribution::on_report(model::NodeId from, base::ByteView body) {
  if (cluster::is_node_report(body)) {
    nodes_.on_frame(from, body);
  } else {
    reports_.on_frame(from, body);
  }
}

void Distribution::on_role(model::ShardId shard) {
  reports_.on_change(shard);
  versions_.on_role(shard);
  histories_.on_role(shard);
}

void Distribution::on_split(model::ShardId shard, model::ShardId child) {
  copies_.on_split(shard, child);
  reports_.on_change(shard);
  reports_.on_change(child);
}

void Distribution::hand_over() {
  for (const model::ShardId shard : parts_.store.shards()) {
    replica::Replica& replica = *parts_.store.find(shard);
    if (shard == model::kHomeShard || !replica.leads()) {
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

void Distribution::stop() {
  timer_->disarm();
  moves_timer_->disarm();
  mover_.stop();
  leaderless_.stop();
  is_stopped_ = true;
  for (Early& early : std::exchange(early_, {})) {
    early.on_reply(base::fail(base::ErrorCode::shutting_down));
  }
  controller_.stop();
  voters_.stop();
  checkpoints_.stop();
  recovery_.stop();
  frozen_.stop();
  merger_.stop();
  requests_.stop();
  copies_.stop();
  appointments_.stop();
  parted_.stop();
  reports_.stop();
}

void Distribution::look() {
  timer_->arm(parts_.executor.now() + kLook);
  copies_.listen(parts_.executor.now());
  replica::Replica* home = parts_.store.find(model::kHomeShard);
  if (home == nullptr) {
    return;
  }
  versions_.tick();
  const std::uint64_t version = cluster::local_directory_version(*home);
  if (version != routed_) {
    route();
  }
  histories_.tick();
  if (!copies_.is_deaf()) {  // else each would think that its primary is gone
    appointments_.tell_copies();
    parted_.look_at(appointments_.shards());
  }
  if (home->leads()) {
    rings_.look(router_.map().directory());
  }
  // A node that is new, was down or is cut off may not have heard of a keyspace. If it called the
  // database unknown, the writes behind a pipelined SELECT would go to the previous database.
  is_followed_recent_ = is_followed_recent_ && !home->leader().is_none();
  router_.trust_map(router_.ready() && is_followed_recent_ && routed_ >= followed_);
  const bool may_begin = home->cluster_version() >= kNeeded;
  answer_early(may_begin);
  if (may_begin) {
    announce_self(router_.map().directory());
  }
  if (may_begin && version != 0) {
    nodes_.tick(copies_.stateless());
  }
  const bool is_due = version != followed_ || copies_.waits() ||
                      (!is_followed_recent_ && !home->leader().is_none()) ||
                      (followed_ == 0 && !parts_.store.stored_pieces().empty());
  if (is_due && !reading_ && parts_.executor.now() >= read_again_at_) {
    follow();
  }
}

void Distribution::look_at_moves() {
  if (is_stopped_) {
    return;
  }
  replica::Replica* home = parts_.store.find(model::kHomeShard);
  if (home != nullptr && cluster::local_directory_version(*home) != routed_) {
    route();
  }
  mover_.look(home != nullptr && home->leads());
  if (is_any_moving(router_.map().directory())) {
    moves_timer_->arm(parts_.executor.now() + kMovesLook);
  }
}

void Distribution::answer_early(bool may_begin) {
  for (std::size_t i = 0; i < early_.size();) {
    if (!may_begin && parts_.executor.now() < early_[i].deadline) {
      ++i;
      continue;
    }
    Early early = std::move(early_[i]);
    early_.erase(early_.begin() + static_cast<std::ptrdiff_t>(i));
    if (may_begin) {
      history_requests_.handle(early.what, early.body, std::move(early.on_reply));
    } else {
      early.on_reply(base::fail(base::ErrorCode::unsupported,
                                "keyspaces need cluster version 2: every node must run a program "
                                "that knows it, see --raise-version-after"));
    }
  }
}

// What the operator said at the start goes into the directory, once it can be written.
void Distribution::announce_self(const model::Directory& directory) {
  const base::Instant now = parts_.executor.now();
  const auto at = std::ranges::find(directory.nodes, parts_.self.node, &model::NodeRecord::id);
  const model::NodeRecord known = at == directory.nodes.end() ? model::NodeRecord{} : *at;
  if (known.labels == parts_.labels && routed_ == followed_) {
    parts_.labels.clear();  // or what an operator says later would be undone
  }
  const bool labels = !parts_.labels.empty() && known.labels != parts_.labels;
  const bool addresses = known.cluster_addresses != cluster_addresses_;
  if ((!labels && !addresses) || now < announce_again_at_) {
    return;
  }
  announce_again_at_ = now + kAnnounceAgain;
  nlohmann::ordered_json change{{"name", parts_.name}, {"redis_cluster", cluster_addresses_}};
  if (labels) {
    change["labels"] = parts_.labels;
  }
  admin_->execute(
      {.op = cluster::AdminOp::keyspaces,
       .name = cluster::to_text(change),
       .address = "node/change"},
      [this, labels, alive = std::weak_ptr<bool>(alive_)](const base::Result<std::string>& done) {
        if (labels && done.has_value() && !alive.expired()) {
          parts_.labels.clear();
        }
      });
}

void Distribution::route() {
  const std::shared_ptr<const cluster::ReadDirectory> read = local_.read();
  if (read == nullptr) {
    return;
  }
  routed_ = read->version;
  checkpoints_.on_directory(*read);
  histories_.on_directory(read->directory);
  appointments_.on_directory(read->directory);
  rings_.on_directory(read->directory);
  reports_.begin();
  reports_.keep_only(read->directory);
  expected_.clear();
  model::Directory directory = read->directory;
  std::vector<model::ShardRecord>& shards = directory.shards;
  cluster::take_bounds(shards, reports_.heard());
  for (model::ShardRecord& shard : shards) {
    model::ShardRecord* parent = shard.expected ? cluster::parent_of(shard, shards) : nullptr;
    if (parent == nullptr) {
      continue;
    }
    if (reports_.leader_of(shard.id).is_none()) {
      expected_.insert(shard.id);
    } else {
      cluster::take_apart(*parent, shard);
    }
  }
  router_.set_map(std::make_shared<const router::ShardMap>(std::move(directory)));
  if (is_any_moving(read->directory)) {
    moves_timer_->arm(parts_.executor.now() + kMovesLook);
    cut_counts_.refresh();
  }
  if (on_routed) {
    on_routed();
  }
}

void Distribution::follow() {
  reading_ = true;
  read_again_at_ = parts_.executor.now() + kReadAgain;
  directory_.read([this,
                   alive = std::weak_ptr<bool>(alive_)](base::Result<cluster::ReadDirectory> read) {
    if (alive.expired()) {
      return;
    }
    reading_ = false;
    if (read.has_value()) {
      is_followed_recent_ = true;
      are_leaderless_keys_replicated_ =
          std::ranges::none_of(read->directory.keyspaces, [](const model::KeyspaceRecord& each) {
            return each.replication.kind == model::ReplicationKind::leaderless && each.replicas < 2;
          });
      const bool is_new = std::exchange(followed_, read->version) != read->version;
      adoption_.follow(*read);
      appointments_.on_directory(read->directory);
      copies_.follow(std::move(read->directory));
      appointments_.tell_copies();
      // This restarts the round of reports. Done twice a second while a replica is kept, it would
      // never let a round over many shards reach its end.
      if (is_new) {
        reports_.on_change();
      }
    }
  });
}

}  // namespace ostraka::node
