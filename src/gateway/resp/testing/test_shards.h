// Fake sharded keyspaces for gateway tests. Scans stop at shard boundaries, and a write that spans
// two shards aborts the test. Each keyspace has one state machine; the boundaries are only
// simulated, so a test can move them freely.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/log/entry.h"
#include "gateway/resp/cluster/cluster_view.h"
#include "model/shard.h"
#include "port/engine.h"
#include "routing/router/blocking/blocked_clients.h"
#include "routing/router/router.h"
#include "storage/kv/state_machine.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp::testing {

// A state machine and its log: every write is applied at once.
class ShardState final : private kv::ApplyListener {
 public:
  ShardState(model::ShardId shard, port::Engine& engine, kv::StateMachineOptions options = {});

  void advance_time(std::int64_t now_ms) { append(codec::EntryType::advance_time, {}, now_ms); }
  void raise_version(model::ClusterVersion version, std::int64_t now_ms);
  void define(const model::ShardBounds& bounds);
  base::Result<std::string> write(base::ByteView command, std::int64_t now_ms);
  base::Status read(base::ByteView command, std::string& results) {
    return machine_.read(command, results);
  }

  base::Status write_out() { return machine_.write_out(); }

  // The clients blocked on this shard's keys.
  router::BlockedClients& room() { return room_; }

 private:
  void on_awaited(const std::vector<std::uint64_t>& keys) override { room_.on_written(keys); }
  void on_result(model::SessionId session, model::Serial serial,
                 const base::Result<base::ByteView>& results) override;
  void on_state_hash(model::LogIndex /*index*/, std::uint64_t /*hash*/) override {}
  void append(codec::EntryType type, base::ByteView command, std::int64_t now_ms);

  kv::StateMachine machine_;
  router::BlockedClients room_{[this] { return &machine_; }};
  model::LogIndex last_;
  base::Result<std::string> result_;
};

// Databases of a fresh ShardedKeyspaces.
inline constexpr std::uint32_t kRangeDatabase = 17;
inline constexpr std::uint32_t kSlotsDatabase = 18;

class ShardedKeyspaces {
 public:
  // `meta_shard` holds the unsharded databases. Both arguments must outlive this object.
  ShardedKeyspaces(port::Engine& engine, ShardState& meta_shard);

  // The end positions of all shards except the last, in order.
  std::vector<std::string>& ends(std::uint32_t database) { return sharded_.at(database).ends; }
  void drop(std::uint32_t database) { sharded_.erase(database); }
  // Creates a keyspace with one shard.
  void create(std::uint32_t database, model::Partition partition, bool is_etcd = false);

  [[nodiscard]] std::optional<router::Database> database(std::uint32_t number) const;
  // Whether the command accesses a sharded keyspace.
  [[nodiscard]] static bool concerns(base::ByteView command);
  base::Result<std::string> read(base::ByteView command);
  base::Result<std::string> write(base::ByteView command, std::int64_t now_ms);
  void advance_time(std::int64_t now_ms);
  // Returns null if the keyspace is not a sharded keyspace.
  ShardState* state_of(model::KeyspaceId keyspace);

 private:
  struct ShardedKeyspace {
    router::Database database;
    std::vector<std::string> ends;
    std::unique_ptr<ShardState> state;
  };
  ShardedKeyspace* find(model::KeyspaceId keyspace);
  static base::Status walk(const ShardedKeyspace& sharded, codec::Operation operation,
                           std::string& results);

  port::Engine& engine_;
  ShardState& meta_shard_;
  std::map<std::uint32_t, ShardedKeyspace> sharded_;
  std::uint32_t next_keyspace_ = model::kPartitionedFirst.value();
};

// The cluster view of one of three nodes, "aaa…" to "ccc…". The first two are leaders.
class ScriptedView final : public ClusterView {
 public:
  ScriptedView(const router::Router& router, std::size_t self);
  std::optional<model::KeyspaceId> keyspace() const override;
  const SlotMap& slots() const override { return map; }

  SlotMap map;

 private:
  const router::Router& router_;
};

}  // namespace ostraka::gateway::resp::testing
