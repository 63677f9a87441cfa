// Tests when the shards of a node propose their batches.
#include "replication/replica/proposals/group_commit.h"

#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <gtest/gtest.h>

#include <cctype>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::replica {
namespace {

using base::Duration;

class GroupCommitTest : public ::testing::Test {
 protected:
  // A release is logged as the shard's name, in upper case if it was released with the others.
  std::unique_ptr<GroupCommit::Member> join(char name) {
    return std::make_unique<GroupCommit::Member>(group_, [this, name](GroupCommit::Release how) {
      log_ += how == GroupCommit::Release::together ? static_cast<char>(std::toupper(name)) : name;
    });
  }
  std::string released_within(Duration time = {}) {
    scheduler_.run_until(scheduler_.now() + time);
    return std::exchange(log_, {});
  }

  const Options options_;
  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor executor_{scheduler_, clock_, 1};
  GroupCommit group_{executor_, options_};
  std::string log_;
  std::unique_ptr<GroupCommit::Member> a_ = join('a');
  std::unique_ptr<GroupCommit::Member> b_ = join('b');
  std::unique_ptr<GroupCommit::Member> c_ = join('c');
};

TEST_F(GroupCommitTest, ALoneWriteDoesNotWait) {
  a_->add(1, 10);
  EXPECT_EQ(released_within(), "a");
  a_->on_proposed(2);
  b_->add(1, 10);
  EXPECT_EQ(released_within(), "b") << "nor do a few clients wait for each other";
  EXPECT_FALSE(group_.is_loaded(executor_.now()));
}

TEST_F(GroupCommitTest, ASingleBusyShardKeepsItsOwnRule) {
  a_->on_proposed(50);
  a_->add(1, 10);
  EXPECT_EQ(released_within(), "a");
  EXPECT_FALSE(group_.is_loaded(executor_.now()));
}

TEST_F(GroupCommitTest, BatchesWaitUntilTheyOutnumberTheCommandsInFlight) {
  a_->on_proposed(10);
  c_->add(4, 10);
  EXPECT_EQ(released_within(), "");
  b_->add(5, 10);
  EXPECT_EQ(released_within(), "");
  c_->add(100, 10);
  EXPECT_EQ(released_within(), "CB");
  EXPECT_TRUE(group_.is_loaded(executor_.now()));
  EXPECT_EQ(released_within(Duration::milliseconds(100)), "");
  EXPECT_FALSE(group_.is_loaded(executor_.now()));
}

TEST_F(GroupCommitTest, ACommitReleasesTheWaitingBatches) {
  a_->on_proposed(10);
  b_->add(1, 10);
  EXPECT_EQ(released_within(), "");
  a_->limit_in_flight(0);
  EXPECT_EQ(released_within(), "B");
}

TEST_F(GroupCommitTest, LargeBatchesDoNotWait) {
  a_->on_proposed(10);
  b_->add(1, options_.batch_delay_bytes_max / 2);
  EXPECT_EQ(released_within(), "");
  c_->add(1, options_.batch_delay_bytes_max / 2);
  EXPECT_EQ(released_within(), "BC");
}

TEST_F(GroupCommitTest, AShardWithoutAQuorumDelaysOnlyOneBatch) {
  a_->on_proposed(10);
  b_->add(1, 10);
  EXPECT_EQ(released_within(options_.batch_delay_max / 2), "");
  EXPECT_EQ(released_within(options_.batch_delay_max), "B");
  b_->add(1, 10);
  EXPECT_EQ(released_within(), "b");
  c_->on_proposed(10);
  a_->limit_in_flight(0);
  b_->add(1, 10);
  EXPECT_EQ(released_within(), "") << "its late commit is not subtracted from later commands";
}

// The router submits the commands of local clients at the end of the turn.
TEST_F(GroupCommitTest, CommandsFromTheEndOfTheTurnJoinTheSameRelease) {
  GroupCommit::Member d(group_, [&](GroupCommit::Release) { d.on_proposed(10); });
  d.add(10, 10);
  executor_.post_end_of_turn([this] { b_->add(1, 10); });
  EXPECT_EQ(released_within(), "b");
}

TEST_F(GroupCommitTest, AClosedShardIsNotCalledAndHoldsNobodyBack) {
  a_->on_proposed(10);
  b_->add(1, 10);
  c_->add(1, 10);
  EXPECT_EQ(released_within(), "");
  b_.reset();
  a_.reset();
  EXPECT_EQ(released_within(), "C");
}

TEST_F(GroupCommitTest, AReleaseMayAddAndWithdrawBatches) {
  GroupCommit::Member d(group_, [this](GroupCommit::Release) {
    a_->add(1, 10);
    b_->withdraw();
  });
  a_->add(1, 10);
  d.add(1, 10);
  b_->add(1, 10);
  c_->add(1, 10);
  EXPECT_EQ(released_within(), "aca");
}

}  // namespace
}  // namespace ostraka::replica
