#include "routing/router/shard_client.h"

#include "base/prng.h"
#include "port/task/task_group.h"
#include "routing/router/cluster_world_test.h"

#include <gtest/gtest.h>

#include <optional>
#include <set>
#include <string>

namespace ostraka::router::testing {
namespace {

// One range keyspace with the keys "a" to "z", whose shards split or merge before every call.
class ReshardingRouter final : public Router {
 public:
  std::unique_ptr<Session> open_session() override { return std::make_unique<Shards>(*this); }
  void wait(Waiter& /*waiter*/) override {}
  void leave(Waiter& /*waiter*/) override {}
  base::WallTime log_time_now() override { return {}; }
  bool refuse_write() override { return false; }
  [[nodiscard]] bool ready() const override { return true; }

  base::Prng prng{1};
  base::ErrorCode error = base::ErrorCode::unknown_outcome;
  std::uint64_t fails_one_in = 4;
  std::set<std::string> lower_bounds{""};
  std::set<char> reached_keys;

 private:
  struct Shards final : Session {
    explicit Shards(ReshardingRouter& owner) : router(owner) {}
    void submit(Call& call) override { call.complete(router.execute(call.command.view())); }
    [[nodiscard]] std::size_t in_flight() const override { return 0; }
    ReshardingRouter& router;
  };

  // Returns the shard's upper bound.
  base::Result<base::ByteView> execute(base::ByteView command) {
    const std::string cut(1, static_cast<char>('a' + prng.below(26)));
    if (lower_bounds.erase(cut) == 0) {
      lower_bounds.insert(cut);
    }
    if (prng.below(fails_one_in) == 0) {
      return base::fail(error);
    }
    codec::Operation operation;
    EXPECT_EQ(codec::CommandReader(command).next(operation), true);
    const auto upper = lower_bounds.upper_bound(std::string(operation.key));
    for (char key = 'a'; key <= 'z'; ++key) {
      if (lower_bounds.upper_bound(std::string(1, key)) == upper) {
        reached_keys.insert(key);
      }
    }
    return upper == lower_bounds.end() ? base::ByteView() : *upper;
  }
};

class ShardClientTest : public ClusterRouterTest {
 protected:
  static Broadcast to_all_shards() {
    return {.keyspaces = {kRange},
            .encode =
                [](model::KeyspaceId keyspace, base::ByteView position) {
                  return codec::Operation{
                      .code = codec::OpCode::set, .keyspace = keyspace, .key = position};
                },
            .read = [](model::KeyspaceId,
                       base::ByteView upper) { return ShardReply{.upper = std::string(upper)}; }};
  }
  void start(ShardClient client, Broadcast request) {
    outcome_.reset();
    tasks_.spawn(client.call_all(std::move(request)),
                 [this](base::Status status) { outcome_ = std::move(status); });
    EXPECT_EQ(outcome_, std::nullopt);
    run(Duration::seconds(10));
  }

  ReshardingRouter resharding_;
  std::optional<base::Status> outcome_;
  port::TaskGroup tasks_{executor_};
};

TEST_F(ShardClientTest, ReachesEveryKeyThroughSplitsMergesAndFailures) {
  for (int round = 0; round < 50; ++round) {
    resharding_.reached_keys.clear();
    start(ShardClient(resharding_), to_all_shards());
    ASSERT_TRUE(outcome_.has_value() && outcome_->has_value()) << round;
    ASSERT_EQ(resharding_.reached_keys.size(), 26) << round;
  }
}

TEST_F(ShardClientTest, EndsWithAnErrorThatIsNotRetried) {
  resharding_.fails_one_in = 1;
  Broadcast once = to_all_shards();
  once.retries_errors = false;
  start(ShardClient(resharding_), once);
  EXPECT_EQ(outcome_.value(), base::fail(base::ErrorCode::unknown_outcome));
  resharding_.error = base::ErrorCode::corruption;
  start(ShardClient(resharding_), to_all_shards());
  EXPECT_EQ(outcome_.value(), base::fail(base::ErrorCode::corruption));
}

TEST_F(ShardClientTest, NamesSilentShardsUntilTheirKeyspaceIsDropped) {
  std::set<std::string> reasons;
  Broadcast request = to_all_shards();
  request.on_repeat = [&](const std::string& why) {
    reasons.insert(why.substr(0, why.find(" (")));
  };
  start(ShardClient(*router_), request);
  EXPECT_EQ(outcome_, std::nullopt);
  EXPECT_EQ(reasons, (std::set<std::string>{"shard 2 does not answer", "shard 3 does not answer"}));

  model::Directory dropped;
  dropped.next_keyspace = model::KeyspaceId(kRange.value() * 2);
  router_->set_map(std::make_shared<ShardMap>(dropped));
  run(Duration::seconds(10));
  EXPECT_TRUE(outcome_.value().has_value());
}

}  // namespace
}  // namespace ostraka::router::testing
