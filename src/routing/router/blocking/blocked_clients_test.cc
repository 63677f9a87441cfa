// Tests which blocked clients are woken, and in which order, over a real state machine.
#include "routing/router/blocking/blocked_clients.h"

#include "codec/command/operation.h"
#include "routing/router/blocking/blocking_world_test.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::router::testing {
namespace {

using base::Duration;
using base::Instant;

class BlockedClientsTest : public ::testing::Test {
 protected:
  BlockedClientsTest() { room_.open(Instant()); }

  void enter(std::uint64_t number, std::vector<std::string> keys, std::int64_t since_ms = 0,
             codec::DataType type = codec::DataType::list) {
    room_.enter(blocked_client(number), {.keyspace = kWaitKeyspace,
                                         .type = type,
                                         .keys = std::move(keys),
                                         .since = Instant() + Duration::milliseconds(since_ms)});
  }
  static BlockedClientId blocked_client(std::uint64_t number) {
    return {.node = model::NodeId(1 + static_cast<std::uint32_t>(number % 3)), .number = number};
  }
  // The woken clients and their key indexes, as in "1:0 2:0".
  std::string called() {
    room_.on_written(state_.take_written());
    std::string text;
    for (const Wakeup& turn : room_.wake_next(now_)) {
      text += (text.empty() ? "" : " ") + std::to_string(turn.blocked_client.number) + ":" +
              std::to_string(turn.key);
    }
    return text;
  }

  Instant now_;
  WaitedState state_;
  BlockedClients room_{[this] { return &state_.machine(); }};
};

TEST_F(BlockedClientsTest, AForeseenPushCallsOneAndNoOtherWhenItIsApplied) {
  enter(1, {"k"}, 10);
  enter(2, {"k"}, 20);
  EXPECT_EQ(called(), "");
  room_.anticipate_write(push_of("k"));
  EXPECT_EQ(called(), "1:0");
  state_.push("k");
  EXPECT_EQ(called(), "");
}

TEST_F(BlockedClientsTest, WhoWasCalledForAPushThatNeverCameWaitsOnAtItsPlace) {
  enter(1, {"k"}, 10);
  enter(2, {"k"}, 20);
  room_.anticipate_write(push_of("k"));
  EXPECT_EQ(called(), "1:0");
  enter(1, {"k"}, 10);
  EXPECT_EQ(called(), "");
  state_.push("k");
  EXPECT_EQ(called(), "1:0");
}

TEST_F(BlockedClientsTest, APushThatWillAddNothingCallsNobody) {
  enter(1, {"k"});
  enter(2, {"string"});
  enter(3, {"scores"}, 0, codec::DataType::sorted_set);
  EXPECT_EQ(called(), "");
  state_.set("string");
  room_.anticipate_write(push_of("k", codec::kListIfPresent));
  for (const char* key : {"other", "string", "scores"}) {
    room_.anticipate_write(push_of(key));
  }
  EXPECT_EQ(called(), "");
}

TEST_F(BlockedClientsTest, WhoWaitedLongestIsCalledAndOnlyAsManyAsThereAreElements) {
  enter(1, {"k"}, 30);
  enter(2, {"k"}, 10);
  enter(3, {"k"}, 20);
  EXPECT_EQ(called(), "");
  state_.push("k");
  EXPECT_EQ(called(), "2:0");
  state_.push("other");
  EXPECT_EQ(called(), "");
  state_.push("k");
  EXPECT_EQ(called(), "3:0");
  state_.push("k");
  state_.push("k");
  EXPECT_EQ(called(), "1:0");
}

TEST_F(BlockedClientsTest, WhoIsCalledAndGoesWithoutTakingMakesWayForTheNext) {
  enter(1, {"k"}, 1);
  enter(2, {"k"}, 2);
  state_.push("k");
  EXPECT_EQ(called(), "1:0");
  EXPECT_EQ(called(), "");
  room_.leave(blocked_client(1));
  EXPECT_EQ(called(), "2:0");
}

TEST_F(BlockedClientsTest, WhoGotNothingWaitsAtItsOldPlace) {
  enter(1, {"k"}, 1);
  enter(2, {"k"}, 2);
  state_.push("k");
  EXPECT_EQ(called(), "1:0");
  state_.pop("k");
  enter(1, {"k"}, 1);
  EXPECT_EQ(called(), "");
  state_.push("k");
  EXPECT_EQ(called(), "1:0");
}

TEST_F(BlockedClientsTest, ALostNodeTakesItsWaitersAlong) {
  enter(1, {"k"}, 1);
  enter(2, {"k"}, 2);
  enter(4, {"k"}, 3);  // on the same node as client 1
  state_.push("k");
  EXPECT_EQ(called(), "1:0");
  room_.leave_all(blocked_client(1).node);
  EXPECT_EQ(called(), "2:0");
  EXPECT_EQ(room_.size(), 1U);
  state_.push("k");
  EXPECT_EQ(called(), "");
}

TEST_F(BlockedClientsTest, TheFirstKeyThatHasSomethingIsTakenFrom) {
  state_.push("b");
  state_.push("c");
  enter(1, {"a", "b", "c"});
  EXPECT_EQ(called(), "1:1");
  enter(2, {"a", "a"});
  state_.push("a");
  EXPECT_EQ(called(), "2:0");
  room_.leave(blocked_client(2));
  EXPECT_EQ(called(), "");
}

TEST_F(BlockedClientsTest, AKeyIsKnownAsLongAsAnybodyNamesIt) {
  enter(1, {"a", "b"});
  enter(2, {"b"});
  state_.push("a");
  EXPECT_EQ(called(), "1:0");
  room_.leave(blocked_client(2));  // client 1 still references b, but does not wait for it
  room_.leave(blocked_client(1));
  enter(3, {"b"});
  state_.push("b");
  EXPECT_EQ(called(), "3:0");
}

TEST_F(BlockedClientsTest, AKeyOfAnotherTypeIsTheTurnOfWhoComesAndOfNobodyElse) {
  enter(1, {"k"});
  EXPECT_EQ(called(), "");
  state_.set("k");
  EXPECT_EQ(called(), "");
  enter(2, {"a", "k"});
  EXPECT_EQ(called(), "2:1");
  enter(3, {"k"}, 0, codec::DataType::sorted_set);
  EXPECT_EQ(called(), "3:0");
}

TEST_F(BlockedClientsTest, ANewLeaderListensBeforeItCalls) {
  room_.close();
  state_.push("k");
  enter(1, {"k"}, 20);
  EXPECT_EQ(called(), "");
  EXPECT_EQ(room_.wake_at(), Instant::never());
  const Instant first_wakeup = Instant() + Duration::milliseconds(50);
  room_.open(first_wakeup);
  EXPECT_EQ(called(), "");
  EXPECT_EQ(room_.wake_at(), first_wakeup);
  enter(2, {"k"}, 10);
  now_ = first_wakeup;
  EXPECT_EQ(called(), "2:0");
  EXPECT_EQ(room_.wake_at(), Instant::never());
}

TEST_F(BlockedClientsTest, NothingIsAwaitedForThoseWhoHaveGone) {
  enter(1, {"k", "l", "k"});
  EXPECT_EQ(called(), "");
  room_.leave(blocked_client(1));
  state_.push("k");
  state_.push("l");
  EXPECT_TRUE(state_.take_written().empty());
  EXPECT_EQ(room_.size(), 0U);
}

}  // namespace
}  // namespace ostraka::router::testing
