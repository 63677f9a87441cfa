// Tests that a cluster's replication engine is chosen once and kept, and that a mismatch is
// rejected.
#include "cluster/membership/engine_choice.h"
#include "cluster/rpc/admin_frame.h"
#include "node/node.h"
#include "node/tests/fixtures/node_world_test.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::node {
namespace {

struct Machine final : testing::Machine {
  using testing::Machine::Machine;

  base::Status start(const std::string& engine, const std::string& join = {}) {
    Options options;
    options.engine = engine;
    options.join = join;
    if (join.empty()) {
      options.cluster = {{.name = "n1", .address = "n1:7"}, {.name = "n2", .address = "n2:7"}};
    }
    return testing::Machine::start(std::move(options), ++seed);
  }
  [[nodiscard]] bool leads() const {
    const replica::Replica* replica =
        node->store() == nullptr ? nullptr : node->store()->find(model::ShardId(1));
    return replica != nullptr && replica->leads();
  }

  std::uint64_t seed = 0;
};

class EngineTest : public ::testing::Test {
 protected:
  bool run_until(const std::function<bool()>& condition) {
    const base::Instant end = scheduler_.now() + base::Duration::seconds(30);
    while (!condition() && scheduler_.now() < end) {
      scheduler_.run_until(scheduler_.now() + base::Duration::milliseconds(5));
    }
    return condition();
  }
  bool has_leader() {
    return run_until([this] { return one_.leads() || two_.leads(); });
  }
  static void expect_refused(const std::optional<base::Error>& error, const std::string& part) {
    ASSERT_TRUE(error.has_value());
    EXPECT_EQ(error->code, base::ErrorCode::identity_mismatch);
    EXPECT_NE(error->context.find(part), std::string::npos) << error->context;
    EXPECT_NE(error->context.find("--engine"), std::string::npos) << "what to do";
  }

  sim_ports::SimScheduler scheduler_;
  sim_ports::SimFabric fabric_{scheduler_, 5};
  Machine one_{scheduler_, fabric_, "n1"};
  Machine two_{scheduler_, fabric_, "n2"};
  Machine three_{scheduler_, fabric_, "n3"};
};

TEST_F(EngineTest, IsThatOfTheDirectoryFromThenOn) {
  for (const protocol::Engine& engine : protocol::engines()) {
    sim_ports::SimScheduler scheduler;
    sim_ports::SimFabric fabric{scheduler, 5};
    Machine alone(scheduler, fabric, "n1");
    ASSERT_TRUE(alone.start(std::string(engine.name)).has_value());
    for (const protocol::Engine& other : protocol::engines()) {
      alone.crash();
      const base::Status started = alone.start(std::string(other.name));
      EXPECT_EQ(started.has_value(), &engine == &other);
      if (!started.has_value()) {
        expect_refused(started.error(), "created with the replication engine " +
                                            std::string(engine.name) + ", but --engine is " +
                                            std::string(other.name));
      }
    }
    alone.crash();
    EXPECT_TRUE(alone.start("").has_value()) << "kept when nobody says anything";
  }
}

TEST_F(EngineTest, OfTwoThatFormAClusterOneGivesUp) {
  ASSERT_TRUE(one_.start("multi-paxos").has_value());
  ASSERT_TRUE(two_.start("").has_value());
  ASSERT_TRUE(run_until([this] { return two_.fatal.has_value(); }));
  expect_refused(two_.fatal, "'n1' uses the replication engine multi-paxos, this node raft");
  EXPECT_FALSE(one_.fatal.has_value());
  two_.crash();
  two_.disk = std::make_unique<sim_ports::SimDisk>();
  ASSERT_TRUE(two_.start("multi-paxos").has_value());
  EXPECT_TRUE(has_leader()) << "the other one waits for it to come back";
}

TEST_F(EngineTest, ANodeThatDemandsAnotherIsNotAdmitted) {
  ASSERT_TRUE(one_.start("raft").has_value());
  ASSERT_TRUE(two_.start("").has_value());
  ASSERT_TRUE(has_leader());
  ASSERT_TRUE(three_.start("multi-paxos", "n1:7").has_value());
  ASSERT_TRUE(run_until([this] { return three_.fatal.has_value(); }));
  expect_refused(three_.fatal,
                 "the cluster uses the replication engine raft, this node multi-paxos");
  const Machine& leader = one_.leads() ? one_ : two_;
  const replica::Replica* replica = leader.node->store()->find(model::ShardId(1));
  EXPECT_TRUE(replica->protocol().configuration().learners.empty());
}

TEST_F(EngineTest, ANodeThatJoinsTakesTheClustersAndMayNameIt) {
  ASSERT_TRUE(one_.start("raft").has_value());
  ASSERT_TRUE(two_.start("").has_value());
  ASSERT_TRUE(has_leader());
  ASSERT_TRUE(three_.start("raft", "n1:7").has_value());
  ASSERT_TRUE(run_until([this] { return three_.node->store() != nullptr; }));
}

TEST_F(EngineTest, ANodeThatJoinsAdoptsAnEngineOtherThanTheDefault) {
  ASSERT_TRUE(one_.start("zab").has_value());
  ASSERT_TRUE(two_.start("zab").has_value());
  ASSERT_TRUE(has_leader());
  ASSERT_TRUE(three_.start("", "n1:7").has_value());
  ASSERT_TRUE(run_until([this] { return three_.ready; }));
  three_.crash();
  EXPECT_TRUE(three_.start("zab", "n1:7").has_value());
}

TEST(EngineChoice, OneOfALaterVersionIsNamedByItsNumber) {
  const auto later = cluster::engine_of_directory(200, "");
  ASSERT_FALSE(later.has_value());
  EXPECT_EQ(later.error().code, base::ErrorCode::format_unknown);
  EXPECT_NE(later.error().context.find("number 200"), std::string::npos);
  EXPECT_EQ(cluster::requested_engine("zebra").error().code, base::ErrorCode::invalid_argument);
  EXPECT_EQ((*cluster::requested_engine(""))->name, protocol::kDefaultEngine);
}

// Frames from releases that had only one engine carry no engine field.
TEST(EngineFrames, CarryTheEngineOrNothing) {
  for (const std::uint8_t engine : {std::uint8_t{0}, std::uint8_t{1}, std::uint8_t{2}}) {
    const cluster::AdminRequest request{
        .op = cluster::AdminOp::join, .name = "n4", .engine = engine};
    EXPECT_EQ(cluster::decode_admin_request(cluster::encode(request))->engine, engine);
  }
  const std::string plain = cluster::encode(cluster::JoinReply{});
  EXPECT_EQ(cluster::decode_join_reply(plain)->engine, 1);
  const std::string other = cluster::encode(cluster::JoinReply{.engine = 2});
  EXPECT_EQ(other.size(), plain.size() + 1);
  EXPECT_EQ(cluster::decode_join_reply(other)->engine, 2);
  EXPECT_FALSE(cluster::decode_join_reply(other + "x").has_value());
}

}  // namespace
}  // namespace ostraka::node
