// Tests the encoding of the data path's messages and records.
#include "cluster/standby/source/messages.h"

#include "cluster/standby/parts.h"
#include "cluster/standby/progress.h"
#include "cluster/standby/source/confirmation.h"
#include "codec/changes/change.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::standby {
namespace {

constexpr model::KeyspaceId kOrdersId{0x1'0002};
constexpr PairId kSomePair{.id = 0x1122'3344'5566'7788, .term = 3};

template <typename Message, typename Decode>
void expect_exact_round_trip(const Message& message, Decode decode) {
  const std::string encoded = encode(message);
  EXPECT_EQ(decode(encoded), message);
  for (std::size_t size = 1; size < encoded.size(); ++size) {
    EXPECT_FALSE(decode(encoded.substr(0, size)).has_value()) << size;
  }
  EXPECT_FALSE(decode(encoded + "x").has_value());
}

std::vector<Segment> some_segments() {
  std::string changes;
  codec::append_change(changes, {.key = "k", .old_value = "secret", .new_value = "new"});
  codec::append_change(changes, {.kind = codec::ChangeKind::flush, .offset = 2});
  std::vector<Segment> segments;
  EXPECT_EQ(append_to_segments(segments, kMetaPart, 7, changes), 2U);
  EXPECT_EQ(append_to_segments(segments, kOrdersId, 9, changes), 2U);
  EXPECT_EQ(append_to_segments(segments, kOrdersId, 9, changes), 2U);
  return segments;
}

PullReply some_pull_reply() {
  const model::KeyspaceRecord orders{
      .id = kOrdersId, .name = "orders", .database = 17, .spread = {"zone"}, .changes_ms = 5};
  return {.catalog = {.next_keyspace = model::KeyspaceId(0x1'0003),
                      .keyspaces = {{.record = orders, .split_points = {"a", "m"}}},
                      .unfollowed = {"ring"},
                      .unsharded = {.history_ms = 8, .changes_ms = {{kMetaPart, 9}}},
                      .pairing = {.pair = kSomePair, .retention_ms = 1000},
                      .addresses = {"a1:6"}},
          .segments = some_segments(),
          .position = {.keyspace = kOrdersId,
                       .row = {.timestamp = 9, .epoch = 2, .anchor = "m", .sequence = 4}},
          .latest_event = 12,
          .complete_offset_ms = -40,
          .holdup = "shard 7 has a pending transaction"};
}

TEST(DataMessagesTest, RequestsSurviveARoundTrip) {
  const auto check = [](const auto& body) {
    const DataRequest request{.pair = kSomePair, .body = body};
    expect_exact_round_trip(request, decode_data_request);
    EXPECT_LT(encode(request).front(), 32);
  };
  check(PullRequest{.parts = {{kMetaPart, 4}, {kOrdersId, 5}},
                    .after = changes::MergedRowId::end_of(6),
                    .wanted = 7,
                    .known_below = kOrdersId});
  check(BeginCopyRequest{.part = kOrdersId, .after = 8});
  check(CopyRequest{.part = kMetaPart, .timestamp = 9, .cursor = "c", .lease = LeaseAction::renew});
  check(ConfirmRequest{.applied = 10, .consistent_below = kOrdersId});
}

TEST(DataMessagesTest, RepliesSurviveARoundTrip) {
  expect_exact_round_trip(some_pull_reply(), decode_pull_reply);
  expect_exact_round_trip(CopyReply{.segments = some_segments(), .cursor = "c"}, decode_copy_reply);
  EXPECT_EQ(decode_copy_timestamp(encode_copy_timestamp(77)), 77);
}

TEST(DataMessagesTest, RecordsSurviveARoundTrip) {
  const Progress progress{
      .fence_epoch = 5,
      .role_state = "state",
      .pair = kSomePair,
      .applied = 100,
      .is_consistent = true,
      .parts = {{.source = kMetaPart, .local = kMetaPart, .state = PartState::visible},
                {.source = kOrdersId,
                 .local = model::kPartitionedFirst,
                 .state = PartState::copying,
                 .copied_at = 120,
                 .copy_cursor = "c",
                 .copied_bytes = 300}},
      .source_next_keyspace = model::KeyspaceId(0x1'0003),
      .discarded = {kOrdersId},
      .staged =
          {.timestamp = 101,
           .is_complete = true,
           .keyspaces = {{.keyspace = kOrdersId, .pieces = 3, .applied = 1, .has_flush = true}}},
      .stop_reason = "reason",
      .is_damaged = true};
  expect_exact_round_trip(progress, decode_progress);
  expect_exact_round_trip(
      Confirmation{.pair = kSomePair, .applied = 4, .consistent_below = kOrdersId},
      decode_confirmation);
}

TEST(DataMessagesTest, SegmentsJoinRowsAndOmitOldValues) {
  const std::vector<Segment> segments = some_segments();
  ASSERT_EQ(segments.size(), 2U);
  EXPECT_EQ(segments[1].count, 4U);
  EXPECT_EQ(segments[1].changes.find("secret"), std::string::npos);
  codec::Change change;
  ASSERT_EQ(codec::ChangeReader(segments[1].changes).next(change), true);
  EXPECT_TRUE(change.had_value());
  EXPECT_EQ(change.new_value, "new");
}

TEST(DataMessagesTest, InternalKeyspacesNeitherLeaveThePrimaryNorEnterTheStandby) {
  for (const model::KeyspaceId internal : {model::kDirectoryKeyspace, model::kStandbyKeyspace}) {
    const DataRequest request{.pair = kSomePair,
                              .body = CopyRequest{.part = internal, .timestamp = 1}};
    EXPECT_FALSE(decode_data_request(encode(request)).has_value());
    CopyReply reply{.segments = some_segments()};
    reply.segments.front().keyspace = internal;
    EXPECT_FALSE(decode_copy_reply(encode(reply)).has_value());
  }
}

TEST(DataMessagesTest, RefusesAReplyThatIsOutOfOrderOrOfALaterFormat) {
  PullReply reply = some_pull_reply();
  reply.segments.front().timestamp = 10;
  EXPECT_FALSE(decode_pull_reply(encode(reply)).has_value());
  reply = some_pull_reply();
  reply.catalog.keyspaces.front().split_points = {"m", "a"};
  EXPECT_FALSE(decode_pull_reply(encode(reply)).has_value());
  std::string later = encode(some_pull_reply());
  later.front() = 2;
  EXPECT_EQ(decode_pull_reply(later).error().code, base::ErrorCode::format_unknown);
}

TEST(StandbyExtensionsTest, SurviveARoundTripAndAreAbsentUnlessUsed) {
  const model::KeyspaceId database(1);
  const DataRequest request{.pair = {.id = 1}, .body = PullRequest{.known_settings = 7}};
  EXPECT_EQ(decode_data_request(encode(request)), request);
  EXPECT_EQ(encode(DataRequest{.pair = {.id = 1}, .body = PullRequest()}).front(), 1);

  PullReply reply{.groups = SourceGroups{{{database, "g"}, {.processed = 5, .is_copy = true}}},
                  .directory_version = 8};
  reply.catalog.settings = {.users = {{"app", "on"}},
                            .generations = {{"app", 3}},
                            .limits = {{17, {.bytes = 9}}},
                            .copied = {4}};
  EXPECT_EQ(decode_pull_reply(encode(reply)), reply);
  reply.catalog.settings->parameters.emplace()["timeout"] = "9";
  EXPECT_EQ(decode_pull_reply(encode(reply)), reply);
  const DataRequest newer{.pair = {.id = 1},
                          .body = PullRequest{.known_settings = 7, .wants_parameters = true}};
  EXPECT_EQ(decode_data_request(encode(newer)), newer);

  const Progress progress{.retired = {{.local = database, .applied = 6}}, .excluded = {"archive"}};
  EXPECT_EQ(decode_progress(encode(progress)), progress);
  EXPECT_EQ(encode(Progress()).front(), 1);
}

}  // namespace
}  // namespace ostraka::standby
