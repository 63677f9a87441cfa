// Tests how long a key is unavailable during a split, leadership transfer or move. Simulated time
// makes the figures reflect the protocol instead of the machine's load.
#include "node/tests/fixtures/node_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::node::testing {
namespace {

constexpr std::uint32_t kDatabase = 17;
constexpr model::ClusterVersion kWithKeyspaces{2};

// Increments one key repeatedly, each time shortly after the previous reply.
class Client final : public router::Call {
 public:
  Client(Machine& machine, std::string key)
      : machine_(machine),
        timer_(machine.executor->make_timer([this] { submit(); })),
        session_(machine.node->router()->open_session()),
        key_(std::move(key)),
        answered_at_(machine.executor->now()) {
    submit();
  }

  void complete(const base::Result<base::ByteView>& results) override {
    codec::ResultValue value;
    const bool done = results.has_value() &&
                      codec::ResultReader(*results).next(value).value_or(false) &&
                      value.integer == ++answers;
    errors += done ? 0 : 1;
    const base::Instant now = machine_.executor->now();
    longest = std::max(longest, now - answered_at_);
    answered_at_ = now;
    timer_->arm(now + Duration::milliseconds(1));
  }

  int answers = 0;
  int errors = 0;
  Duration longest;

 private:
  void submit() {
    codec::CommandBuilder builder;
    builder.add({.code = codec::OpCode::increment,
                 .keyspace = machine_.node->router()->database(kDatabase)->keyspace,
                 .number = 1,
                 .key = key_});
    command = base::Buffer::take(builder.take());
    deadline = machine_.executor->now() + Duration::seconds(5);
    session_->submit(*this);
  }

  Machine& machine_;
  std::unique_ptr<port::Timer> timer_;
  std::unique_ptr<router::Session> session_;  // its destruction delivers the last reply
  std::string key_;
  base::Instant answered_at_;
};

class GapTest : public NodeTest {
 protected:
  void start_cluster() {
    start_three();
    ASSERT_TRUE(run_until([this] { return replica(1)->cluster_version() >= kWithKeyspaces; }));
    const std::string answer =
        post(1, "keyspace/create",
             R"({"name":"orders","database":17,"partition":"range","split_ops":0})");
    ASSERT_NE(answer.find(" 200 "), std::string::npos) << answer;
    ASSERT_TRUE(run_until([this] {
      return std::ranges::all_of(machines_, [](const auto& machine) {
        return machine->node == nullptr || machine->node->router()->database(kDatabase);
      });
    }));
    for (std::size_t i = 0; i < 6; ++i) {
      clients_.push_back(
          std::make_unique<Client>(*machines_[i % 3], "key" + std::to_string(10 + 2 * i)));
    }
    pass(Duration::milliseconds(300));
    for (const auto& client : clients_) {
      client->longest = {};
    }
  }

  void pass(Duration time) { scheduler_.run_until(scheduler_.now() + time); }

  replica::Replica* find(std::size_t index, model::ShardId shard) {
    return machines_[index]->node->store()->find(shard);
  }

  // The longest gap on any key since the last call.
  Duration longest_gap() {
    Duration longest;
    for (const auto& client : clients_) {
      EXPECT_EQ(client->errors, 0);
      longest = std::max(longest, std::exchange(client->longest, {}));
    }
    return longest;
  }

  std::vector<std::unique_ptr<Client>> clients_;
};

constexpr Duration kGapMax = Duration::milliseconds(20);

TEST_F(GapTest, ASplitUnderLoadIsHardlyNoticed) {
  start_cluster();
  for (const char* at : {"key15", "key20", "key12", "key18"}) {
    const auto parent = [&] {
      // Finds the shard that holds the key, trying identifiers in order.
      for (std::uint64_t id = 2; id < 8; ++id) {
        replica::Replica* replica = find(0, model::ShardId(id));
        if (replica != nullptr && replica->state_machine().bounds().has_value() &&
            replica->state_machine().bounds()->holds(at)) {
          return id;
        }
      }
      return std::uint64_t{0};
    }();
    const std::string answer = post(
        0, "shard/split", R"({"shard":)" + std::to_string(parent) + R"(,"at":")" + at + R"("})");
    ASSERT_NE(answer.find(" 200 "), std::string::npos) << answer;
    pass(Duration::milliseconds(1500));
    const Duration gap = longest_gap();
    EXPECT_LE(gap, kGapMax) << gap.as_microseconds();
  }
}

TEST_F(GapTest, AMergeUnderLoadIsHardlyNoticed) {
  start_cluster();
  const auto upper = [this] { return find(0, model::ShardId(2))->state_machine().bounds()->upper; };
  post(0, "shard/split", R"({"shard":2,"at":"key15"})");
  pass(Duration::milliseconds(400));
  ASSERT_EQ(upper(), "key15");
  post(0, "shard/merge", R"({"shard":2})");
  ASSERT_TRUE(run_until([&] { return upper().empty(); }));
  pass(Duration::milliseconds(100));
  const Duration gap = longest_gap();
  EXPECT_LE(gap, kGapMax) << gap.as_microseconds();
}

TEST_F(GapTest, AnotherLeaderUnderLoadIsHardlyNoticed) {
  start_cluster();
  for (std::size_t round = 0; round < 6; ++round) {
    for (std::size_t i = 0; i < 3; ++i) {
      if (find(i, model::ShardId(2))->leads()) {
        find(i, model::ShardId(2))
            ->transfer_leadership(machines_[(i + 1) % 3]->node->id(), [](const base::Status&) {});
        break;
      }
    }
    pass(Duration::milliseconds(300));
    const Duration gap = longest_gap();
    EXPECT_LE(gap, kGapMax) << gap.as_microseconds();
  }
}

TEST_F(GapTest, AMoveUnderLoadIsHardlyNoticed) {
  start_cluster();
  start(3, joining("n1:7"));
  ASSERT_TRUE(run_until([this] { return machines_[3]->ready; }));
  for (const char* node : {"n1", "n2", "n3"}) {
    const std::string drained =
        post(0, "node/change", R"({"name":")" + std::string(node) + R"(","draining":true})");
    ASSERT_NE(drained.find(" 200 "), std::string::npos) << drained;
    const std::size_t index = static_cast<std::size_t>(node[1] - '1');
    EXPECT_TRUE(run_until([&] { return find(index, model::ShardId(2)) == nullptr; }));
    pass(Duration::milliseconds(300));
    const Duration gap = longest_gap();
    EXPECT_LE(gap, kGapMax) << gap.as_microseconds();
    post(0, "node/change", R"({"name":")" + std::string(node) + R"(","draining":false})");
  }
}

}  // namespace
}  // namespace ostraka::node::testing
