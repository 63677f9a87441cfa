// Tests that a leader which commits entries but cannot apply them, or cannot read its state,
// removes no member that a shard needs.
#include "node/tests/fixtures/leaderless_world_test.h"
#include "replication/replica_store/testing/slow_engine_test.h"
#include "storage/kv/state/stored_keys.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;

class LaggingLeader : public LeaderlessWorldTest {
 protected:
  void SetUp() override {
    for (std::size_t i = 0; i < 3; ++i) {
      machines_[i]->engine_options.recovery_interval = Duration::seconds(600);
      Options options = member();
      options.state.write_behind_bytes = 0;  // otherwise a buffer would hide the engine's failure
      start(i, std::move(options));
    }
    join(3);
    join(4);
  }

  base::Status flush(std::size_t index) {
    std::optional<base::Status> flushed;
    machines_[index]->engine->flush([&flushed](const base::Status& status) { flushed = status; });
    EXPECT_TRUE(run_until([&flushed] { return flushed.has_value(); }));
    return flushed.value_or(base::Status());
  }

  // After a failed flush the storage engine rejects writes, but the log still accepts them.
  void stop_applying(std::size_t index) {
    machines_[index]->disk->set_capacity(0);
    ASSERT_FALSE(flush(index).has_value());
    machines_[index]->disk->set_capacity(UINT64_MAX);
  }

  std::string request_removal(const std::string& name) {
    return post(*leader(), "member/remove", R"({"name":")" + name + R"("})");
  }
};

TEST_F(LaggingLeader, DoesNotCountARemovedMemberTowardsTheMajorityOfAShard) {
  create(R"("name":"orders","database":17,"partition":"slots","shards":5)");
  wait(Duration::seconds(2));
  machines_[3]->crash();
  wait(Duration::seconds(3));
  ASSERT_THAT(request_removal("n5"), HasSubstr("not a majority"));
  for (std::size_t i = 0; i < 3; ++i) {  // a healthy voter would take over
    stop_applying(i);
  }
  ASSERT_THAT(request_removal("n4"), HasSubstr(" 200 "));
  EXPECT_THAT(request_removal("n5"), HasSubstr("membership_pending"));
}

TEST_F(LaggingLeader, DoesNotOverlookAKeyspaceThatItHasNotApplied) {
  const std::size_t lagging = leader() == 0 ? 2 : 0;
  stop_applying(lagging);
  create(R"("name":"orders","database":17,"partition":"slots","shards":5,"replicas":1)");
  ASSERT_TRUE(run_until([this] { return !pieces(4).empty(); }));
  replica(*leader())->transfer_leadership(machines_[lagging]->node->id(),
                                          [](const base::Status&) {});
  ASSERT_TRUE(run_until([&] { return leader() == lagging; }));
  wait(Duration::milliseconds(100));
  EXPECT_THAT(request_removal("n5"), HasSubstr(" 503 "));
}

TEST_F(LaggingLeader, DoesNotTakeAnUnreadableDirectoryForAnEmptyOne) {
  create(R"("name":"orders","database":17,"partition":"slots","shards":5,"replicas":1)");
  wait(Duration::seconds(5));
  ASSERT_FALSE(pieces(4).empty());
  std::string prefix;
  kv::append_u32(prefix, model::kDirectoryKeyspace.value());
  for (std::size_t i = 0; i < 3; ++i) {  // a healthy voter would take over
    ASSERT_TRUE(flush(i).has_value());
    machines_[i]->crash();
    machines_[i]->wrap_engine = [prefix](std::unique_ptr<port::Engine> engine) {
      auto damaged = std::make_unique<store::testing::SlowEngine>(std::move(engine));
      damaged->spoil({{.family = port::Family::data, .lower = prefix, .upper = prefix + '\xff'}});
      return damaged;
    };
  }
  for (std::size_t i = 0; i < 3; ++i) {
    start(i, member());
  }
  wait(Duration::seconds(2));
  ASSERT_TRUE(run_until([this] {
    return leader().has_value() && replica(3)->leader() == machines_[*leader()]->node->id();
  }));
  // The voters cannot load the users, so only another node accepts the request.
  // Each damaged leader first tries the other voters.
  std::string answer;
  for (int attempt = 0; attempt < 30 && (answer.empty() || answer.contains("_leader")); ++attempt) {
    wait(Duration::seconds(1));
    answer = post(3, "member/remove", R"({"name":"n5"})");
  }
  EXPECT_THAT(answer, HasSubstr("cannot read the directory"));
}

}  // namespace
}  // namespace ostraka::node::testing
