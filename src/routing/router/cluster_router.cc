#include "routing/router/cluster_router.h"

#include "model/replication_descriptor.h"
#include "routing/router/blocking/sharded_waits.h"
#include "routing/router/forward/frames.h"
#include "routing/router/sharded/async_calls.h"
#include "routing/router/sharded/cluster_session.h"
#include "routing/router/sharded/ordered_session.h"
#include "routing/router/sharded/session_services.h"
#include "routing/router/sharded/shard_routers.h"
#include "routing/router/sharded/sharded_context.h"
#include "routing/router/transaction_layer.h"
#include "storage/kv/unresolved_txns.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

namespace ostraka::router {

class ClusterRouter::Impl {
 public:
  Impl(port::Executor& executor, ShardAccess& shards, peer::Transport& transport_ref,
       const RouterOptions& options, MakeTransactionLayer make_transactions)
      : meta_shard_id(options.shard),
        access(shards),
        transport(transport_ref),
        meta_shard(executor, shards.at(options.shard), transport_ref, options),
        others(executor, shards, transport_ref, options),
        context(executor, others, meta_shard.load(), options),
        waits(context),
        async_calls(context, meta_shard, waits),
        transactions(make_transactions(host())),
        services(host(), *transactions) {}

  [[nodiscard]] TransactionHost host() {
    return {
        .context = context, .meta_shard = meta_shard, .shards = access, .async_calls = async_calls};
  }

  // The shard's router, or null. Most traffic is for the meta shard.
  [[nodiscard]] NodeRouter* find(model::ShardId shard) {
    return shard == meta_shard_id ? &meta_shard : others.find(shard);
  }
  bool on_request(model::NodeId from, model::ShardId shard, base::ByteView body);
  void refuse(model::NodeId from, model::ShardId shard, base::ByteView body);

  const model::ShardId meta_shard_id;
  ShardAccess& access;
  peer::Transport& transport;
  NodeRouter meta_shard;
  ShardRouters others;
  ShardedContext context;
  ShardedWaits waits;
  AsyncCalls async_calls;
  const std::unique_ptr<TransactionLayer> transactions;
  SessionServices services;
  std::set<model::ShardId> led_here;
  KeyspaceServer* leaderless = nullptr;
  bool map_is_trusted = false;
};

// A forwarded request creates a router only for a shard that this node leads, so that a misdirected
// frame allocates nothing.
bool ClusterRouter::Impl::on_request(model::NodeId from, model::ShardId shard,
                                     base::ByteView body) {
  // The exception is a shard whose local replica serves follower reads or may be a chain's tail.
  const bool is_for_replica = !body.empty() &&
                              (body.front() == static_cast<char>(RequestKind::bounded_reads) ||
                               model::descriptor_of(shard).routes_to_followers) &&
                              others.find(shard) == nullptr && others.is_known(shard);
  NodeRouter* router =
      led_here.contains(shard) || is_for_replica ? &others.at(shard) : others.find(shard);
  if (router == nullptr) {
    if (others.is_known(shard)) {
      access.at(shard).seek_leader();  // this node may have led before its restart
    }
    refuse(from, shard, body);
    return true;
  }
  return router->on_frame(from, peer::FrameType::forward_request, shard, body);
}

// Stateless: if the refusal is lost, the sender's deadline ends the call.
void ClusterRouter::Impl::refuse(model::NodeId from, model::ShardId shard, base::ByteView body) {
  if (is_wait_request(body)) {
    std::string reply;
    encode_reply(reply, {.kind = ReplyKind::unknown_shard, .session = {}});
    static_cast<void>(transport.send_frame(from, peer::Channel::bulk,
                                           peer::FrameType::forward_reply, shard, reply));
    return;
  }
  ForwardRequest request;
  if (!decode_request(body, request).has_value()) {
    return;
  }
  const auto not_leader = static_cast<std::uint16_t>(base::ErrorCode::not_leader);
  std::string replies;
  if (request.kind == RequestKind::reads || request.kind == RequestKind::bounded_reads) {
    for (const ForwardedRead& read : request.reads) {
      encode_reply(replies,
                   {.kind = ReplyKind::read_result, .number = read.id, .error = not_leader});
    }
  } else {
    encode_reply(replies, {.kind = ReplyKind::refused,
                           .session = request.header.session,
                           .number = request.header.first_serial.value(),
                           .count = static_cast<std::uint32_t>(request.commands.size()),
                           .error = not_leader});
  }
  static_cast<void>(transport.send_frame(from, peer::Channel::bulk, peer::FrameType::forward_reply,
                                         shard, replies));
}

ClusterRouter::ClusterRouter(port::Executor& executor, ShardAccess& shards,
                             peer::Transport& transport, RouterOptions options,
                             MakeTransactionLayer make_transactions)
    : impl_(std::make_unique<Impl>(executor, shards, transport, options, make_transactions)) {}

ClusterRouter::~ClusterRouter() = default;

void ClusterRouter::set_map(std::shared_ptr<ShardMap> map) {
  impl_->context.set_map(std::move(map));
  impl_->waits.on_map_changed();
}

void ClusterRouter::patch_map(ShardMapPatch patch) {
  impl_->context.patch_map(std::move(patch));
  impl_->waits.on_map_changed();
}

void ClusterRouter::copy_orders(const model::Directory& directory) {
  impl_->context.copy_orders(directory);
}

const ShardMap& ClusterRouter::map() const { return impl_->context.map(); }

void ClusterRouter::trust_map(bool is_trusted) { impl_->map_is_trusted = is_trusted; }

std::shared_ptr<const ShardBoundaries> ClusterRouter::boundaries(model::KeyspaceId keyspace) {
  return impl_->context.boundaries(keyspace);
}

bool ClusterRouter::knows_databases() const { return impl_->map_is_trusted; }

void ClusterRouter::set_script_check(
    std::function<base::Status(model::KeyspaceId, base::ByteView)> check) {
  impl_->context.script_check = std::move(check);
}

void ClusterRouter::set_leaderless(KeyspaceServer& server) { impl_->leaderless = &server; }

NodeRouter& ClusterRouter::meta_shard() { return impl_->meta_shard; }

std::unique_ptr<Session> ClusterRouter::open_session() {
  return std::make_unique<ClusterSession>(impl_->meta_shard, impl_->services, impl_->leaderless);
}

std::unique_ptr<Session> ClusterRouter::open_ordered_session() {
  return std::make_unique<OrderedSession>(open_session(), impl_->services);
}

bool ClusterRouter::has_transactions() { return impl_->services.has_transactions(); }

std::unique_ptr<Transaction> ClusterRouter::begin_transaction() {
  return has_transactions() ? impl_->transactions->begin_transaction() : nullptr;
}

std::unique_ptr<Transaction> ClusterRouter::begin_pessimistic(
    const std::shared_ptr<TxnPriority>& txn_priority) {
  return has_transactions() ? impl_->transactions->begin_pessimistic(txn_priority) : nullptr;
}

std::unique_ptr<Transaction> ClusterRouter::begin_snapshot(std::optional<base::WallTime> at,
                                                           base::Duration time_max) {
  return has_transactions() ? impl_->transactions->begin_snapshot(at, time_max) : nullptr;
}

void ClusterRouter::wait(Waiter& waiter) {
  if (model::is_partitioned(waiter.wait_request.keyspace)) {
    impl_->waits.wait(waiter);
  } else {
    impl_->meta_shard.wait(waiter);
  }
}

void ClusterRouter::leave(Waiter& waiter) {
  if (model::is_partitioned(waiter.wait_request.keyspace)) {
    impl_->waits.leave(waiter);
  } else {
    impl_->meta_shard.leave(waiter);
  }
}

base::WallTime ClusterRouter::log_time_now() { return impl_->meta_shard.log_time_now(); }

bool ClusterRouter::refuse_write() { return impl_->meta_shard.refuse_write(); }

bool ClusterRouter::ready() const { return impl_->meta_shard.ready(); }

std::optional<Database> ClusterRouter::database(std::uint32_t number) const {
  using model::MigrationPhase;
  const model::KeyspaceRecord* record = map().database(number);
  const MigrationPhase phase = record == nullptr ? MigrationPhase::filling : record->phase;
  std::optional<Database> found =
      phase == MigrationPhase::filling || phase == MigrationPhase::taking_over
          ? Router::database(number)
          : Database{.keyspace = record->id,
                     .partition = record->partition,
                     .is_etcd = record->api == model::KeyspaceApi::etcd};
  if (record != nullptr && !model::descriptor_of(record->replication).has_shards) {
    return Database{
        .keyspace = record->id, .partition = model::Partition::ring, .origin = record->id};
  }
  if (found.has_value()) {
    found->is_migration_pending =
        phase == MigrationPhase::taking_over || phase == MigrationPhase::handing_back;
    found->origin = number < kDefaultDatabases ? model::KeyspaceId() : origin_of(*record);
    found->is_repartitioned = record != nullptr && record->succession.is_repartitioned;
  }
  return found;
}

std::vector<std::uint32_t> ClusterRouter::created_databases() const {
  std::vector<std::uint32_t> numbers;
  for (const model::KeyspaceRecord& record : map().directory().keyspaces) {
    if (record.database >= kDefaultDatabases && !is_hidden(record)) {
      numbers.push_back(record.database);
    }
  }
  std::ranges::sort(numbers);
  return numbers;
}

void ClusterRouter::on_result(model::ShardId shard, model::SessionId session, model::Serial serial,
                              const base::Result<base::ByteView>& results) {
  if (NodeRouter* router = impl_->find(shard)) {
    router->on_result(shard, session, serial, results);
  }
}

void ClusterRouter::on_refused(model::ShardId shard, model::SessionId session,
                               model::Serial first_serial, std::uint32_t count,
                               base::ErrorCode code) {
  if (NodeRouter* router = impl_->find(shard)) {
    router->on_refused(shard, session, first_serial, count, code);
  }
}

void ClusterRouter::on_leadership(model::ShardId shard, bool leads_here, model::NodeId leader) {
  if (leads_here) {
    impl_->led_here.insert(shard);
    impl_->transactions->on_leading(shard);
  } else {
    impl_->led_here.erase(shard);
  }
  if (NodeRouter* router = impl_->find(shard)) {
    router->on_leadership(shard, leads_here, leader);
  }
}

void ClusterRouter::on_awaited(model::ShardId shard, const std::vector<std::uint64_t>& keys) {
  if (keys.size() == 1 && keys.front() == kv::kAwaitedByTransactions &&
      impl_->led_here.contains(shard)) {
    impl_->transactions->on_unresolved_txns(shard);
  }
  if (NodeRouter* router = impl_->find(shard)) {
    router->on_awaited(shard, keys);
  }
}

void ClusterRouter::on_leader_heard(model::ShardId shard) {
  if (NodeRouter* router = impl_->find(shard)) {
    router->on_leader_heard();
  }
}

bool ClusterRouter::on_frame(model::NodeId from, peer::FrameType type, model::ShardId shard,
                             base::ByteView body) {
  if (type != peer::FrameType::forward_request && type != peer::FrameType::forward_reply) {
    return false;
  }
  if (type == peer::FrameType::forward_request && shard != impl_->meta_shard_id) {
    return from.is_none() || impl_->on_request(from, shard, body);
  }
  NodeRouter* router = impl_->find(shard);
  return router == nullptr || router->on_frame(from, type, shard, body);
}

void ClusterRouter::on_connected(model::NodeId peer) {
  impl_->meta_shard.on_connected(peer);
  impl_->others.for_each([peer](NodeRouter& router) { router.on_connected(peer); });
}

void ClusterRouter::on_disconnected(model::NodeId peer) {
  impl_->meta_shard.on_disconnected(peer);
  impl_->others.for_each([peer](NodeRouter& router) { router.on_disconnected(peer); });
}

bool ClusterRouter::kill_scripts() { return impl_->transactions->kill_scripts(); }

void ClusterRouter::stop() {
  impl_->meta_shard.stop();
  impl_->context.stop();
  impl_->async_calls.stop();
}

RouterStatus ClusterRouter::status() const {
  RouterStatus status = impl_->meta_shard.status();
  impl_->others.add_to(status);
  const RouterCounters& own = impl_->context.counters;
  status.counters.busy += own.busy;
  status.counters.deadlines += own.deadlines;
  status.counters.transactions = own.transactions;
  status.counters.conflicts = own.conflicts;
  status.counters.lock_conflict_retries = own.lock_conflict_retries;
  status.counters.batched_runs = own.batched_runs;
  status.counters.settled = own.settled;
  return status;
}

}  // namespace ostraka::router
