// Tests a node's listen and advertised addresses, and the messages about unreachable members.
#include "node/tests/fixtures/node_world_test.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

TEST_F(NodeTest, WithoutClusterANodeListensWhereTheMembershipHasIt) {
  start_three();
  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->crash();
    machines_[i]->peer.clear();
  }
  for (std::size_t i = 0; i < 3; ++i) {
    start(i, Options{});
    EXPECT_EQ(machines_[i]->node->addresses().peer, machines_[i]->name + ":7");
  }
  EXPECT_TRUE(run_until([this] { return leader().has_value(); }));
}

TEST_F(NodeTest, AMemberThatMovedIsFoundAndItsAddressIsWrittenDown) {
  start_three();
  add("k", 7);
  const std::size_t moved = (*leader() + 1) % 3;
  Machine& machine = *machines_[moved];
  machine.crash();
  machine.peer = machine.name + ":17";
  start(moved, Options{});
  ASSERT_TRUE(run_until([&] { return address_of(moved, moved) == machine.peer; }))
      << "the node itself hears of it";
  EXPECT_EQ(address_of(*leader(), moved), machine.peer);
  EXPECT_EQ(incarnations_known(moved), 3U);
  EXPECT_EQ(value_of(moved, "k"), 7);
  machine.crash();
  machine.peer.clear();
  start(moved, Options{});
  EXPECT_EQ(machine.node->addresses().peer, machine.name + ":17");
  EXPECT_EQ(value_of(moved, "k"), 7);
}

TEST_F(NodeTest, AClusterThatMovedAsAWholeIsStartedWithTheNewList) {
  start_three();
  add("k", 7);
  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->crash();
    machines_[i]->peer = machines_[i]->name + ":17";
  }
  for (std::size_t i = 0; i < 3; ++i) {
    Options there = member();
    for (cluster::InitialMember& each : there.cluster) {
      each.address = each.name + ":17";
    }
    start(i, std::move(there));
  }
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  EXPECT_EQ(value_of(0, "k"), 7);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_TRUE(run_until([&] { return address_of((i + 1) % 3, i) == machines_[i]->peer; }));
  }
  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->crash();
    machines_[i]->peer.clear();
  }
  for (std::size_t i = 0; i < 3; ++i) {
    start(i, Options{});
  }
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  EXPECT_EQ(value_of(1, "k"), 7);
}

TEST_F(NodeTest, ANodeWithoutALeaderSaysWhomItWaitsForWithinTwoElectionTimes) {
  start_three();
  machines_[0]->crash();
  machines_[1]->crash();
  scheduler_.run_until(scheduler_.now() + Duration::milliseconds(1600));
  const KeptLog& log = machines_[2]->log;
  EXPECT_EQ(log.count("no leader: 2 of 3 voters are needed and 1 can be reached; missing: n1 at "
                      "n1:7 (connection refused), n2 at n2:7 (connection refused)"),
            1U)
      << log.lines.back();
  scheduler_.run_until(scheduler_.now() + Duration::seconds(60));
  EXPECT_LE(log.count("no leader"), 5U) << "it repeats itself rarely";
  EXPECT_LE(log.count("n1 cannot be reached at n1:7"), 2U);
  EXPECT_GE(log.count("n1 cannot be reached at n1:7"), 1U);
  EXPECT_EQ(log.count("lost the connection to n1 at n1:7"), 1U);
}

TEST_F(NodeTest, AJoiningNodeThatNobodyReachesLearnsItAndMayCorrectIt) {
  start_three();
  add("k", 7);
  start(3, joining("n2:7", "n4:99"));
  ASSERT_TRUE(run_until(
      [this] {
        return machines_[3]->log.count("cannot reach this node at n4:99 (connection refused)") > 0;
      },
      Duration::seconds(10)));
  machines_[3]->crash();
  start(3, joining("n2:7", "n4:7"));
  EXPECT_EQ(value_of(3, "k"), 7);
  EXPECT_TRUE(run_until([this] { return address_of(0, 3) == "n4:7"; }));
  EXPECT_EQ(machines_[3]->log.count("removed"), 0U) << "it never was a member that left";
}

TEST_F(NodeTest, AHealthyJoiningNodeDoesNotSayThatItWasRemoved) {
  start_three();
  for (std::size_t i = 0; i < 3; ++i) {
    add("k", 1);
  }
  start(3, joining("n2:7"));
  ASSERT_TRUE(run_until([this] { return machines_[3]->ready; }));
  EXPECT_EQ(value_of(3, "k"), 3);
  EXPECT_EQ(machines_[3]->log.count("removed"), 0U);
  EXPECT_EQ(machines_[3]->log.count("no longer a member"), 0U);
}

TEST_F(NodeTest, AJoiningNodeDoesNotRefuseACommandThatTheClusterVersionAllows) {
  start_three();
  ASSERT_TRUE(
      run_until([this] { return replica(0)->cluster_version() == model::kClusterVersionNewest; }));
  start(3, joining("n2:7"));
  Post client;
  Machine& joiner = *machines_[3];
  const base::Instant end = scheduler_.now() + Duration::seconds(30);
  // The node knows the leader one round trip before it has the log, so the steps are short.
  while (!client.answer.contains(":1\r\n") && scheduler_.now() < end) {
    if (client.stream != nullptr) {
      client.stream->write("HSET hash field value\r\n");
    } else if (std::exchange(joiner.ready, false)) {
      joiner.network->connect("n4:6", end, [&](base::Result<std::unique_ptr<port::Stream>> stream) {
        ASSERT_TRUE(stream.has_value());
        client.stream = std::move(*stream);
        client.stream->start(client);
      });
    }
    scheduler_.run_until(scheduler_.now() + Duration::microseconds(100));
  }
  EXPECT_TRUE(client.answer.contains(":1\r\n"));
  EXPECT_FALSE(client.answer.contains("-ERR"));
}

TEST_F(NodeTest, ARemovedMemberThatJoinsWithItsOldDirectoryIsNotifiedOnceAndExits) {
  for (const bool wiped : {true, false}) {
    machines_.clear();
    for (const char* name : {"n1", "n2", "n3", "n4"}) {
      machines_.push_back(std::make_unique<Machine>(scheduler_, fabric_, name));
    }
    start_three();
    const std::size_t removed = (*leader() + 1) % 3;
    Machine& machine = *machines_[removed];
    machine.crash();
    if (wiped) {
      machine.disk = std::make_unique<sim_ports::SimDisk>();
      start(removed);
      ASSERT_TRUE(run_until([&] { return machine.fatal.has_value(); }));
      machine.crash();
    }
    remove(removed);
    machine.log.lines.clear();
    start(removed, joining(machines_[*leader()]->name + ":7"));
    ASSERT_TRUE(run_until([&] { return machine.fatal.has_value(); }));
    EXPECT_EQ(machine.fatal->code, base::ErrorCode::identity_mismatch);
    // A member that has missed the removal reports a different disk instead; the remedy is the
    // same.
    EXPECT_NE(machine.fatal->context.find("start with --join and a new, empty --data-dir"),
              std::string::npos)
        << machine.fatal->context;
    EXPECT_LE(machine.log.lines.size(), 12U);
  }
}

}  // namespace
}  // namespace ostraka::node::testing
