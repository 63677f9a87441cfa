// Steps are stored in logs and exchanged between releases, so these bytes must never change.
#include "codec/txn/steps.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::codec {
namespace {

using StepBytes = std::vector<std::uint8_t>;

constexpr model::KeyspaceId kStepKeyspace{7};

StepBytes as_step_bytes(base::ByteView bytes) { return {bytes.begin(), bytes.end()}; }

// Without the command's format and operation count.
StepBytes step_bytes(const Operation& step) {
  return as_step_bytes(command_of({&step, 1}).substr(2));
}

// Checks that decode() keeps every field, too.
template <typename Step>
void expect_step_bytes(const Step& step, const StepBytes& expected) {
  EXPECT_EQ(step_bytes(step.encode()), expected);
  EXPECT_EQ(step_bytes(Step::decode(step.encode()).encode()), expected);
}

TEST(TxnSteps, Lock) {
  expect_step_bytes(
      LockStep{
          .keyspace = kStepKeyspace, .key = "k", .id = "i", .rank = 5, .is_non_blocking = true},
      {172, 0xa6, 7, 1, 10, 1, 'k', 1, 'i'});
}

TEST(TxnSteps, Prepare) {
  expect_step_bytes(PrepareStep{.keyspace = kStepKeyspace,
                                .name = "n",
                                .all_keys = "v",
                                .extra_lease_ms = 5,
                                .results_were_seen = true},
                    {173, 0xc6, 7, 1, 10, 1, 'n', 1, 'v'});
}

TEST(TxnSteps, Commit) {
  expect_step_bytes(CommitStep{.keyspace = kStepKeyspace,
                               .primary_key = "k",
                               .name = "n",
                               .prepared_keys = "v",
                               .latest_prepare = 6,
                               .earliest_prepare = 5,
                               .needs_timestamp = true},
                    {174, 0xee, 7, 8, 12, 10, 1, 'k', 1, 'n', 1, 'v'});
  expect_step_bytes(CommitStep{.keyspace = kStepKeyspace, .name = "n", .results_were_seen = true},
                    {174, 0x42, 7, 1, 1, 'n'});
}

TEST(TxnSteps, Resolve) {
  ResolveStep step{.keyspace = kStepKeyspace, .key = "k", .id = "i"};
  expect_step_bytes(step, {175, 0xa0, 7, 1, 'k', 1, 'i'});
  step.resolution = {.only_if_expired = true};
  expect_step_bytes(step, {175, 0xa2, 7, 2, 1, 'k', 1, 'i'});
  step.resolution = {.commits = true, .may_be_delayed = true, .timestamp = 5};
  expect_step_bytes(step, {175, 0xa6, 7, 9, 10, 1, 'k', 1, 'i'});
}

TEST(TxnSteps, CheckStatus) {
  expect_step_bytes(CheckStatusStep{.keyspace = kStepKeyspace, .key = "k", .name = "n"},
                    {176, 0x60, 7, 1, 'k', 1, 'n'});
}

TEST(TxnSteps, Forget) {
  expect_step_bytes(
      ForgetStep{.keyspace = kStepKeyspace, .key = "k", .id = "i", .is_parallel_commit = true},
      {177, 0xa2, 7, 1, 1, 'k', 1, 'i'});
}

TEST(TxnSteps, LockShard) {
  LockShardStep step{.keyspace = kStepKeyspace, .position = "k", .name = "n"};
  expect_step_bytes(step, {179, 0x62, 7, 16, 1, 'k', 1, 'n'});
  step.flushes = true;
  expect_step_bytes(step, {179, 0x60, 7, 1, 'k', 1, 'n'});
  EXPECT_FALSE(UnlockShardStep::matches(step.encode()));
}

TEST(TxnSteps, UnlockShard) {
  const UnlockShardStep step{.keyspace = kStepKeyspace,
                             .position = "k",
                             .name = "n",
                             .resolution = {.commits = true, .timestamp = 5}};
  expect_step_bytes(step, {179, 0x66, 7, 5, 10, 1, 'k', 1, 'n'});
  EXPECT_TRUE(UnlockShardStep::matches(step.encode()));
}

TEST(TxnSteps, RetainVersions) {
  const RetainVersionsStep step{.keyspace = kStepKeyspace,
                                .position = "k",
                                .owner = "o",
                                .duration_ms = 1,
                                .retain_from = 2,
                                .close_timestamp = 3};
  EXPECT_EQ(step_bytes(step.encode()), (StepBytes{205, 0x7c, 7, 2, 4, 6, 1, 'k', 1, 'o'}));
}

void expect_status_bytes(StatusReply reply, const StepBytes& expected) {
  std::string result;
  ResultWriter out(result);
  write_status_reply(reply, out);
  EXPECT_EQ(as_step_bytes(result), expected);
  const auto read = read_status_reply(result);
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->status, reply.status);
  EXPECT_EQ(read->timestamp, reply.timestamp);
}

TEST(TxnSteps, TheStatusIsTheSignOfOneInteger) {
  expect_status_bytes({.status = TxnStatus::prepared, .timestamp = 5}, {2, 9});
  expect_status_bytes({.status = TxnStatus::committed, .timestamp = 5}, {2, 10});
  expect_status_bytes({.status = TxnStatus::aborted}, {2, 0});
}

// Recovery must not take a missing reply or a failure for an abort.
TEST(TxnSteps, AnotherResultIsNoStatus) {
  std::string failure;
  ResultWriter(failure).failure(Failure::bad_arguments);
  EXPECT_FALSE(read_status_reply(failure).has_value());
  EXPECT_FALSE(read_status_reply("").has_value());
}

TEST(TxnSteps, APrepareTimestampIsNegativeWithoutRetention) {
  EXPECT_EQ((PrepareTimestamp{.timestamp = 5, .retains_versions = true}.encode()), 5);
  EXPECT_EQ(PrepareTimestamp{.timestamp = 5}.encode(), -5);
  EXPECT_EQ(PrepareTimestamp::decode(-5).timestamp, 5);
  EXPECT_FALSE(PrepareTimestamp::decode(-5).retains_versions);
  EXPECT_TRUE(PrepareTimestamp::decode(5).retains_versions);
}

TEST(TxnSteps, ReplyToAShardLock) {
  std::string result;
  ResultWriter out(result);
  write_shard_lock_reply(
      {.lower = "a", .upper = "z", .is_drained = true, .locked_at = {.timestamp = 5}}, out);
  EXPECT_EQ(as_step_bytes(result), (StepBytes{4, 4, 3, 1, 'a', 3, 1, 'z', 2, 2, 2, 9}));
  const auto read = read_shard_lock_reply(result);
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->lower, "a");
  EXPECT_EQ(read->upper, "z");
  EXPECT_TRUE(read->is_drained);
  EXPECT_EQ(read->locked_at.encode(), -5);
  result.resize(result.size() - 2);
  EXPECT_FALSE(read_shard_lock_reply(result).has_value());
}

}  // namespace
}  // namespace ostraka::codec
