// Steps are stored in logs or exchanged between releases, so these bytes must never change.
#include "codec/txn/read_steps.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::codec {
namespace {

using ReadStepBytes = std::vector<std::uint8_t>;

constexpr model::KeyspaceId kReadStepKeyspace{7};

// Without the command's format and operation count.
ReadStepBytes read_step_bytes(const Operation& step) {
  const std::string command = command_of({&step, 1});
  return {command.begin() + 2, command.end()};
}

// Also checks that every field survives a round trip through the encoded command.
template <typename Step>
void expect_read_step_bytes(const Step& step, const ReadStepBytes& expected) {
  const Operation sent = step.encode();
  EXPECT_EQ(read_step_bytes(sent), expected);
  const std::string command = command_of({&sent, 1});
  Operation received;
  ASSERT_TRUE(CommandReader(command).next(received).value_or(false));
  EXPECT_EQ(read_step_bytes(Step::decode(received).encode()), expected);
}

TEST(ReadSteps, Follows) {
  FollowsStep step{.keyspace = kReadStepKeyspace, .known_refusals = 5};
  expect_read_step_bytes(step, {77, 0x04, 7, 10});
  step.touches_any_key = true;
  expect_read_step_bytes(step, {77, 0x06, 7, 1, 10});
}

TEST(ReadSteps, FollowsEmbeddedInScript) {
  Operation script{.code = OpCode::run_script, .keyspace = kReadStepKeyspace, .value = "s"};
  EXPECT_FALSE(FollowsStep::embedded_in_script(script).has_value());
  FollowsStep{.known_refusals = 5}.embed_in_script(script);
  EXPECT_EQ(read_step_bytes(script), (ReadStepBytes{170, 0x8a, 7, 4, 10, 1, 's'}));
  expect_read_step_bytes(FollowsStep::embedded_in_script(script).value_or(FollowsStep{}),
                         {77, 0x06, 7, 1, 10});
}

TEST(ReadSteps, ScanHorizon) {
  expect_read_step_bytes(ScanHorizonStep{.keyspace = kReadStepKeyspace, .version = 5, .id = "i"},
                         {81, 0x84, 7, 10, 1, 'i'});
}

TEST(ReadSteps, View) {
  expect_read_step_bytes(
      ViewStep{.keyspace = kReadStepKeyspace, .key = "k", .command = "c", .replayed_count = 5},
      {79, 0xa4, 7, 10, 1, 'k', 1, 'c'});
}

TEST(ReadSteps, AsOf) {
  expect_read_step_bytes(AsOfStep{.keyspace = kReadStepKeyspace, .timestamp = 5, .log_time_ms = 6},
                         {83, 0x14, 7, 10, 12});
}

TEST(ReadSteps, MvccRows) {
  const MvccRowsStep step{.keyspace = kReadStepKeyspace,
                          .position = "p",
                          .cursor = "c",
                          .timestamp = 6,
                          .old_versions_after = 5};
  expect_read_step_bytes(step, {85, 0x6c, 7, 12, 10, 1, 'p', 1, 'c'});
  EXPECT_EQ(AsOfStep::decode(step.encode()).timestamp, 6);
  expect_read_step_bytes(MvccRowsStep{.keyspace = kReadStepKeyspace, .skips_absent_members = true},
                         {85, 0x02, 7, 1});
}

TEST(ReadSteps, RetainVersions) {
  Operation step = RetainVersionsStep{.keyspace = kReadStepKeyspace,
                                      .position = "p",
                                      .owner = "o",
                                      .duration_ms = 4,
                                      .retain_from = 5,
                                      .close_timestamp = 6}
                       .encode();
  EXPECT_EQ(read_step_bytes(decode_retain_versions(step).encode()),
            (ReadStepBytes{205, 0x7c, 7, 8, 10, 12, 1, 'p', 1, 'o'}));
  EXPECT_FALSE(SetRetentionStep::matches(step));
  EXPECT_FALSE(ignores_clock_skew(step));
  step.flags = 2;
  EXPECT_TRUE(ignores_clock_skew(step));
}

TEST(ReadSteps, SetRetention) {
  const SetRetentionStep step{.keyspace = kReadStepKeyspace, .position = "p", .retention_ms = 5};
  expect_read_step_bytes(step, {205, 0x26, 7, 1, 10, 1, 'p'});
  EXPECT_TRUE(SetRetentionStep::matches(step.encode()));
}

TEST(ReadSteps, ChooseTimestamp) {
  ChooseTimestampStep step{.keyspace = kReadStepKeyspace,
                           .owner = "o",
                           .duration_ms = 4,
                           .retain_from = 5,
                           .at_least = 6};
  expect_read_step_bytes(step, {206, 0x5c, 7, 8, 10, 12, 1, 'o'});
  EXPECT_EQ(read_step_bytes(step.retention().encode()),
            (ReadStepBytes{205, 0x4c, 7, 8, 10, 1, 'o'}));
  step = {.keyspace = kReadStepKeyspace, .ignores_clock_skew = true};
  expect_read_step_bytes(step, {206, 0x02, 7, 2});
  step = {.keyspace = kReadStepKeyspace, .only_renews = true};
  expect_read_step_bytes(step, {206, 0x02, 7, 4});
}

}  // namespace
}  // namespace ostraka::codec
