#include "sim/swarm/recovery_drill.h"

#include "model/cache_lookup.h"
#include "model/replication_descriptor.h"
#include "node/survivor.h"
#include "platform/engine_memory/engine_memory.h"
#include "sim/client.h"
#include "sim/node_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {
namespace {

class RecoveryDrill {
 public:
  explicit RecoveryDrill(World& world) : world_(world), nodes_(world.present()) {
    std::swap(nodes_.front(), nodes_[world.prng().below(nodes_.size())]);
    const model::Directory& directory =
        world.machine(nodes_.front()).node()->router()->map().directory();
    databases_[0];
    for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
      if (keyspace.api == model::KeyspaceApi::redis && !is_hidden(keyspace) &&
          model::descriptor_of(keyspace.replication).has_shards &&
          model::cache_record_of(directory, model::cache_id_of(keyspace)).limit.bytes == 0) {
        databases_[keyspace.database].is_shared = !keyspace.store.empty();
      }
    }
  }

  void run() {
    increment_all();
    world_.run_for(base::Duration::seconds(3));  // the counters move to tables
    increment_all();
    world_.object_store().end_checks();
    if (world_.prng().chance(3, 4)) {
      world_.object_store().begin_outage("");
    }
    await_replication();
    order_nodes();
    for (const std::string& name : nodes_) {
      world_.crash(name, CrashKind::power);
    }
    for (const std::string& name : nodes_) {
      recover_and_start(name);
    }
    check(/*is_shared=*/false);
    world_.object_store().end_faults();
    check(/*is_shared=*/true);
    world_.mark("cluster_recovered");
  }

 private:
  using Values = std::map<std::string, std::string>;
  struct Database {
    bool is_shared = false;
    Values values;
  };

  // Repeats the command for each counter until it has succeeded.
  Values ask_all(std::uint32_t database, const char* command) {
    constexpr std::size_t kCounters = 10;
    const base::Instant limit = world_.now() + base::Duration::seconds(120);
    Values values;
    std::string error;
    Client client(world_, "drill", world_.prng().next());
    client.prefer(nodes_.front());
    client.use_database(database);
    while (values.size() < kCounters && !world_.violation()) {
      const std::string key = fmt::format("register{}!drill", values.size());
      if (world_.now() >= limit) {
        world_.fail(
            fmt::format("I-O3: {} {} in database {} gives '{}'", command, key, database, error));
      } else if (client.in_flight() == 0) {
        client.send({command, key}, [&values, &error, key](const Reply& reply) {
          (reply.outcome == Outcome::ok ? values[key] : error) = reply.text;
        });
      }
      world_.run_for(base::Duration::milliseconds(5));
    }
    client.stop();
    return values;
  }

  void increment_all() {
    for (auto& [number, database] : databases_) {
      database.values = ask_all(number, "INCR");
    }
  }

  // Long enough for every replica to store the last write, but rarely for a checkpoint.
  void await_replication() {
    world_.run_for(base::Duration::milliseconds(200) + world_.options().link_latency_max * 4);
  }

  // The first replica of a shard wins, and one that is being moved may lack the last writes, so its
  // node is recovered last. Two such nodes may each hold the only current replica of the other's
  // shard, so the drill gives one of the moves time to end.
  void order_nodes() {
    const base::Instant limit = world_.now() + base::Duration::seconds(20);
    const auto is_current = [this](const std::string& name) { return has_only_voters(name); };
    while (std::ranges::partition(nodes_, is_current).size() > 1 && world_.now() < limit &&
           !world_.violation()) {
      world_.run_for(base::Duration::milliseconds(50));
    }
  }

  store::Store* store_of(const std::string& name) {
    node::Node* const node = world_.machine(name).node();
    return node == nullptr ? nullptr : node->store();
  }

  // A removed replica may not know of its removal, so the shard's other replicas are asked too.
  bool has_only_voters(const std::string& name) {
    store::Store* const own = store_of(name);
    if (own == nullptr) {
      return false;
    }
    const model::NodeId id = world_.machine(name).node()->id();
    for (const std::string& other : world_.present()) {
      store::Store* const store = store_of(other);
      for (const model::ShardId shard : own->shards()) {
        const replica::Replica* replica = store == nullptr ? nullptr : store->find(shard);
        if (shard != model::kMetaShard && replica != nullptr &&
            replica->applied() >= own->find(shard)->applied() &&
            std::ranges::count(replica->protocol().configuration().voters, id,
                               &model::Member::id) == 0) {
          return false;
        }
      }
    }
    return true;
  }

  base::Status recover(const std::string& name) {
    Machine& machine = world_.machine(name);
    sim_ports::SimExecutor executor(world_.scheduler(), machine.clock(), world_.prng().next());
    const auto files = machine.disk().open_process();
    const auto open_engine = [](port::FileSystem& disk, port::Executor& reactor) {
      return engine_memory::open(disk, reactor, {});
    };
    OSTRAKA_ASSIGN(const auto survivor,
                   node::Survivor::open(executor, *files, open_engine, {}, world_.prng().next()));
    survivor->set_stores(world_.object_store().opener_for(name));
    std::optional<base::Status> done;
    const auto on_done = [&done](base::Status status) { done = std::move(status); };
    name == nodes_.front() ? survivor->recover(on_done) : survivor->contribute(on_done);
    for (int i = 0; i < 1000 && !done.has_value() && !machine.disk().is_dead(); ++i) {
      world_.run_for(base::Duration::milliseconds(10));
    }
    if (!survivor->gaps().deferred.empty()) {
      world_.mark("log_deferred");
    }
    return done.value_or(base::fail(base::ErrorCode::io_error, "the command did not end"));
  }

  void recover_and_start(const std::string& name) {
    Machine& machine = world_.machine(name);
    machine.disk().crash_at_event(machine.disk().events() + 1 + world_.prng().below(80));
    base::Status status = recover(name);
    const bool has_died = machine.disk().is_dead();
    machine.disk().crash_at_event(UINT64_MAX);
    machine.disk().crash_power(world_.prng());
    if (has_died) {
      status = recover(name);
      machine.disk().crash_process();
    }
    node::Options options = node_settings(world_.options());
    options.advertise = name + ":7379";
    options.join = name == nodes_.front() ? "" : nodes_.front() + ":7379";
    // The first run may have lost power after its last step.
    if (status.has_value() || status.error().context.contains("needs no recovery")) {
      status = machine.start(
          std::move(options),
          [&world = world_](const std::string& who, const base::Error& reason) {
            world.fail(fmt::format("I-O3: {} ended itself: {}", who, reason.to_string()));
          },
          [](const std::string&, model::ShardId, model::LogIndex, std::uint64_t) {});
    }
    if (!status.has_value()) {
      machine.crash(CrashKind::process);
      world_.fail(fmt::format("I-O3: {} is not recovered: {}", name, status.error().to_string()));
    }
    world_.run_for(base::Duration::seconds(1));
  }

  void check(bool is_shared) {
    for (const auto& [number, database] : databases_) {
      if (database.is_shared != is_shared) {
        continue;
      }
      Values found = ask_all(number, "GET");
      for (const auto& [key, value] : database.values) {
        if (found[key] != value) {
          world_.fail(fmt::format(
              "I-O3: the recovery has changed a counter in database {}: {} was '{}' and is '{}'",
              number, key, value, found[key]));
        }
      }
    }
  }

  World& world_;
  std::vector<std::string> nodes_;  // the survivor is first
  std::map<std::uint32_t, Database> databases_;
};

}  // namespace

// A standby or a site would need its operator to pair it with the new cluster.
void run_recovery_drill(World& world) {
  if (!world.violation() && world.clusters().size() == 1) {
    RecoveryDrill(world).run();
  }
}

}  // namespace ostraka::sim::internal
