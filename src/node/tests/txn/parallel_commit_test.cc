// Tests parallel commit with a participant that does not answer, and with many participants.
#include "codec/txn/transaction.h"
#include "node/tests/fixtures/redis_world_test.h"
#include "storage/kv/unresolved_txns.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {
namespace {

class ParallelCommitTest : public RedisWorldTest {
 protected:
  // A key in the machine's only shard of database 18; empty while it has no such shard.
  std::string key_at(std::size_t machine) {
    const auto database = machines_[machine]->node->router()->database(18);
    for (const model::ShardId shard : pieces(machine)) {
      const auto& bounds = machines_[machine]->node->store()->find(shard)->state_machine().bounds();
      if (database.has_value() && bounds.has_value() && bounds->keyspace == database->keyspace) {
        return bounds->lower + "!";
      }
    }
    return {};
  }
};

TEST_F(ParallelCommitTest, OneRefusalFreesWhatIsPreparedThoughAnotherShardIsSilent) {
  create(R"("name":"lone","database":18,"partition":"range","split_at":["b","c"],"replicas":1)");
  ASSERT_TRUE(
      run_until([this] { return !key_at(0).empty() && !key_at(1).empty() && !key_at(2).empty(); }));
  const std::string free = key_at(0);
  const std::string taken = key_at(1);
  const std::string silent = key_at(2);
  ASSERT_EQ(say(0, "SELECT 18"), "OK");
  ASSERT_EQ(say(1, "SELECT 18"), "OK");
  ASSERT_EQ(say(0, fmt::format("EXISTS {} {} {}", free, taken, silent)), "0");
  ASSERT_EQ(say(0, fmt::format("SET {} old", taken)), "OK");

  fabric_.partition("n1", "n3");
  send(0, {fmt::format("MSETNX {} new {} new {} new", free, taken, silent)});
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(50));
  const base::Instant requested_at = scheduler_.now();
  EXPECT_EQ(say(1, fmt::format("GET {}", free)), "");
  EXPECT_LT((scheduler_.now() - requested_at).as_milliseconds(), codec::kLockLeaseMs / 2);

  fabric_.heal_all();
  EXPECT_EQ(answers(0, 1).front(), "0");
  EXPECT_EQ(say(0, fmt::format("EXISTS {} {} {}", free, taken, silent)), "1");
}

// One MSET over all shards of database 18, which has the keys a, b, c and so on in a shard each.
class WideCommitTest : public RedisWorldTest {
 protected:
  void SetUp() override {}
  void begin(std::size_t shards, model::ClusterVersion version = model::kClusterVersionNewest) {
    for (std::size_t i = 0; i < 3; ++i) {
      Options options = member();
      options.version_known = version;
      start(i, std::move(options));
    }
    ASSERT_TRUE(run_until(
        [&] { return leader().has_value() && replica(0)->cluster_version() == version; }));
    std::string split_points;
    for (std::size_t i = 0; i < shards; ++i) {
      const char key = static_cast<char>('a' + i);
      keys_ += fmt::format(" {}", key);
      mset_ += fmt::format(" {} 1", key);
      split_points += i == 0 ? "" : fmt::format(R"({}"{}")", i == 1 ? "" : ",", key);
    }
    create(R"("name":"w","database":18,"partition":"range","split_at":[)" + split_points + "]");
    for (std::size_t i = 0; i < 3; ++i) {
      connect(i);
      ASSERT_TRUE(run_until(
          [&] { return say(i, "SELECT 18") == "OK" && say(i, "EXISTS" + keys_) == "0"; }));
    }
    scheduler_.run_until(scheduler_.now() + Duration::seconds(1));
  }
  // The transaction state of each shard's leader.
  std::vector<kv::UnresolvedTxns> txn_state() {
    constexpr auto kAllIsOverdue = base::WallTime::from_milliseconds(4'000'000'000'000);
    std::vector<kv::UnresolvedTxns> all;
    for (std::size_t i = 0; i < 3; ++i) {
      for (const model::ShardId shard : pieces(i)) {
        if (replica::Replica& copy = *machines_[i]->node->store()->find(shard); copy.leads()) {
          all.push_back(copy.state_machine().unresolved_txns(kAllIsOverdue, 1));
        }
      }
    }
    return all;
  }
  // Sends the MSET. Returns the number of keys in each transaction record when there are most.
  std::vector<std::size_t> keys_in_records() {
    send(0, {mset_});
    std::vector<std::size_t> most;
    for (int step = 0; step < 1000; ++step) {
      scheduler_.run_until(scheduler_.now() + Duration::microseconds(20));
      std::vector<std::size_t> counts;
      for (const kv::UnresolvedTxns& shard : txn_state()) {
        for (const auto& [name, commit] : shard.committed) {
          counts.push_back(commit.keys.size());
        }
      }
      most = counts.size() > most.size() ? counts : most;
    }
    EXPECT_EQ(answers(0, 1).front(), "OK");
    return most;
  }

  std::string keys_;
  std::string mset_ = "MSET";
};

TEST_F(WideCommitTest, SixteenShardsCommitInParallelAndOnlyOneListsAllKeys) {
  ASSERT_NO_FATAL_FAILURE(begin(16));
  const std::vector<std::size_t> records = keys_in_records();
  EXPECT_EQ(std::ranges::count(records, 16U), 1);
  EXPECT_EQ(std::ranges::count(records, 1U), 15);
}

TEST_F(WideCommitTest, SeventeenShardsUseTwoPhaseCommit) {
  ASSERT_NO_FATAL_FAILURE(begin(17));
  EXPECT_EQ(keys_in_records().size(), 1U);
}

// The recovery of an older release takes any part's list for complete.
TEST_F(WideCommitTest, EveryPartListsAllKeysBeforeClusterVersionSix) {
  ASSERT_NO_FATAL_FAILURE(begin(16, model::ClusterVersion(5)));
  EXPECT_EQ(keys_in_records(), std::vector<std::size_t>(16, 16));
}

TEST_F(WideCommitTest, AnAcknowledgedCommitOfSixteenShardsSurvivesItsCoordinator) {
  ASSERT_NO_FATAL_FAILURE(begin(16));
  send(0, {mset_});
  for (int step = 0; step < 100'000 && clients_[0].answers().empty(); ++step) {
    scheduler_.run_until(scheduler_.now() + Duration::microseconds(10));
  }
  ASSERT_EQ(clients_[0].received(), "+OK\r\n");
  clients_[0].close();
  machines_[0]->crash();
  ASSERT_TRUE(run_until([this] { return !say(1, "EXISTS" + keys_).starts_with('-'); }));
  EXPECT_EQ(say(1, "EXISTS" + keys_), "16");
  EXPECT_TRUE(run_until(
      [this] { return std::ranges::none_of(txn_state(), &kv::UnresolvedTxns::has_unresolved); },
      Duration::seconds(120)));
}

}  // namespace
}  // namespace ostraka::node::testing
