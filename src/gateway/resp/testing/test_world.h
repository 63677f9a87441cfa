// Fixture for gateway tests: a server on the simulated network, clients, and a single-node router
// that applies operations to the real state machine on the memory engine.
#pragma once

#include "gateway/resp/pubsub/channels.h"
#include "gateway/resp/pubsub/keyspace_notifier.h"
#include "gateway/resp/script/script_runner.h"
#include "gateway/resp/server.h"
#include "gateway/resp/testing/test_shards.h"
#include "platform/engine_memory/engine_memory.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_network.h"
#include "platform/sim_ports/sim_reactor_group.h"
#include "platform/sim_ports/sim_scheduler.h"
#include "port/file_system.h"
#include "routing/router/router.h"
#include "storage/kv/dump.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp::testing {

// A file system without files: the memory engine starts empty and is never flushed.
class NoFiles final : public port::FileSystem {
 public:
  base::Result<std::unique_ptr<port::File>> open(const std::string& path,
                                                 port::OpenMode mode) override;
  base::Result<bool> exists(const std::string& path) override;
  base::Result<std::vector<std::string>> list(const std::string& folder) override;
  base::Status make_directory(const std::string& path) override;
  base::Status rename(const std::string& from, const std::string& to) override;
  base::Status remove(const std::string& path) override;
  base::Status remove_tree(const std::string& path) override;
  base::Status sync_directory(const std::string& folder) override;
  base::Status lock() override { return {}; }
  base::Result<std::uint64_t> free_bytes() override { return std::uint64_t{1} << 40U; }
  std::string root() const override { return {}; }
};

// Applies every write at once, in the order of submission; answers at once, or in a later turn.
class StateRouter final : public router::Router {
 public:
  explicit StateRouter(port::Executor& executor, kv::KeyWatcher* watcher = nullptr);
  ~StateRouter() override;

  std::unique_ptr<router::Session> open_session() override;
  void wait(router::Waiter& waiter) override;
  void leave(router::Waiter& waiter) override;
  [[nodiscard]] std::size_t waiters() const { return waiters_.size(); }
  [[nodiscard]] std::size_t open_sessions() const { return sessions_.size(); }
  base::WallTime log_time_now() override { return base::WallTime::from_milliseconds(now_ms); }
  bool refuse_write() override { return is_overloaded; }
  bool ready() const override { return true; }
  std::optional<router::Database> database(std::uint32_t number) const override {
    return number < router::kDefaultDatabases ? Router::database(number) : sharded.database(number);
  }

  bool knows_databases() const override { return !is_new; }

  bool is_new = false;  // a new node, which may not know every database

  // Log time of the next entries, from which TTLs are counted.
  std::int64_t now_ms = 1'700'000'000'000;
  // Moves log time, as a leader does for an idle shard.
  void advance(std::int64_t ms);
  // The unsharded databases begin at the first cluster version, whatever TestInfo says.
  void raise_version(model::ClusterVersion version) { meta_shard_.raise_version(version, now_ms); }

  bool is_overloaded = false;
  bool answer_later = false;  // in a separate turn
  bool hold = false;          // no answers until release()
  void release();
  bool loses_wakeups = false;  // as if the leader were too far away for them to arrive in time
  // Called before each call. If it returns an error, the call fails with it and has no effect.
  std::function<std::optional<base::Error>(const router::Call&)> before_call;
  bool omits_write_results = false;  // a write succeeds without results, and has no effect
  std::vector<router::Consistency> read_consistency;  // of every read so far
  std::uint64_t writes = 0;                           // entries of commands so far
  // Runs scripts, whose writes are applied immediately. Null: script calls fail as malformed.
  port::ScriptRunner* scripts = nullptr;
  base::Result<std::unique_ptr<kv::Dump>> dump();

 private:
  class StateSession;
  class AppliedState;
  base::Result<std::string> run(const router::Call& call);
  base::Result<std::string> run_script(base::ByteView command);
  base::Result<std::string> write(base::ByteView command);
  base::Result<std::string> read(base::ByteView command);
  ShardState& state_of(const router::Waiter& waiter);
  // Wakes blocked clients in a separate turn.
  void call_waiters(ShardState& state);

  port::Executor& executor_;
  NoFiles files_;
  std::unique_ptr<port::Engine> engine_;
  ShardState meta_shard_;
  std::vector<StateSession*> sessions_;
  std::map<std::uint64_t, router::Waiter*> waiters_;  // by their numbers
  std::uint64_t last_waiter_ = 0;
  std::shared_ptr<int> alive_ = std::make_shared<int>();

 public:
  ShardedKeyspaces sharded;
};

class TestInfo final : public ServerInfo {
 public:
  ServerFacts facts() override { return facts_; }
  model::ClusterVersion cluster_version() override { return version; }

  bool is_catching_up() override { return catching_up; }
  base::Result<std::unique_ptr<DumpRequest>> ask_for_dump() override;

  model::ClusterVersion version = model::kClusterVersionNewest;
  bool catching_up = false;
  std::function<base::Result<std::unique_ptr<kv::Dump>>()> dump;

 private:
  ServerFacts facts_{.version = "0.0.0",
                     .node_name = "n1",
                     .run_id = std::string(40, '0'),
                     .role = "leader",
                     .leader_name = "n1",
                     .executable = "ostraka",
                     .config_file = "",
                     .nodes = 3,
                     .acknowledging_replicas = 1};
};

class World;

class Client final : public port::StreamHandler {
 public:
  explicit Client(World& world) : world_(world) {}
  // Sends, runs the world for a while, and returns what has arrived since the last call.
  std::string ask(const std::string& bytes);
  // Sends a command given as space-separated arguments; '' is the empty argument.
  std::string command(const std::string& args);
  std::string command(const std::vector<std::string>& args);
  void send(const std::string& bytes);
  std::string take();
  [[nodiscard]] bool is_closed() const { return closed_; }
  void stop_reading() { stream_->pause_reading(); }
  void read_on() { stream_->resume_reading(); }
  void close() { stream_->abort(); }

  std::size_t on_bytes(base::ByteView bytes) override;
  void on_closed(const base::Error& reason) override;

 private:
  friend class World;
  World& world_;
  std::unique_ptr<port::Stream> stream_;
  std::string received_;
  bool closed_ = false;
};

class World {
 public:
  explicit World(Options options = {}, std::uint64_t seed = 1, std::size_t reactors = 1);
  ~World();
  // A connected client.
  std::unique_ptr<Client> connect();
  void run(base::Duration duration);
  // Runs until only timers remain.
  void settle() { run(base::Duration::milliseconds(50)); }
  // Another server (node) on the same state.
  void add_server(Options options);

  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimFabric fabric;
  sim_ports::SimExecutor executor;
  sim_ports::SimNetwork network;
  sim_ports::SimReactorGroup group;
  std::unique_ptr<port::Network> relayed;  // the servers' network; null with one reactor
  Channels channels;                       // of the first server
  Tracking tracking;                       // of the first server
  KeyspaceNotifier news;                   // feeds `channels` and `tracking`
  StateRouter router;
  TestInfo info;
  std::unique_ptr<port::Interpreter> interpreter;
  std::unique_ptr<ScriptRunner> scripts;
  std::vector<std::unique_ptr<Server>> servers;
  std::size_t connect_to = 0;  // which server the next client gets

  Server& server() { return *servers.front(); }

 private:
  sim_ports::SimExecutor client_executor_;
  sim_ports::SimNetwork client_network_;
};

// Encodes the arguments as a RESP array of bulk strings.
[[nodiscard]] std::string encode(const std::vector<std::string>& args);
[[nodiscard]] std::vector<std::string> split(const std::string& args);
// The bulk strings of a reply, with all arrays flattened.
[[nodiscard]] std::vector<std::string> strings_of(const std::string& reply);

}  // namespace ostraka::gateway::resp::testing
