// Tests three whole nodes: serving, failover, exactly-once increments in program order, restarts
// from disk, membership, a wiped voter and a clean stop.
#include "node/tests/fixtures/node_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {
namespace {

TEST_F(NodeTest, ASingleNodeServesAndKeepsItsDataOverARestart) {
  start(0, Options{});
  EXPECT_TRUE(machines_[0]->ready);
  EXPECT_EQ(value_of(0, "k"), 0);
  {
    auto session = machines_[0]->node->router()->open_session();
    const auto call = increment(*session, *machines_[0], "k", 5);
    ASSERT_TRUE(run_until([&] { return call->done; }));
    EXPECT_EQ(call->number, 5);
  }
  machines_[0]->crash();
  start(0, Options{});
  EXPECT_EQ(value_of(0, "k"), 5);
}

TEST_F(NodeTest, EveryNodeTakesWritesAndAllSeeThem) {
  start_three();
  for (std::size_t i = 0; i < 3; ++i) {
    auto session = machines_[i]->node->router()->open_session();
    const auto call = increment(*session, *machines_[i], "k");
    ASSERT_TRUE(run_until([&] { return call->done; }));
    EXPECT_EQ(call->number, static_cast<std::int64_t>(i) + 1);
    EXPECT_TRUE(machines_[i]->node->router()->ready());
  }
}

// A client that pipelines increments of its own key. Crashes leave some outcomes unknown.
struct Client {
  std::size_t machine;
  std::string key;
  std::unique_ptr<router::Session> session;
  std::vector<std::unique_ptr<IncrementCall>> calls;
  std::size_t harvested = 0;
  std::int64_t acknowledged = 0;
  std::int64_t unknown = 0;
  std::int64_t last = 0;
};

TEST_F(NodeTest, IncrementsAreDoneOnceAndInOrderOverLeaderCrashes) {
  start_three();
  std::vector<Client> clients;
  clients.reserve(6);
  for (std::size_t i = 0; i < 6; ++i) {
    clients.push_back(
        {.machine = i % 3, .key = "counter" + std::to_string(i), .session = nullptr, .calls = {}});
  }
  const auto harvest = [](Client& client) {
    while (client.harvested < client.calls.size() && client.calls[client.harvested]->done) {
      const IncrementCall& call = *client.calls[client.harvested++];
      if (call.ok) {
        EXPECT_GT(call.number, client.last) << "results in program order";
        client.last = call.number;
        ++client.acknowledged;
      } else if (base::certainty_of(call.error) == base::Certainty::indefinite) {
        ++client.unknown;
      }
    }
  };
  for (int round = 0; round < 6; ++round) {
    for (int step = 0; step < 40; ++step) {
      for (Client& client : clients) {
        Machine& machine = *machines_[client.machine];
        if (machine.node == nullptr) {
          continue;
        }
        if (client.session == nullptr) {
          client.session = machine.node->router()->open_session();
        }
        for (std::uint64_t n = prng_.below(4); n > 0; --n) {
          client.calls.push_back(increment(*client.session, machine, client.key));
        }
        harvest(client);
      }
      scheduler_.run_until(scheduler_.now() + Duration::milliseconds(5));
    }
    // The leader crashes in mid-pipeline, and restarts before the next leader crashes.
    const std::optional<std::size_t> victim = leader();
    if (victim.has_value()) {
      for (Client& client : clients) {
        if (client.machine == *victim) {
          client.session.reset();
          harvest(client);
        }
      }
      machines_[*victim]->crash();
      scheduler_.run_until(scheduler_.now() + Duration::milliseconds(300));
      start(*victim);
    }
  }
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  ASSERT_TRUE(run_until([&] {
    for (Client& client : clients) {
      harvest(client);
    }
    return std::ranges::all_of(
        clients, [](const Client& each) { return each.harvested == each.calls.size(); });
  }));
  std::int64_t acknowledged = 0;
  for (Client& client : clients) {
    client.session.reset();
    const std::int64_t value = value_of(client.machine, client.key);
    EXPECT_GE(value, client.acknowledged) << client.key << ": acknowledged writes are missing";
    EXPECT_LE(value, client.acknowledged + client.unknown) << client.key << ": done twice";
    acknowledged += client.acknowledged;
  }
  EXPECT_GT(acknowledged, 500) << "the test did something";
}

TEST_F(NodeTest, AWipedVoterIsRefusedAndCanReturnAsANewMember) {
  start_three();
  EXPECT_EQ(incarnations_known(*leader()), 3U) << "the first configuration names every disk";
  const std::size_t victim = (*leader() + 1) % 3;
  machines_[victim]->crash();
  machines_[victim]->disk = std::make_unique<sim_ports::SimDisk>();
  start(victim);
  ASSERT_TRUE(run_until([&] { return machines_[victim]->fatal.has_value(); }));
  EXPECT_EQ(machines_[victim]->fatal->code, base::ErrorCode::identity_mismatch);
  EXPECT_NE(machines_[victim]->fatal->context.find("node remove"), std::string::npos);
  EXPECT_EQ(replica(victim), nullptr) << "it never followed, voted or led";
}

TEST_F(NodeTest, AClusterBeginsWhenAllItsFirstMembersAreThere) {
  start(2);
  start(1);
  EXPECT_TRUE(machines_[1]->ready);
  EXPECT_FALSE(run_until([this] { return leader().has_value(); }, Duration::seconds(5)));
  machines_[2]->crash();
  start(0);
  EXPECT_FALSE(run_until([this] { return leader().has_value(); }, Duration::seconds(5)));
  start(2);
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }, Duration::seconds(5)));
  EXPECT_EQ(incarnations_known(*leader()), 3U);
}

TEST_F(NodeTest, ALateMemberCopiesTheFirstConfigurationFromANodeThatHasIt) {
  start(0);
  start(1);
  start(2);
  ASSERT_TRUE(run_until([this] { return replica(0) != nullptr; }));
  ASSERT_EQ(replica(2), nullptr) << "the first member finishes the list, the others copy it later";
  machines_[2]->crash();
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  machines_[0]->crash();
  start(2);
  ASSERT_TRUE(run_until([this] { return replica(2) != nullptr && leader().has_value(); }));
  EXPECT_EQ(incarnations_known(2), 3U);
}

TEST_F(NodeTest, WipedVotersDoNotFormAnEmptyClusterOfTheSameName) {
  start_three();
  {
    auto session = machines_[2]->node->router()->open_session();
    const auto call = increment(*session, *machines_[2], "k", 7);
    ASSERT_TRUE(run_until([&] { return call->done && call->ok; }));
  }
  for (std::size_t i = 0; i < 3; ++i) {
    machines_[i]->crash();
  }
  for (std::size_t i = 0; i < 2; ++i) {
    machines_[i]->disk = std::make_unique<sim_ports::SimDisk>();
    start(i);
  }
  EXPECT_FALSE(run_until([this] { return leader().has_value(); }, Duration::seconds(5)))
      << "a quorum without data";
  start(2);
  ASSERT_TRUE(run_until(
      [this] { return machines_[0]->fatal.has_value() && machines_[1]->fatal.has_value(); }));
  EXPECT_EQ(machines_[0]->fatal->code, base::ErrorCode::identity_mismatch);
  EXPECT_EQ(machines_[1]->fatal->code, base::ErrorCode::identity_mismatch);
  EXPECT_FALSE(leader().has_value());
}

TEST_F(NodeTest, ANewNodeJoinsAsALearnerAndGetsTheData) {
  start_three();
  {
    auto session = machines_[0]->node->router()->open_session();
    const auto call = increment(*session, *machines_[0], "k", 7);
    ASSERT_TRUE(run_until([&] { return call->done && call->ok; }));
  }
  const auto joining = [] {
    Options options;
    options.join = "n2:7";
    return options;
  };
  start(3, joining());
  ASSERT_TRUE(run_until([this] { return machines_[3]->ready; }));
  EXPECT_EQ(machines_[3]->node->id(), model::NodeId(4));
  ASSERT_TRUE(run_until([this] { return machines_[3]->node->router()->ready(); }));
  EXPECT_EQ(value_of(3, "k"), 7);
  machines_[3]->crash();
  start(3, joining());
  EXPECT_EQ(value_of(3, "k"), 7) << "restarts from its own directory";
}

TEST_F(NodeTest, JoiningFailsWithTheReasonWhenNoNodeAnswers) {
  Options options;
  options.join = "n1:7";
  start(3, std::move(options));
  ASSERT_TRUE(
      run_until([this] { return machines_[3]->fatal.has_value(); }, Duration::seconds(400)));
  const std::string& why = machines_[3]->fatal->context;
  EXPECT_TRUE(why.starts_with("--join n1:7: given up after 30 tries: ")) << why;
  EXPECT_TRUE(base::is_retryable(machines_[3]->fatal->code)) << "not a refusal";
}

TEST_F(NodeTest, AFolderWithForeignFilesIsRefused) {
  {
    const auto files = machines_[0]->disk->open_process();
    ASSERT_TRUE(port::replace_file(*files, "notes.txt", "not ours").has_value());
  }
  const base::Status started = machines_[0]->start({}, 1);
  ASSERT_FALSE(started.has_value());
  EXPECT_NE(started.error().context.find("notes.txt"), std::string::npos);
}

TEST_F(NodeTest, AContradictingListOfMembersIsRefused) {
  start_three();
  machines_[0]->crash();
  Options other = member();
  other.cluster.pop_back();
  const base::Status started = machines_[0]->start(std::move(other), 1);
  ASSERT_FALSE(started.has_value());
  EXPECT_EQ(started.error().code, base::ErrorCode::identity_mismatch);
  EXPECT_NE(started.error().context.find("--cluster"), std::string::npos);
}

TEST_F(NodeTest, AStoppingLeaderHandsOverAndEndsCleanly) {
  start_three();
  const std::size_t old = *leader();
  bool stopped = false;
  machines_[old]->node->stop([&stopped] { stopped = true; });
  ASSERT_TRUE(run_until([&stopped] { return stopped; }));
  machines_[old]->crash();
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }, Duration::milliseconds(300)))
      << "another node leads without an election time-out";
  EXPECT_EQ(value_of(*leader(), "k"), 0);
}

TEST_F(NodeTest, ALeaderWithoutAQuorumStopsWithinFiveSeconds) {
  start_three();
  const std::size_t old = *leader();
  fabric_.partition(machines_[old]->name, machines_[(old + 1) % 3]->name);
  fabric_.partition(machines_[old]->name, machines_[(old + 2) % 3]->name);
  const base::Instant began = scheduler_.now();
  bool stopped = false;
  machines_[old]->node->stop([&stopped] { stopped = true; });
  Post ready;
  machines_[old]->network->connect(machines_[old]->name + ":8",
                                   machines_[old]->executor->now() + Duration::seconds(1),
                                   [&ready](base::Result<std::unique_ptr<port::Stream>> stream) {
                                     ASSERT_TRUE(stream.has_value());
                                     ready.stream = std::move(*stream);
                                     ready.stream->start(ready);
                                     ready.stream->write("GET /ready HTTP/1.1\r\nHost: n\r\n\r\n");
                                   });
  ASSERT_TRUE(run_until([&ready] { return !ready.answer.empty(); }));
  EXPECT_TRUE(ready.answer.contains(" 503 ")) << ready.answer;
  ASSERT_TRUE(run_until([&stopped] { return stopped; }));
  EXPECT_LE(scheduler_.now() - began, Duration::seconds(5));
}

}  // namespace
}  // namespace ostraka::node::testing
