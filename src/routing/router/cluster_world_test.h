// Test fixture: a ClusterRouter over scripted shards.
#pragma once

#include "base/assert.h"
#include "codec/cluster/directory.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "routing/router/cluster_router.h"
#include "routing/router/router_world_test.h"
#include "routing/router/transaction_layer.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::router::testing {

inline constexpr model::KeyspaceId kMetaShardKeyspace{1};
inline constexpr model::KeyspaceId kRange{0x1'0000U};  // database 16

class ScriptedShards final : public ShardAccess {
 public:
  Shard& at(model::ShardId shard) override { return (*this)[shard.value()]; }
  ScriptedShard& operator[](std::uint64_t shard) { return shards_[shard]; }

 private:
  std::map<std::uint64_t, ScriptedShard> shards_;
};

// The router's tests run below the cluster version that has transactions. A command that starts a
// transaction anyway aborts the test.
class NoTransactions final : public TransactionLayer {
 public:
  static std::unique_ptr<TransactionLayer> make(const TransactionHost& /*host*/) {
    return std::make_unique<NoTransactions>();
  }

  std::shared_ptr<CommandTransaction> make_command_transaction(const RoutedCall& /*routed*/,
                                                               OnAnswer /*done*/) override {
    OSTRAKA_UNREACHABLE("a test of the router has started a transaction");
  }
  std::unique_ptr<Transaction> begin_transaction() override { return nullptr; }
  std::unique_ptr<Transaction> begin_pessimistic(
      const std::shared_ptr<TxnPriority>& /*txn_priority*/) override {
    return nullptr;
  }
  std::unique_ptr<Transaction> begin_snapshot(std::optional<base::WallTime> /*at*/,
                                              base::Duration /*time_max*/) override {
    return nullptr;
  }
  void on_leading(model::ShardId /*shard*/) override {}
  void on_unresolved_txns(model::ShardId /*shard*/) override {}
  bool kill_scripts() override { return false; }
};

// A shard of kRange and its lower bound.
struct ShardBoundary {
  std::uint64_t shard = 0;
  std::string lower;
};

[[nodiscard]] inline std::shared_ptr<ShardMap> map_of(const std::vector<ShardBoundary>& cuts) {
  model::Directory directory;
  if (!cuts.empty()) {
    model::KeyspaceRecord& keyspace = directory.keyspaces.emplace_back();
    keyspace.id = kRange;
    keyspace.database = 16;
  }
  for (std::size_t i = 0; i < cuts.size(); ++i) {
    model::ShardRecord& shard = directory.shards.emplace_back();
    shard.id = model::ShardId(cuts[i].shard);
    shard.bounds = {.keyspace = kRange,
                    .lower = cuts[i].lower,
                    .upper = i + 1 == cuts.size() ? "" : cuts[i + 1].lower};
  }
  codec::sort_directory(directory);
  return std::make_shared<ShardMap>(std::move(directory));
}

[[nodiscard]] inline std::string command_of(const std::vector<codec::Operation>& operations) {
  codec::CommandBuilder builder;
  for (const codec::Operation& operation : operations) {
    builder.add(operation);
  }
  return builder.take();
}

[[nodiscard]] inline std::string set(std::string_view key, std::string_view value = "v",
                                     model::KeyspaceId keyspace = kRange) {
  return command_of(
      {{.code = codec::OpCode::set, .keyspace = keyspace, .key = key, .value = value}});
}

[[nodiscard]] inline std::string get(std::string_view key, model::KeyspaceId keyspace = kRange) {
  return command_of({{.code = codec::OpCode::get, .keyspace = keyspace, .key = key}});
}

[[nodiscard]] inline std::string text(std::string_view value) {
  std::string results;
  codec::ResultWriter(results).bytes(value);
  return results;
}

[[nodiscard]] inline std::string nil() {
  std::string results;
  codec::ResultWriter(results).nil();
  return results;
}

[[nodiscard]] inline std::string wrong_shard() {
  std::string results;
  codec::ResultWriter(results).failure(codec::Failure::wrong_shard);
  return results;
}

class ClusterRouterTest : public ::testing::Test {
 protected:
  ClusterRouterTest() { make_router({}); }

  void make_router(RouterOptions options) {
    sessions_.clear();
    router_.reset();
    options.shard = kShard;
    options.self = kSelf;
    options.seed = 7;
    router_ = std::make_unique<ClusterRouter>(executor_, shards_, transport_, options,
                                              &NoTransactions::make);
    router_->set_map(map_of({{.shard = 2, .lower = ""}, {.shard = 3, .lower = "m"}}));
  }

  void run(Duration duration = Duration::milliseconds(1)) {
    scheduler_.run_until(scheduler_.now() + duration);
  }

  // Answers a pending session registration, if there is one.
  void register_at(std::uint64_t shard) {
    run();
    ASSERT_FALSE(shards_[shard].registered.empty()) << shard;
    answer(shard, 0, "");
    run();
  }
  void answer(std::uint64_t shard, std::uint64_t serial, const std::string& text) {
    router_->on_result(model::ShardId(shard), shards_[shard].registered.back(),
                       model::Serial(serial), base::ByteView(text));
  }
  // All commands that the shard has received, in order.
  std::vector<std::string> given(std::uint64_t shard) {
    std::vector<std::string> commands;
    for (const ScriptedShard::Batch& batch : shards_[shard].batches) {
      commands.insert(commands.end(), batch.commands.begin(), batch.commands.end());
    }
    return commands;
  }

  TestCall& submit(Session& to, const std::string& command, bool read_only = false) {
    calls_.push_back(std::make_unique<TestCall>());
    TestCall& call = *calls_.back();
    call.command = base::Buffer::copy(command);
    call.read_only = read_only;
    call.deadline = executor_.now() + Duration::seconds(5);
    to.submit(call);
    return call;
  }
  Session& open() {
    sessions_.push_back(router_->open_session());
    return *sessions_.back();
  }

  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor executor_{scheduler_, clock_, 1};
  ScriptedShards shards_;
  SilentTransport transport_;
  std::vector<std::unique_ptr<TestCall>> calls_;
  std::unique_ptr<ClusterRouter> router_;
  std::vector<std::unique_ptr<Session>> sessions_;
};

}  // namespace ostraka::router::testing
