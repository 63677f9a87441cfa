// Test fixture: a gate in front of a router that answers at once, from values that the test sets.
#pragma once

#include "cluster/standby/sync/gate.h"
#include "cluster/standby/sync/mode_record.h"
#include "codec/changes/change_log.h"
#include "codec/cluster/directory.h"
#include "codec/command/result_value.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::standby::testing {

using base::Duration;
using codec::OpCode;

inline constexpr model::KeyspaceId kDatabase3{4};
inline constexpr model::KeyspaceId kOrders = model::kPartitionedFirst;  // split at "m"
inline constexpr model::KeyspaceId kCarts{kOrders.value() + 1};         // leaderless
inline constexpr model::KeyspaceId kSystemKeyspace{0xffff'0003U};

class FakeCluster final : public router::Router {
 public:
  [[nodiscard]] std::unique_ptr<router::Session> open_session() override {
    return std::make_unique<Session>(*this);
  }
  [[nodiscard]] std::unique_ptr<router::Transaction> begin_transaction() override {
    return std::make_unique<Session>(*this);
  }
  void wait(router::Waiter& /*waiter*/) override {}
  void leave(router::Waiter& /*waiter*/) override {}
  [[nodiscard]] base::WallTime log_time_now() override { return {}; }
  [[nodiscard]] bool refuse_write() override { return false; }
  [[nodiscard]] bool ready() const override { return true; }

  // Completes the oldest call on the key "slow".
  void finish_slow_call() {
    const auto [session, call] = slow_calls.front();
    slow_calls.pop_front();
    call->complete(base::ByteView("late"));
  }

  ModeRecord record;
  bool has_leader = true;
  std::function<codec::ChangeLogStatus(model::KeyspaceId, base::ByteView)> status_at =
      [](model::KeyspaceId keyspace, base::ByteView position) {
        return codec::ChangeLogStatus{.upper = keyspace == kOrders && position < "m" ? "m" : "",
                                      .now = 101,
                                      .latest_change = 100,
                                      .retention_ms = 1};
      };
  std::vector<std::pair<model::KeyspaceId, std::string>> queried;
  std::map<std::string, std::string> stored;  // in model::kStandbyKeyspace
  std::vector<router::Call*> executed;        // the calls of clients
  std::deque<std::pair<const router::Session*, router::Call*>> slow_calls;

 private:
  class Session final : public router::Transaction {
   public:
    explicit Session(FakeCluster& cluster) : cluster_(cluster) {}
    ~Session() override {
      for (const auto& slow : std::exchange(cluster_.slow_calls, {})) {
        slow.first == this ? slow.second->complete(base::fail(base::ErrorCode::cancelled))
                           : cluster_.slow_calls.push_back(slow);
      }
    }
    void submit(router::Call& call) override { cluster_.execute(*this, call); }
    void commit(router::Call& call) override {
      cluster_.executed.push_back(&call);
      call.complete(base::ByteView("done"));
    }
    [[nodiscard]] std::size_t in_flight() const override {
      return static_cast<std::size_t>(std::ranges::count_if(
          cluster_.slow_calls, [this](const auto& slow) { return slow.first == this; }));
    }

   private:
    FakeCluster& cluster_;
  };

  void execute(const Session& session, router::Call& call) {
    codec::Operation operation;
    ASSERT_TRUE(codec::CommandReader(call.command.view()).next(operation).value_or(false));
    std::string results;
    codec::ResultWriter out(results);
    if (operation.code == OpCode::change_log_status) {
      queried.emplace_back(operation.keyspace, operation.key);
      codec::write_change_log_status(status_at(operation.keyspace, operation.key), out);
    } else if (operation.keyspace == model::kDirectoryKeyspace) {
      if (!has_leader) {
        call.complete(base::fail(base::ErrorCode::no_leader));
        return;
      }
      out.bytes(codec::encode(
          model::StandbyRecord{.role = record.role, .pairing = encode(record.pairing)}));
      out.bytes(encode(record.confirmation));
    } else if (operation.keyspace == model::kStandbyKeyspace) {
      stored[std::string(operation.key)] = operation.value;
    } else if (operation.key == "slow") {
      slow_calls.emplace_back(&session, &call);
      return;
    } else {
      executed.push_back(&call);
      results = "done";
    }
    call.complete(base::ByteView(results));
  }
};

struct ClientCall final : router::Call {
  void complete(const base::Result<base::ByteView>& results) override {
    EXPECT_EQ(outcome, "pending") << "a call completes once";
    outcome = results.has_value() ? *results : base::name_of(results.error().code);
  }
  std::string outcome = "pending";
};

class FakeClusterTest : public ::testing::Test {
 protected:
  static constexpr PairId kPair{.id = 7, .term = 1};

  FakeClusterTest() { publish(); }

  // Copies the leader's record into the node's map.
  void publish() {
    model::Directory directory;
    directory.next_keyspace = model::KeyspaceId(kCarts.value() + 1);
    directory.keyspaces = {{.id = kOrders, .name = "orders", .database = 16, .spread = {}},
                           {.id = kCarts,
                            .name = "carts",
                            .database = 17,
                            .spread = {},
                            .replication = {.kind = model::ReplicationKind::leaderless}}};
    directory.shards.resize(2);
    directory.shards[0].bounds = {.keyspace = kOrders, .lower = "", .upper = "m"};
    directory.shards[1].bounds = {.keyspace = kOrders, .lower = "m", .upper = ""};
    directory.standby = {.role = cluster_.record.role, .pairing = encode(cluster_.record.pairing)};
    map_ = router::ShardMap(std::move(directory));
  }
  void confirm(codec::Timestamp applied, model::KeyspaceId consistent_below = kCarts) {
    cluster_.record.confirmation = {
        .pair = kPair, .applied = applied, .consistent_below = consistent_below};
    run();
  }
  void run(Duration span = Duration::milliseconds(200)) {
    scheduler_.run_until(scheduler_.now() + span);
  }
  ClientCall& make_call(const std::vector<codec::Operation>& operations) {
    ClientCall& call = calls_.emplace_back();
    codec::CommandBuilder command;
    for (const codec::Operation& operation : operations) {
      command.add(operation);
    }
    call.read_only = command.is_read_only();
    call.command = base::Buffer::take(command.take());
    call.deadline = base::Instant::never();
    return call;
  }
  // The result follows the outcome of the call.
  const std::string& send(router::Session& session, OpCode code, model::KeyspaceId keyspace,
                          base::ByteView key = "k") {
    ClientCall& call = make_call({{.code = code, .keyspace = keyspace, .key = key}});
    session.submit(call);
    return call.outcome;
  }

  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor executor_{scheduler_, clock_, 1};
  FakeCluster cluster_;
  router::ShardMap map_;
  const LocalCluster local_{.executor = executor_,
                            .router = cluster_,
                            .map = [this]() -> const router::ShardMap& { return map_; }};
  std::deque<ClientCall> calls_;
};

}  // namespace ostraka::standby::testing
