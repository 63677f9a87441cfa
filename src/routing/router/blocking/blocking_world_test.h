// Fixture for the tests of blocking commands: a state machine with awaited keys, written directly.
#pragma once

#include "codec/cluster/directory.h"
#include "codec/command/operation.h"
#include "codec/etcd/command.h"
#include "codec/log/entry.h"
#include "codec/types/collection.h"
#include "platform/engine_memory/engine_memory.h"
#include "platform/sim_ports/sim_disk.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"
#include "storage/kv/state_machine.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::router::testing {

inline constexpr model::KeyspaceId kWaitKeyspace{1};
inline constexpr model::KeyspaceId kEtcdKeyspace = model::kPartitionedFirst;

[[nodiscard]] inline std::string push_of(std::string_view key, std::uint32_t flags = 0) {
  std::string items;
  codec::append_item(items, "x");
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::list_push,
               .keyspace = kWaitKeyspace,
               .flags = flags,
               .key = key,
               .value = items});
  return command.take();
}

class WaitedState final : private kv::ApplyListener {
 public:
  // An etcd keyspace needs a shard of its own.
  explicit WaitedState(bool is_etcd = false)
      : machine_(model::ShardId(1), *engine_, kv::SessionLimits(),
                 {.learns_bounds = is_etcd, .write_behind_bytes = 0}) {
    EXPECT_TRUE(machine_.load().has_value());
    if (is_etcd) {
      std::string bounds;
      codec::encode_bounds({.keyspace = kEtcdKeyspace,
                            .partition = model::Partition::range,
                            .lower = {},
                            .upper = {}},
                           bounds);
      apply(codec::EntryType::define_shard, bounds);
    }
  }

  [[nodiscard]] kv::StateMachine& machine() { return machine_; }
  // Numbers of awaited keys that were written since the last call.
  std::vector<std::uint64_t> take_written() { return std::exchange(written_, {}); }

  void push(std::string_view key) {
    std::string items;
    codec::append_item(items, "x");
    apply(
        {.code = codec::OpCode::list_push, .keyspace = kWaitKeyspace, .key = key, .value = items});
  }
  void pop(std::string_view key) {
    apply({.code = codec::OpCode::list_pop,
           .keyspace = kWaitKeyspace,
           .flags = codec::kElementSingle,
           .key = key});
  }
  void set(std::string_view key) {
    apply({.code = codec::OpCode::set, .keyspace = kWaitKeyspace, .key = key, .value = "v"});
  }
  void write_etcd(etcd::CommandKind kind, base::ByteView request) {
    apply(codec::EntryType::commands,
          etcd::encode_shard_command(kEtcdKeyspace, {.kind = kind, .request = request}));
  }

 private:
  void apply(const codec::Operation& operation) {
    codec::CommandBuilder command;
    command.add(operation);
    apply(codec::EntryType::commands, command.take());
  }
  void apply(codec::EntryType type, base::ByteView body) {
    std::string payload;
    codec::EntryBuilder builder(payload);
    builder.begin({.type = type,
                   .session = {},
                   .first_serial = {},
                   .acknowledged = {},
                   .log_time = base::WallTime::from_milliseconds(1)});
    builder.add_command(body);
    builder.finish();
    const port::LogEntry entry{.meta = {.index = machine_.applied().next(), .term = model::Term(1)},
                               .payload = base::Buffer::take(std::move(payload))};
    EXPECT_TRUE(machine_.apply({&entry, 1}, *this).has_value());
  }
  void on_result(model::SessionId, model::Serial,
                 const base::Result<base::ByteView>& results) override {
    EXPECT_TRUE(results.has_value());
  }
  void on_state_hash(model::LogIndex, std::uint64_t) override {}
  void on_awaited(const std::vector<std::uint64_t>& keys) override {
    written_.insert(written_.end(), keys.begin(), keys.end());
  }

  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor executor_{scheduler_, clock_, 1};
  sim_ports::SimDisk disk_;
  std::unique_ptr<port::FileSystem> files_ = disk_.open_process();
  std::unique_ptr<port::Engine> engine_ = engine_memory::open(*files_, executor_, {}).value();
  kv::StateMachine machine_;
  std::vector<std::uint64_t> written_;
};

}  // namespace ostraka::router::testing
