#include "node/internal/node_impl.h"

#include "admin/http_routes.h"
#include "base/assert.h"
#include "base/planted_bug.h"
#include "cluster/membership/engine_choice.h"
#include "cluster/membership/members.h"
#include "cluster/membership/wildcard_address.h"
#include "gateway/resp/script_runner.h"
#include "node/internal/contribution.h"
#include "node/internal/start_room.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::node {

namespace {

// A folder that somebody uses for something else is not filled with a database.
base::Status refuse_foreign_files(port::FileSystem& files) {
  // What a first start may leave when it is interrupted, and what a fresh file system has.
  constexpr std::array<std::string_view, 5> kFresh{"LOCK", "origin", "origin.new", "IDENTITY.new",
                                                   "lost+found"};
  OSTRAKA_ASSIGN(const std::vector<std::string> names, files.list("."));
  std::string foreign;
  for (const std::string& name : names) {
    if (name == "IDENTITY" || name == "wal" || name == kContributionMarker) {
      return {};  // ours, whole or not
    }
    if (std::ranges::find(kFresh, name) == kFresh.end()) {
      foreign = name;
    }
  }
  if (foreign.empty()) {
    return {};
  }
  return base::fail(base::ErrorCode::already_exists,
                    fmt::format("the data directory {} holds '{}' and nothing of Ostraka: give "
                                "--data-dir an empty folder, or one that Ostraka made",
                                files.root(), foreign));
}

// Of shards that nobody uses. The home shard never sleeps.
constexpr base::Duration kSleepAfter = base::Duration::seconds(10);

kv::StateMachineOptions state_of_pieces(const Options& options) {
  kv::StateMachineOptions state = options.state;
  state.version_known = options.version_known;
  return state;
}

}  // namespace

Node::Impl::Impl(Environment environment, Options options, NodeListener& listener)
    : context_(std::move(environment), std::move(options), listener),
      joining_(context_,
               [this]() -> base::Status {
                 OSTRAKA_TRY(keep_identity());
                 return open();
               }),
      forming_(context_, [this] { return open_shard(); }),
      serving_(context_),
      reporting_(context_, forming_),
      stopping_(context_, [this] {
        joining_.stop();
        forming_.stop();
        serving_.stop();
      }) {}

Node::Impl::~Impl() {
  context_.alive_token.reset();
  context_.parts.destroy();
}

base::Status Node::Impl::start() {
  context_.started_at = context_.now();
  port::FileSystem& files = context_.environment.files;
  OSTRAKA_TRY(refuse_foreign_files(files));
  OSTRAKA_ASSIGN(const std::optional<wal::Identity> stored, wal::open_data_directory(files));
  return stored.has_value() ? open_known(*stored) : begin_fresh();
}

base::Status Node::Impl::open_known(const wal::Identity& stored) {
  const Options& options = context_.options;
  context_.identity = stored;
  OSTRAKA_ASSIGN(context_.origin, cluster::read_origin(context_.environment.files));
  const std::string& name = context_.origin.name;
  if (name != options.name) {
    return base::fail(base::ErrorCode::identity_mismatch,
                      fmt::format("the data directory belongs to node '{}', --name says '{}'", name,
                                  options.name));
  }
  OSTRAKA_ASSIGN(context_.engine, cluster::engine_of_directory(stored.engine, options.engine));
  if (!options.join.empty()) {
    context_.log(LogLevel::info, fmt::format("--join {} is ignored: the directory is that of "
                                             "member '{}' already",
                                             options.join, name));
  }
  return open();
}

base::Status Node::Impl::begin_fresh() {
  Options& options = context_.options;
  wal::Identity& identity = context_.identity;
  if (options.peer_listen.empty()) {
    options.peer_listen = kPeerListen;
  }
  context_.origin.name = options.name;
  OSTRAKA_ASSIGN(context_.engine, cluster::engine_asked_for(options.engine));
  identity.engine = context_.engine->number;
  identity.incarnation = model::Incarnation(context_.prng.next() | 1U);
  if (planted(base::PlantedBug::node_wiped_voter_votes)) {
    identity.incarnation = model::Incarnation(1);
  }
  if (!options.join.empty()) {
    OSTRAKA_TRY(announce_on_disk());
    joining_.begin();
    return {};
  }
  OSTRAKA_ASSIGN(const bool contributes, context_.environment.files.exists(kContributionMarker));
  if (contributes) {
    return base::fail(base::ErrorCode::identity_mismatch,
                      "the data directory holds replicas for a recovered cluster ('ostraka recover "
                      "--contribute'): start with --join and the address of one of its members");
  }
  OSTRAKA_TRY(initialise());
  return open();
}

// Who asks to be admitted stands on the disk first. One that dies before it hears the answer would
// else come back as somebody else, with a name that is taken.
base::Status Node::Impl::announce_on_disk() {
  const Options& options = context_.options;
  model::Incarnation& own = context_.identity.incarnation;
  if (const base::Result<cluster::Origin> before = cluster::read_origin(context_.environment.files);
      before.has_value() && before->joined && before->name == options.name) {
    const std::vector<model::Member> members = cluster::all_members(before->members);
    const auto self = std::ranges::find(members, options.name, &model::Member::name);
    if (self != members.end() && !self->incarnation.is_none()) {
      own = self->incarnation;
      return {};
    }
  }
  cluster::Origin asking{.name = options.name, .joined = true, .members = {}};
  asking.members.learners.push_back({.id = {},
                                     .incarnation = own,
                                     .name = options.name,
                                     .peer_address = context_.first_address()});
  return cluster::write_origin(context_.environment.files, asking);
}

base::Status Node::Impl::initialise() {
  const Options& options = context_.options;
  wal::Identity& identity = context_.identity;
  std::vector<cluster::InitialMember> members = options.cluster;
  if (members.empty()) {
    members.push_back({.name = options.name, .address = context_.first_address()});
    identity.cluster = model::ClusterId(context_.prng.next() | 1U);
  } else {
    identity.cluster = cluster::cluster_of(members);
  }
  identity.node = cluster::id_of(members, options.name);
  identity.begun_with = options.version_known;
  OSTRAKA_ASSERT(!identity.node.is_none(), "the name is checked to be in the list");
  context_.origin.members = cluster::initial_configuration(members);
  for (model::Member& member : context_.origin.members.voters) {
    if (member.id == identity.node) {
      member.incarnation = identity.incarnation;
    }
  }
  OSTRAKA_TRY(keep_identity());
  context_.log(LogLevel::info, fmt::format("initialised an empty directory: node {} of {}",
                                           identity.node.value(), members.size()));
  return {};
}

base::Status Node::Impl::keep_identity() {
  OSTRAKA_TRY(cluster::write_origin(context_.environment.files, context_.origin));
  return wal::initialise_data_directory(context_.environment.files, context_.identity);
}

base::Status Node::Impl::open() {
  OSTRAKA_TRY(unmark_contribution(context_.environment.files));
  OSTRAKA_TRY(open_storage());
  OSTRAKA_TRY(open_transport());
  build_parts();
  OSTRAKA_TRY(context_.parts.store->start());
  OSTRAKA_TRY(context_.parts.distribution->leaderless().open());
  // A log from before incarnations stood in the first configuration is a formed cluster's, too.
  OSTRAKA_ASSIGN(const bool has_shard, context_.parts.store->has_shard(kShard));
  watch_version();
  const std::vector<cluster::InitialMember>& given = context_.options.cluster;
  if (has_shard || Forming::is_done(context_.origin)) {
    OSTRAKA_TRY(open_shard());
  } else if (!given.empty() && cluster::cluster_of(given) != context_.identity.cluster) {
    return base::fail(base::ErrorCode::identity_mismatch,
                      "--cluster is another list than the one that this directory was made with, "
                      "and its cluster has not begun, so that it holds no data: give that list, or "
                      "another --data-dir");
  }
  OSTRAKA_TRY(listen());
  return open_front_ends();
}

base::Status Node::Impl::open_storage() {
  const Environment& environment = context_.environment;
  OSTRAKA_ASSIGN(const bool out_of_room, secure_start_room(environment.files));
  if (out_of_room) {
    context_.log(LogLevel::warning,
                 "the disk is full: the room kept for this start is in use, writes are "
                 "refused; make space on the file system");
    context_.options.store.disk_reserve_least = kStartRoomBytes;
  }
  wal::Options log_options = context_.options.wal;
  log_options.identity = context_.identity.incarnation.value();
  OSTRAKA_ASSIGN(context_.parts.log,
                 wal::Wal::open(environment.files, environment.executor, log_options,
                                [this](const base::Error& error) { context_.fatal(error); }));
  OSTRAKA_ASSIGN(context_.parts.engine,
                 context_.environment.open_engine(environment.files, environment.executor));
  return {};
}

base::Status Node::Impl::open_transport() {
  const Options& options = context_.options;
  peer::TransportOptions transport;
  transport.cluster = context_.identity.cluster;
  transport.self = context_.identity.node;
  transport.incarnation = context_.identity.incarnation;
  transport.engine = context_.engine->number;
  transport.version_known = options.version_known;
  transport.peer_secret = options.peer_secret;
  transport.log = [this](std::string_view line) {
    context_.log(LogLevel::warning, std::string(line));
  };
  const Environment& environment = context_.environment;
  context_.parts.transport = peer::make_transport(environment.executor, environment.to_peers(),
                                                  transport, context_.prng.next());
  OSTRAKA_TRY(context_.parts.transport->start("", serving_));
  context_.parts.transport->set_members(cluster::all_members(context_.origin.members));
  return {};
}

// Where it is told to, else where the membership has this node.
base::Status Node::Impl::listen() {
  Options& options = context_.options;
  peer::Transport& transport = *context_.parts.transport;
  if (!options.peer_listen.empty()) {
    return transport.listen(options.peer_listen);
  }
  const model::Member* self = context_.own_entry();
  options.peer_listen = self == nullptr ? kPeerListen : self->peer_address;
  if (options.may_listen) {
    OSTRAKA_TRY(options.may_listen(options.peer_listen));
  }
  if (const base::Status listening = transport.listen(options.peer_listen);
      !listening.has_value()) {
    return base::fail(
        listening.error().code,
        fmt::format("--peer is not given, and where the membership has '{}' it cannot "
                    "listen ({}): say with --peer where it is now",
                    context_.origin.name, listening.error().context));
  }
  return {};
}

void Node::Impl::open_scripts() {
  if (context_.environment.interpreter == nullptr) {
    return;
  }
  context_.options.redis.interpreter = context_.environment.interpreter;
  gateway::resp::Options options = context_.options.redis;
  options.seed = context_.prng.next();
  options.channels = &context_.parts.channels;
  context_.parts.scripts = std::make_unique<gateway::resp::ScriptRunner>(
      gateway::resp::ScriptRunner::Parts{
          .executor = context_.environment.executor,
          .router = [this]() -> router::Router& { return *context_.parts.router(); },
          .info = reporting_,
          .interpreter = *context_.environment.interpreter},
      std::move(options));
}

void Node::Impl::watch_keys() {
  Machinery& parts = context_.parts;
  const auto database = [&parts](model::KeyspaceId keyspace) -> std::optional<std::uint32_t> {
    if (model::is_partitioned(keyspace)) {
      const model::KeyspaceRecord* const record = parts.router()->map().keyspace(keyspace);
      return record == nullptr ? std::nullopt : std::optional(record->database);
    }
    return gateway::resp::database_of(keyspace);
  };
  parts.key_news = std::make_unique<gateway::resp::KeyNews>(gateway::resp::KeyNews::Parts{
      .channels = parts.channels,
      .tracking = parts.tracking,
      .leads =
          [&parts](model::ShardId shard) {
            const replica::Replica* const replica = parts.store->find(shard);
            return replica != nullptr && replica->leads();
          },
      .database = database});
  context_.options.state.watcher = parts.key_news.get();
  parts.checksums = std::make_unique<cluster::LocalChecksums>(context_.environment.executor,
                                                              context_.options.consistency);
  context_.options.state.checksums = parts.checksums.get();
}

void Node::Impl::build_parts() {
  open_scripts();
  watch_keys();
  Machinery& parts = context_.parts;
  port::Executor& executor = context_.environment.executor;
  store::Options store_options = std::move(context_.options.store);
  store_options.self = context_.identity.node;
  store_options.protocol_engine = context_.engine->name;
  store_options.seed = context_.prng.next();
  store_options.guest_log = leaderless::kJournalShard;
  store_options.guest_rows = {leaderless::stored_rows()};
  store_options.may_drop_guest_rows = [&parts] {
    return parts.distribution != nullptr && parts.distribution->are_leaderless_keys_replicated();
  };
  store_options.replica.sleep_after = kSleepAfter;
  store_options.shared.records = context_.options.state.cache_bytes;
  // So that its client hears why it was ended.
  const base::Duration script_time_max =
      context_.options.redis.call_deadline - base::Duration::seconds(1);
  store_options.replica.script_time_max = script_time_max;
  parts.store =
      std::make_unique<store::Store>(store::Environment{.executor = executor,
                                                        .engine = *parts.engine,
                                                        .log = *parts.log,
                                                        .files = context_.environment.files,
                                                        .transport = *parts.transport,
                                                        .scripts = parts.scripts.get()},
                                     std::move(store_options));
  parts.store->set_listener(&serving_);
  router::RouterOptions router_options = context_.options.router;
  router_options.shard = kShard;
  router_options.self = context_.identity.node;
  router_options.seed = context_.prng.next();
  router_options.scripts = parts.scripts.get();
  router_options.script_time_max = script_time_max;
  parts.distribution = std::make_unique<Distribution>(Distribution::Parts{
      .executor = executor,
      .store = *parts.store,
      .engine = *parts.engine,
      .wal = *parts.log,
      .files = context_.environment.files,
      .transport = *parts.transport,
      .process = context_.environment.process,
      .log = context_.environment.log,
      .self = {.node = context_.identity.node, .incarnation = context_.identity.incarnation},
      .state = state_of_pieces(context_.options),
      .router = router_options,
      .dead_after = context_.options.dead_after,
      .merge_after = context_.options.merge_after,
      .name = context_.origin.name,
      .labels = context_.options.labels,
      .journal = *parts.log,
      .leaderless = context_.options.leaderless,
      .seed = context_.options.seed,
      .cluster = context_.identity.cluster});
  parts.store->set_sessions(parts.router());
  parts.admin = std::make_unique<cluster::Admin>(
      cluster::Admin::Parts{.executor = executor,
                            .store = *parts.store,
                            .transport = *parts.transport,
                            .shard = kShard,
                            .self = context_.identity.node,
                            .cluster = context_.identity.cluster,
                            .engine = *context_.engine,
                            .origin = context_.origin},
      [this] { return admin::local_status_json(reporting_.node_facts()); });
  open_frames();
  count_keys();
}

void Node::Impl::open_frames() {
  Machinery& parts = context_.parts;
  port::Executor& executor = context_.environment.executor;
  const auto has_collections = [this] {
    return reporting_.cluster_version() >= model::kClusterVersionCollections;
  };
  parts.channel_frames =
      std::make_unique<ChannelFrames>(executor, *parts.transport, parts.channels, has_collections);
  parts.copy_frames = std::make_unique<CopyFrames>(executor, *parts.transport, parts.tracking,
                                                   has_collections, context_.prng.next());
  parts.checks = std::make_unique<cluster::ConsistencyChecks>(cluster::ConsistencyChecks::Parts{
      .executor = executor,
      .store = *parts.store,
      .admin = *parts.admin,
      .reports = parts.distribution->reports(),
      .checksums = *parts.checksums,
      .log = context_.environment.log,
      .on_checked = std::bind_front(&NodeListener::on_consistency_check, &context_.listener),
      .self = context_.identity.node,
      .seed = context_.options.seed,
      .options = context_.options.consistency});
}

void Node::Impl::count_keys() {
  std::vector<kv::CountedKeys> databases;
  databases.reserve(gateway::resp::kDatabases);
  for (std::uint32_t i = 0; i < gateway::resp::kDatabases; ++i) {
    databases.push_back({.keyspace = gateway::resp::keyspace_of(i)});
  }
  const auto home = [this]() -> kv::StateMachine* {
    replica::Replica* const replica = context_.replica();
    return replica == nullptr ? nullptr : &replica->state_machine();
  };
  port::Executor& executor = context_.environment.executor;
  context_.parts.keys = std::make_unique<kv::KeyCounter>(executor, std::move(databases), home);
  context_.parts.script_counts =
      std::make_unique<kv::KeyCounter>(executor, gateway::resp::keys_of_scripts(), home);
}

void Node::Impl::watch_version() {
  const Options& options = context_.options;
  context_.parts.version = std::make_unique<cluster::VersionRaise>(
      cluster::VersionRaise::Parts{.executor = context_.environment.executor,
                                   .transport = *context_.parts.transport,
                                   .log = context_.environment.log,
                                   .self = context_.identity.node,
                                   .known_here = options.version_known,
                                   .begun_with = context_.identity.begun_with,
                                   .patience = options.raise_version_after});
}

base::Status Node::Impl::open_shard() {
  context_.options.state.version_known = context_.options.version_known;
  const cluster::Origin& origin = context_.origin;
  OSTRAKA_TRY(context_.parts.store->open_shard(
      kShard,
      origin.joined ? nullptr : std::make_shared<const model::Configuration>(origin.members),
      context_.options.state));
  context_.parts.version->tick(*context_.replica());
  context_.parts.distribution->open_stored();
  return check_membership();
}

// A list of members on the command line may not contradict what is stored.
base::Status Node::Impl::check_membership() {
  const Options& options = context_.options;
  const model::Configuration* stored = context_.parts.admin->configuration();
  if (stored == nullptr || stored->voters.empty()) {
    return {};  // joined and not told yet
  }
  if (!options.cluster.empty()) {
    if (const std::string why =
            cluster::contradiction(options.cluster, context_.identity.cluster, *stored);
        !why.empty()) {
      return base::fail(base::ErrorCode::identity_mismatch, why);
    }
  }
  if (const model::Member* const self = context_.own_entry(); self == nullptr) {
    context_.log(LogLevel::warning, "this node is no member of its cluster any more");
  } else if (cluster::is_wildcard(self->peer_address) && context_.claimed_address().empty()) {
    context_.log(LogLevel::warning,
                 fmt::format("this node's address is {}: no other machine can join until it is "
                             "restarted with --advertise HOST:PORT",
                             self->peer_address));
  }
  return {};
}

// What the directory tells the other nodes' clients, when it listens everywhere: the host where its
// peers reach it.
std::string Node::Impl::reached_at(const std::string& listens) const {
  if (!cluster::is_wildcard(listens)) {
    return listens;
  }
  const model::Member* const self = context_.own_entry();
  const std::string peer = context_.claimed_address().empty() && self != nullptr
                               ? self->peer_address
                               : context_.first_address();
  return fmt::format("{}:{}", peer.substr(0, peer.rfind(':')), split_address(listens).port);
}

base::Status Node::Impl::open_cluster_addresses() {
  const Environment& environment = context_.environment;
  Machinery& parts = context_.parts;
  std::map<std::string, std::string> reached;
  for (const auto& [keyspace, listens] : context_.options.redis_cluster) {
    gateway::resp::Options redis = context_.options.redis;
    redis.seed = context_.prng.next();
    redis.channels = &parts.channels;
    redis.tracking = &parts.tracking;
    const std::map<std::string, std::string>& given = context_.options.advertise_redis_cluster;
    reached[keyspace] = given.contains(keyspace) ? given.at(keyspace) : reached_at(listens);
    ClusterAddress& opened = parts.cluster_addresses.emplace_back();
    opened.view =
        std::make_unique<SlotView>(SlotView::Parts{.router = parts.distribution->router(),
                                                   .reports = parts.distribution->reports(),
                                                   .store = *parts.store,
                                                   .self = context_.identity.node,
                                                   .keyspace = keyspace,
                                                   .address = reached[keyspace]});
    redis.cluster = opened.view.get();
    opened.server = std::make_unique<gateway::resp::Server>(
        environment.executor, environment.network, parts.distribution->router(), std::move(redis),
        reporting_);
    port::Network* const own = environment.redis_cluster_network;
    OSTRAKA_TRY(opened.server->listen(own == nullptr ? environment.network : *own, listens));
  }
  parts.distribution->announce(std::move(reached));
  return {};
}

// In plain and with TLS, each where it is asked for. `secure_at`: where the latter is.
template <class Server>
base::Status Node::Impl::listen_for_clients(Server& server, const std::string& plain,
                                            const std::string& secure, std::string& secure_at) {
  if (!plain.empty()) {
    OSTRAKA_TRY(server.start(plain));
  }
  if (!secure.empty()) {
    OSTRAKA_ASSERT(context_.environment.secure_network != nullptr, "its user asked for TLS");
    OSTRAKA_ASSIGN(secure_at, server.listen(*context_.environment.secure_network, secure));
  }
  return {};
}

base::Status Node::Impl::open_front_ends() {
  const Environment& environment = context_.environment;
  const Options& options = context_.options;
  Machinery& parts = context_.parts;
  gateway::resp::Options redis = options.redis;
  redis.seed = context_.prng.next();
  redis.channels = &parts.channels;
  redis.tracking = &parts.tracking;
  parts.redis = std::make_unique<gateway::resp::Server>(environment.executor, environment.network,
                                                        parts.distribution->router(),
                                                        std::move(redis), reporting_);
  OSTRAKA_TRY(listen_for_clients(*parts.redis, options.redis_listen, options.redis_tls_listen,
                                 context_.redis_tls));
  OSTRAKA_TRY(open_cluster_addresses());
  parts.http = std::make_unique<gateway::http::Server>(
      environment.executor, environment.network,
      gateway::http::ServerOptions{.memory = &parts.redis->memory()});
  admin::add_routes(*parts.http, {.admin = *parts.admin,
                                  .checks = *parts.checks,
                                  .store = *parts.store,
                                  .leaderless = parts.distribution->leaderless(),
                                  .status = reporting_,
                                  .password = options.redis.password,
                                  .alive = context_.alive()});
  OSTRAKA_TRY(listen_for_clients(*parts.http, options.http_listen, options.http_tls_listen,
                                 context_.http_tls));
  context_.serving = true;
  if (context_.replica() == nullptr) {
    forming_.begin();
  }
  serving_.begin();
  parts.distribution->on_routed = [&parts] {
    if (parts.redis != nullptr) {
      parts.redis->look_at_databases();
    }
  };
  parts.distribution->begin(*parts.admin);
  const model::Configuration* configuration = parts.admin->configuration();
  if (configuration != nullptr && configuration->voters.size() == 1 && !configuration->is_joint() &&
      configuration->voters.front().id == context_.identity.node) {
    context_.replica()->campaign();  // nobody else to wait for
  }
  context_.listener.on_ready(context_.addresses());
  return {};
}

}  // namespace ostraka::node
