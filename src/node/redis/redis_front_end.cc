#include "node/redis/redis_front_end.h"

#include "base/hash.h"
#include "cluster/standby/parts.h"
#include "gateway/resp/pubsub/keyspace_notifications.h"
#include "gateway/resp/script/script_runner.h"
#include "node/client_listeners.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <map>
#include <optional>
#include <system_error>
#include <utility>

namespace ostraka::node {
namespace {

std::optional<std::uint32_t> database_named(const model::Directory& directory,
                                            const std::string& name) {
  const auto found = std::ranges::find(directory.keyspaces, name, &model::KeyspaceRecord::name);
  if (found != directory.keyspaces.end()) {
    return found->database;
  }
  std::uint32_t number = 0;
  const char* const end = name.data() + name.size();
  const auto [rest, error] = std::from_chars(name.data(), end, number);
  const bool is_number = error == std::errc() && rest == end;
  return is_number && number < gateway::resp::kDatabases ? std::optional(number) : std::nullopt;
}

// A migration's target writes nothing of its own until it opens, and its leaders may learn of the
// cutover later than their shards. So its events belong to its database while it is still hidden.
std::optional<std::uint32_t> database_of_events(const router::ClusterRouter& router,
                                                model::KeyspaceId keyspace) {
  const model::KeyspaceRecord* const record = router.map().keyspace(keyspace);
  if (record == nullptr || record->phase >= model::MigrationPhase::retired) {
    return std::nullopt;
  }
  return record->database & ~model::kHiddenDatabase;
}

std::vector<std::uint32_t> default_databases(const router::ClusterRouter& router, bool sharded) {
  std::vector<std::uint32_t> numbers;
  for (std::uint32_t number = 0; number < gateway::resp::kDatabases; ++number) {
    const std::optional<router::Database> database = router.database(number);
    if (database.has_value() && model::is_partitioned(database->keyspace) == sharded) {
      numbers.push_back(number);
    }
  }
  return numbers;
}

std::vector<std::uint32_t> databases_in(const router::ClusterRouter& router, model::ShardId shard) {
  if (shard == model::kMetaShard) {
    return default_databases(router, /*sharded=*/false);
  }
  const model::ShardRecord* const record = router.map().shard(shard);
  const model::KeyspaceRecord* const keyspace =
      record == nullptr ? nullptr : router.map().keyspace(record->bounds.keyspace);
  if (keyspace == nullptr || keyspace->phase == model::MigrationPhase::filling) {
    return {};
  }
  const std::optional<std::uint32_t> database = database_of_events(router, keyspace->id);
  return database.has_value() ? std::vector{*database} : std::vector<std::uint32_t>();
}

}  // namespace

void RedisFrontEnd::attach_to_store(StoreHooks& hooks) {
  open_scripts();
  watch_keys();
  hooks.scripts = scripts_.get();
  // A script is stopped before the call times out, so that its client learns the reason.
  hooks.script_time_max = node_.options.redis.call_deadline - base::Duration::seconds(1);
  hooks.watcher = keyspace_notifier_.get();
}

void RedisFrontEnd::open_scripts() {
  if (node_.environment.interpreter == nullptr) {
    return;
  }
  node_.options.redis.interpreter = node_.environment.interpreter;
  gateway::resp::Options options = node_.options.redis;
  options.seed = node_.prng.next();
  options.channels = &channels_;
  options.admission = &node_.admission;
  scripts_ = std::make_unique<gateway::resp::ScriptRunner>(
      gateway::resp::ScriptRunner::Parts{
          .executor = node_.environment.executor,
          .router = [this]() -> router::Router& { return *node_.parts.router(); },
          .info = info_,
          .interpreter = *node_.environment.interpreter},
      std::move(options));
}

void RedisFrontEnd::watch_keys() {
  Components& parts = node_.parts;
  const auto database = [&parts](model::KeyspaceId keyspace) {
    return model::is_partitioned(keyspace) ? database_of_events(*parts.router(), keyspace)
                                           : gateway::resp::database_of(keyspace);
  };
  const auto databases = [&parts](model::ShardId shard) {
    return parts.router() == nullptr ? std::vector<std::uint32_t>()
                                     : databases_in(*parts.router(), shard);
  };
  keyspace_notifier_ =
      std::make_unique<gateway::resp::KeyspaceNotifier>(gateway::resp::KeyspaceNotifier::Parts{
          .channels = channels_,
          .tracking = tracking_,
          .leads = [&parts](model::ShardId shard) { return parts.store->leads(shard); },
          .database = database,
          .databases_in = databases});
}

void RedisFrontEnd::on_messages_lost(model::NodeId peer) {
  gateway::resp::MessageGap gap{.of_publishers = true};
  const router::ClusterRouter& router = *node_.parts.router();
  if (gateway::resp::wanted_kinds(channels_.key_events()) != 0) {
    gap.databases = router.created_databases();
    std::ranges::copy(default_databases(router, /*sharded=*/true),
                      std::back_inserter(gap.databases));
  }
  if (gateway::resp::publishes_misses(channels_)) {  // the node of the reader publishes them
    std::ranges::copy(default_databases(router, /*sharded=*/false),
                      std::back_inserter(gap.databases));
  }
  node_.log(LogLevel::warning,
            fmt::format("pub/sub messages from {} may be lost: their subscribers are disconnected",
                        node_.name_of(peer)));
  channels_.on_gap(gap);
}

// A replacement changes all keys without an event. Every node reports it to all nodes, because
// until now its leaders may have given the new keyspace's events another database number.
void RedisFrontEnd::report_replacements() {
  const auto before = std::exchange(lineages_, {});
  for (const model::KeyspaceRecord& keyspace : node_.parts.router()->map().directory().keyspaces) {
    if (model::is_hidden(keyspace) || keyspace.phase == model::MigrationPhase::filling ||
        keyspace.phase == model::MigrationPhase::taking_over) {
      continue;
    }
    lineages_[keyspace.database] = model::lineage_of(keyspace);
    if (const auto earlier = before.find(keyspace.database);
        earlier != before.end() && earlier->second != model::lineage_of(keyspace) &&
        gateway::resp::wanted_kinds(channels_.key_events()) != 0) {
      channels_.publish_gap(keyspace.database);
    }
  }
}

void RedisFrontEnd::attach_to_cluster() {
  port::Executor& executor = node_.environment.executor;
  peer::Transport& transport = *node_.parts.transport;
  const auto version = [this] { return info_.cluster_version(); };
  const std::uint64_t seed = node_.prng.next();
  pubsub_frames_ = std::make_unique<PubSubFrames>(
      PubSubFrames::Parts{.executor = executor,
                          .transport = transport,
                          .channels = channels_,
                          .version = version,
                          .on_unmuted = [this] { resume_subscriptions(); },
                          .on_loss = [this](model::NodeId peer) { on_messages_lost(peer); },
                          .seed = seed});
  invalidation_frames_ =
      std::make_unique<InvalidationFrames>(executor, transport, tracking_, version, seed);
  change_shards_ = std::make_unique<changes::RoutedShards>(
      executor, *node_.parts.router(), [this] { return info_.cluster_version(); },
      &node_.parts.standby->gate());
  change_streams_ = std::make_unique<changes::Streams>(executor, *change_shards_);
  caches_ = std::make_unique<NodeCaches>(cluster::CacheLimits::Parts{
      executor, *node_.parts.store, *node_.parts.router(), node_.parts.agent->directory()});
  cluster_commands_ = std::make_unique<ClusterCommands>(node_, channels_, version);
  open_handles();
  info_.start_counting();
}

void RedisFrontEnd::open_handles() {
  // A small request should not wait behind a snapshot, nor a large request delay heartbeats.
  constexpr std::size_t kControlBytesMax = 16U << 10;
  const auto send = [this](model::NodeId to, base::ByteView body) {
    return node_.parts.transport->send_frame(
        to, body.size() <= kControlBytesMax ? peer::Channel::control : peer::Channel::bulk,
        peer::FrameType::transaction_handle, model::ShardId{}, body);
  };
  handles_ = std::make_unique<gateway::resp::TransactionHandles>(
      node_.environment.executor, gateway::resp::TransactionHandles::Peers{
                                      .self = node_.identity.node,
                                      .first_call = base::hash64("handles", node_.options.seed),
                                      .send = send});
}

gateway::resp::Options RedisFrontEnd::server_options() {
  gateway::resp::Options options = node_.options.redis;
  options.seed = node_.prng.next();
  options.channels = &channels_;
  options.admission = &node_.admission;
  options.tracking = &tracking_;
  options.handles = handles_.get();
  options.changes = change_streams_.get();
  options.caches = caches_.get();
  options.standby = std::bind_front(&standby::Service::answer, node_.parts.standby.get());
  options.site = std::bind_front(&multi_leader::Service::answer, node_.parts.sites.get());
  return options;
}

base::Status RedisFrontEnd::open() {
  const Environment& environment = node_.environment;
  gateway::resp::Options options = server_options();
  if (!node_.options.sentinel_names.empty()) {
    sentinel_ = std::make_unique<SentinelMonitor>(node_, channels_,
                                                  [this] { server_->disconnect_clients(); });
    options.sentinel = sentinel_.get();
  }
  server_ = std::make_unique<gateway::resp::Server>(environment.executor, environment.network,
                                                    node_.parts.standby->gate(), std::move(options),
                                                    info_);
  cluster_commands_->add_server(*server_, {});
  OSTRAKA_TRY(listen_for_clients(environment, *server_, node_.options.redis_listen,
                                 node_.options.redis_tls_listen, tls_address_));
  OSTRAKA_TRY(open_keyspace_addresses());
  return open_cluster_addresses();
}

base::Status RedisFrontEnd::open_extra(ExtraAddress address, gateway::resp::Options options,
                                       port::Network* network, const std::string& listens) {
  const Environment& environment = node_.environment;
  address.server = std::make_unique<gateway::resp::Server>(
      environment.executor, environment.network, node_.parts.standby->gate(), std::move(options),
      info_);
  gateway::resp::Server& server = *extra_addresses_.emplace_back(std::move(address)).server;
  cluster_commands_->add_server(server, extra_addresses_.back().keyspace);
  OSTRAKA_TRY(server.listen(network == nullptr ? environment.network : *network, listens));
  return {};
}

base::Status RedisFrontEnd::open_keyspace_addresses() {
  for (const auto& [keyspace, listens] : node_.options.redis_keyspace) {
    gateway::resp::Options redis = server_options();
    redis.keyspace = {
        .database =
            [this, name = keyspace] {
              return database_named(node_.parts.router()->map().directory(), name);
            },
        .missing_error = fmt::format("ERR this address serves the keyspace '{}', which does not "
                                     "exist: create it with 'ostraka keyspace create'",
                                     keyspace)};
    OSTRAKA_TRY(open_extra({.keyspace = keyspace}, std::move(redis),
                           node_.environment.redis_keyspace_network, listens));
  }
  return {};
}

base::Status RedisFrontEnd::open_cluster_addresses() {
  Components& parts = node_.parts;
  std::map<std::string, std::string> reached;
  for (const auto& [keyspace, listens] : node_.options.redis_cluster) {
    gateway::resp::Options redis = server_options();
    const std::map<std::string, std::string>& given = node_.options.advertise_redis_cluster;
    reached[keyspace] = given.contains(keyspace) ? given.at(keyspace) : node_.reached_at(listens);
    auto view = std::make_unique<SlotView>(SlotView::Parts{.router = parts.agent->router(),
                                                           .reports = parts.agent->reports(),
                                                           .store = *parts.store,
                                                           .self = node_.identity.node,
                                                           .keyspace = keyspace,
                                                           .address = reached[keyspace]});
    redis.cluster = view.get();
    OSTRAKA_TRY(open_extra({.keyspace = keyspace, .view = std::move(view)}, std::move(redis),
                           node_.environment.redis_cluster_network, listens));
  }
  parts.agent->announce(std::move(reached));
  return {};
}

void RedisFrontEnd::drain(base::Instant deadline, std::move_only_function<void()> on_drained) {
  if (server_ == nullptr) {
    on_drained();
    return;
  }
  on_drained_ = std::move(on_drained);
  draining_ = extra_addresses_.size() + 1;
  const auto one_less = [this] {
    if (--draining_ == 0) {
      pubsub_frames_->announce_end();
      std::exchange(on_drained_, nullptr)();
    }
  };
  for (const ExtraAddress& address : extra_addresses_) {
    address.server->drain(deadline, one_less);
  }
  server_->drain(deadline, one_less);
}

void RedisFrontEnd::close() {
  extra_addresses_.clear();
  server_.reset();
  cluster_commands_.reset();
  handles_.reset();
  sentinel_.reset();
  caches_.reset();
  change_streams_.reset();
  change_shards_.reset();
  invalidation_frames_.reset();
  pubsub_frames_.reset();
  info_.stop_counting();
}

void RedisFrontEnd::retire() {
  if (server_ != nullptr) {
    server_->retire();
  }
  for (const ExtraAddress& address : extra_addresses_) {
    address.server->retire();
  }
}

void RedisFrontEnd::change_password(const std::string& password) {
  if (server_ != nullptr) {
    server_->change_password(password);
  }
  for (const ExtraAddress& address : extra_addresses_) {
    address.server->change_password(password);
  }
}

bool RedisFrontEnd::on_frame(model::NodeId from, peer::FrameType type, base::ByteView body) {
  if (type == peer::FrameType::transaction_handle) {
    handles_->on_frame(from, body);
    return true;
  }
  return pubsub_frames_->on_frame(from, type, body) ||
         invalidation_frames_->on_frame(from, type, body) ||
         cluster_commands_->on_frame(from, type, body);
}

void RedisFrontEnd::on_peer(model::NodeId peer, bool is_connected) {
  pubsub_frames_->on_peer(peer, is_connected);
  invalidation_frames_->on_peer(peer, is_connected);
  cluster_commands_->on_peer(peer, is_connected);
  if (!is_connected) {
    handles_->on_disconnected(peer);
  }
  if (sentinel_ != nullptr) {
    sentinel_->on_peer(peer, is_connected);
  }
}

void RedisFrontEnd::on_role(model::ShardId shard, bool is_leader) {
  invalidation_frames_->on_role(shard, is_leader);
}

void RedisFrontEnd::on_routed(bool is_migrating) {
  if (is_migrating) {
    info_.refresh_sharded_counts();
  }
  if (server_ != nullptr) {
    cluster_commands_->follow_directory();
    report_replacements();
    server_->refresh_databases();
  }
  for (const ExtraAddress& address : extra_addresses_) {
    address.server->refresh_databases();
  }
  if (!node_.closed.numbers().empty()) {
    end_forbidden_waits();  // a blocked client would take the first elements that are restored
  }
}

void RedisFrontEnd::tick() {
  tracking_lag_monitor_.tick(node_.replica(), node_.now());
  invalidation_frames_->tick(node_.parts.router()->map().directory());
  pubsub_frames_->tick();
  if (sentinel_ != nullptr) {
    sentinel_->tick();
  }
  caches_->tick();
  cluster_commands_->tick();
  // Otherwise the first query, however late, would take a write in flight for the backlog of a
  // start.
  static_cast<void>(info_.is_catching_up());
  end_forbidden_waits();
}

void RedisFrontEnd::resume_subscriptions() {
  if (server_ != nullptr) {
    server_->on_unmuted();
  }
  for (const ExtraAddress& address : extra_addresses_) {
    address.server->on_unmuted();
  }
}

// A cluster that has been replaced learns of no more writes, so it would neither wake a blocked
// client nor invalidate a client's cache.
void RedisFrontEnd::end_forbidden_waits() {
  const bool could_read =
      std::exchange(can_read_, info_.check_access(standby::kMetaPart, false).has_value());
  if (could_read && !can_read_) {
    tracking_.on_all_written();
  }
  if (server_ == nullptr || (info_.check_access(standby::kMetaPart, true).has_value() &&
                             node_.closed.numbers().empty())) {
    return;
  }
  server_->end_forbidden_waits();
  for (const ExtraAddress& address : extra_addresses_) {
    address.server->end_forbidden_waits();
  }
}

void RedisFrontEnd::add_addresses(Addresses& addresses) const {
  if (server_ != nullptr && !node_.options.redis_listen.empty()) {
    addresses.redis = server_->address();
  }
  addresses.redis_tls = tls_address_;
  for (const ExtraAddress& address : extra_addresses_) {
    if (address.view == nullptr) {
      addresses.redis_keyspace[address.keyspace] = address.server->address();
    }
  }
}

void RedisFrontEnd::add_facts(admin::NodeFacts& facts) const {
  if (server_ != nullptr) {
    facts.redis = &server_->statistics();
    facts.client_memory = server_->memory().status();
    facts.change_streams = change_streams_->status();
    facts.bare_begin_client = handles_->recent_bare_begin();
    caches_->add_facts(facts);
  }
}

std::vector<gateway::resp::SlowCommandRecord> RedisFrontEnd::slow_commands() const {
  auto all = server_ == nullptr ? std::vector<gateway::resp::SlowCommandRecord>()
                                : server_->slow_commands();
  for (const ExtraAddress& address : extra_addresses_) {
    std::ranges::copy(address.server->slow_commands(), std::back_inserter(all));
  }
  return all;
}

gateway::ClientMemory* RedisFrontEnd::client_memory() {
  return server_ == nullptr ? nullptr : &server_->memory();
}

}  // namespace ostraka::node
