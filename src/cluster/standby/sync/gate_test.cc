#include "cluster/standby/sync/gate.h"

#include "base/plant_bug.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/sync/fake_cluster_test.h"
#include "codec/etcd/command.h"

#include <gmock/gmock.h>

namespace ostraka::standby::testing {
namespace {

using model::ClusterRole;
using ::testing::ElementsAre;
using ::testing::Pair;

class GateTest : public FakeClusterTest {
 protected:
  using FakeClusterTest::send;
  const std::string& send(OpCode code, model::KeyspaceId keyspace, base::ByteView key = "k") {
    return send(*session_, code, keyspace, key);
  }
  const std::string& send_etcd(etcd::CommandKind kind) {
    ClientCall& call = make_call({});
    call.command = base::Buffer::take(etcd::encode_shard_command(kOrders, {.kind = kind}));
    session_->submit(call);
    return call.outcome;
  }
  const std::string& commit(router::Transaction& transaction) {
    ClientCall& call = make_call({});
    transaction.commit(call);
    return call.outcome;
  }
  void turn_on(bool needs_lock = false) {
    cluster_.record.pairing = {.pair = kPair, .sync = SyncMode::on};
    confirm(99);
    gate_.set_policy({.holds_writes = true, .pair_id = kPair.id, .needs_lock = needs_lock});
  }

  bool holds_lock_ = true;
  ReplyHolder holder_{local_, [](const ModeRecord&) {}, {.replies_max = 4}};
  Gate gate_{local_, holder_, [this] { return holds_lock_; }};
  std::unique_ptr<router::Session> session_ = gate_.open_session();
};

TEST_F(GateTest, PassesTheCallItselfWhileTheClusterIsNotPaired) {
  EXPECT_EQ(send(OpCode::set, kOrders), "done");
  EXPECT_THAT(cluster_.executed, ElementsAre(&calls_.back()));
}

TEST_F(GateTest, AStandbyRefusesWritesAndPassesWhatReadsNeed) {
  gate_.set_policy({.role = ClusterRole::standby});
  for (const model::KeyspaceId keyspace : {kDatabase3, kOrders, kCarts, model::kFunctionKeyspace}) {
    EXPECT_EQ(send(OpCode::set, keyspace), "read_only");
    EXPECT_EQ(send(OpCode::flush_keyspace, keyspace), "read_only");
  }
  EXPECT_EQ(send_etcd(etcd::CommandKind::lease_keep_alive), "read_only");
  EXPECT_TRUE(cluster_.executed.empty());
  for (const OpCode code : {OpCode::get, OpCode::check_version, OpCode::touch, OpCode::run_script,
                            OpCode::retain_history, OpCode::choose_snapshot_timestamp}) {
    EXPECT_EQ(send(code, kOrders), "done") << static_cast<int>(code);
  }
  EXPECT_EQ(send(OpCode::set, kSystemKeyspace), "done");

  ClientCall& mixed = make_call({{.code = OpCode::set, .keyspace = kSystemKeyspace},
                                 {.code = OpCode::remove, .keyspace = kOrders},
                                 {.code = OpCode::get, .keyspace = kOrders}});
  session_->submit(mixed);
  EXPECT_EQ(mixed.outcome, "read_only");
}

TEST_F(GateTest, RefusesReadsOfPartsWithoutACopyAndOfAFencedCluster) {
  gate_.set_policy({.role = ClusterRole::standby, .loading = {kMetaPart}});
  EXPECT_EQ(send(OpCode::get, kDatabase3), "loading");
  EXPECT_EQ(send(OpCode::get, kSystemKeyspace), "done");
  EXPECT_EQ(send(OpCode::get, kOrders), "done");
  gate_.set_policy({.role = ClusterRole::fenced});
  EXPECT_EQ(send(OpCode::get, kCarts), "loading");
  EXPECT_EQ(send(OpCode::run_script, kOrders), "loading");
}

TEST_F(GateTest, ATransactionDoesNotCommitWithoutARefusedCall) {
  gate_.set_policy({.role = ClusterRole::demoting});
  const std::unique_ptr<router::Transaction> transaction = gate_.begin_transaction();
  EXPECT_EQ(send(*transaction, OpCode::set, kOrders), "read_only");
  gate_.set_policy({});
  EXPECT_EQ(commit(*transaction), "read_only");
  EXPECT_TRUE(cluster_.executed.empty());
}

TEST_F(GateTest, HoldsAWriteUntilItsShardsLatestChangeIsConfirmed) {
  turn_on();
  const std::string& write = send(OpCode::set, kOrders, "x");
  EXPECT_EQ(send(OpCode::get, kOrders), "done");
  run();
  EXPECT_EQ(write, "pending");
  EXPECT_EQ(session_->in_flight(), 1U);
  EXPECT_THAT(cluster_.queried, ElementsAre(Pair(kOrders, "m")));
  confirm(100);
  EXPECT_EQ(write, "done");
  EXPECT_EQ(session_->in_flight(), 0U);
}

TEST_F(GateTest, ThePlantedBugAcknowledgesEarly) {
  const base::PlantBug bug(base::PlantedBug::standby_acknowledges_early);
  turn_on();
  EXPECT_EQ(send(OpCode::set, kOrders), "done");
}

TEST_F(GateTest, DoesNotHoldWhatTheStandbyNeedsNoCopyOf) {
  turn_on();
  EXPECT_EQ(send(OpCode::set, kCarts), "done");
  EXPECT_EQ(send(OpCode::set, kSystemKeyspace), "done");
  EXPECT_EQ(send_etcd(etcd::CommandKind::lease_keep_alive), "done");
  EXPECT_EQ(send_etcd(etcd::CommandKind::lease_grant), "pending");
}

TEST_F(GateTest, IgnoresAConfirmationOfAnotherTerm) {
  turn_on();
  ++cluster_.record.pairing.pair.term;
  const std::string& write = send(OpCode::set, kDatabase3);
  confirm(100);
  EXPECT_EQ(write, "pending");
}

TEST_F(GateTest, AWriteToANewKeyspaceWaitsForItsCopyAndDelaysNoOtherWrite) {
  turn_on();
  const std::string& in_new_keyspace = send(OpCode::set, kOrders);
  const std::string& in_old_keyspace = send(OpCode::set, kDatabase3);
  confirm(100, kOrders);
  EXPECT_EQ(in_new_keyspace, "pending");
  EXPECT_EQ(in_old_keyspace, "done");
  confirm(100);
  EXPECT_EQ(in_new_keyspace, "done");
}

TEST_F(GateTest, WaitsForIntentsThatAreAsOldAsTheWriteButNotForLaterIntents) {
  turn_on();
  codec::ChangeLogStatus status{
      .now = 90, .oldest_pending = 90, .latest_change = 80, .retention_ms = 1};
  cluster_.status_at = [&status](model::KeyspaceId, base::ByteView) { return status; };
  const std::string& write = send(OpCode::set, kDatabase3);
  run();
  EXPECT_EQ(write, "pending");
  status = {.now = 130, .oldest_pending = 120, .latest_change = 110, .retention_ms = 1};
  confirm(109);
  EXPECT_EQ(write, "pending");
  confirm(110);
  EXPECT_EQ(write, "done");
}

TEST_F(GateTest, AWriteThatPrecedesTheStreamWaitsForTheStartOfTheStream) {
  turn_on();
  codec::ChangeLogStatus status{.now = 90};
  cluster_.status_at = [&status](model::KeyspaceId, base::ByteView) { return status; };
  const std::string& write = send(OpCode::set, kDatabase3);
  run();
  status = {.now = 130, .complete_after = 120, .retention_ms = 1};
  confirm(119);
  EXPECT_EQ(write, "pending");
  confirm(120);
  EXPECT_EQ(write, "done");
}

TEST_F(GateTest, FollowsASplitThatTheMapDoesNotShow) {
  turn_on();
  cluster_.status_at = [](model::KeyspaceId, base::ByteView position) {
    return codec::ChangeLogStatus{.upper = position < "f" ? "f" : "m",
                                  .latest_change = position < "f" ? 50 : 200,
                                  .retention_ms = 1};
  };
  const std::string& write = send(OpCode::set, kOrders, "k");
  confirm(199);
  EXPECT_EQ(write, "pending");
  EXPECT_THAT(cluster_.queried, ElementsAre(Pair(kOrders, ""), Pair(kOrders, "f")));
}

TEST_F(GateTest, AScriptWaitsForEveryFollowedShard) {
  turn_on();
  const std::string& script = send(OpCode::run_script, kDatabase3);
  run();
  EXPECT_EQ(script, "pending");
  EXPECT_EQ(cluster_.queried.size(), 16U + 1 + 2);
}

TEST_F(GateTest, HoldsTheCommitOfATransactionThatMayHaveWritten) {
  const std::unique_ptr<router::Transaction> older = gate_.begin_transaction();
  EXPECT_EQ(send(*older, OpCode::set, kOrders), "done");
  turn_on();
  const std::unique_ptr<router::Transaction> reader = gate_.begin_transaction();
  const std::unique_ptr<router::Transaction> writer = gate_.begin_transaction();
  EXPECT_EQ(send(*reader, OpCode::get, kOrders), "done");
  EXPECT_EQ(send(*writer, OpCode::set, kOrders), "done");
  EXPECT_EQ(commit(*reader), "done");
  const std::string& first = commit(*older);
  const std::string& second = commit(*writer);
  run();
  EXPECT_EQ(first + second, "pendingpending");
  confirm(100);
  EXPECT_EQ(first + second, "donedone");
}

TEST_F(GateTest, ASilentStandbyGivesUnknownOutcomesAndThenRefusals) {
  turn_on();
  const std::string& write = send(OpCode::set, kOrders);
  run(Duration::milliseconds(4900));
  EXPECT_EQ(write, "pending");
  run();
  EXPECT_EQ(write, "unknown_outcome");
  run(Duration::seconds(60));
  EXPECT_EQ(send(OpCode::set, kOrders), "no_quorum");
  EXPECT_EQ(cluster_.executed.size(), 1U);
  EXPECT_EQ(send(OpCode::get, kOrders), "done");
  EXPECT_EQ(send(OpCode::set, kCarts), "done");

  confirm(100);
  const std::string& later = send(OpCode::set, kOrders);
  run();
  EXPECT_EQ(later, "done");
}

TEST_F(GateTest, RefusesWritesAboveTheLimitUntilASessionEnds) {
  turn_on();
  std::unique_ptr<router::Session> other = gate_.open_session();
  const std::string& slow = send(*other, OpCode::set, kOrders, "slow");
  for (int i = 0; i < 4; ++i) {
    EXPECT_EQ(send(*other, OpCode::set, kOrders), "pending");
  }
  const std::string& held = calls_.back().outcome;
  EXPECT_EQ(send(OpCode::set, kOrders), "busy");
  other.reset();
  EXPECT_EQ(slow + held, "cancelledcancelled");
  EXPECT_EQ(send(OpCode::set, kOrders), "pending");
}

TEST_F(GateTest, AChangeOfModeOrRoleDecidesTheHeldWrites) {
  const auto outcome_after = [this](ClusterRole role, const Pairing& pairing) {
    cluster_.record.role = ClusterRole::primary;
    turn_on();
    const std::string& write = send(OpCode::set, kOrders);
    run();
    cluster_.record = {.role = role, .pairing = pairing};
    run();
    return write;
  };
  const Pairing next_term{.pair = {.id = kPair.id, .term = 2}, .sync = SyncMode::starting};
  EXPECT_EQ(outcome_after(ClusterRole::primary, {.pair = kPair}), "done");
  EXPECT_EQ(outcome_after(ClusterRole::standby, next_term), "done");
  EXPECT_EQ(outcome_after(ClusterRole::fenced, next_term), "unknown_outcome");
  EXPECT_EQ(outcome_after(ClusterRole::standby, {.pair = {.id = 8, .term = 2}}), "unknown_outcome");
  EXPECT_EQ(outcome_after(ClusterRole::demoting, {.pair = kPair, .sync = SyncMode::on}), "pending");
}

TEST_F(GateTest, ChecksTheLockAgainWhenACallCompletes) {
  turn_on(/*needs_lock=*/true);
  const std::string& read = send(OpCode::get, kOrders, "slow");
  const std::string& write = send(OpCode::set, kOrders, "slow");
  holds_lock_ = false;
  cluster_.finish_slow_call();
  cluster_.finish_slow_call();
  EXPECT_EQ(read, "lock_not_held");
  EXPECT_EQ(write, "unknown_outcome");
  EXPECT_EQ(send(OpCode::set, kCarts), "lock_not_held");
  EXPECT_TRUE(cluster_.executed.empty());
}

}  // namespace
}  // namespace ostraka::standby::testing
