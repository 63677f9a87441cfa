#include "cluster/standby/roles/control_messages.h"
#include "cluster/standby/roles/role_state.h"
#include "cluster/standby/roles/transitions.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::standby {
namespace {

Takeover example_takeover() {
  return {.timestamp = 77,
          .old_parts = {model::KeyspaceId(1), model::KeyspaceId(70'000)},
          .new_parts = {model::KeyspaceId(1), model::KeyspaceId(80'000)},
          .applied = 66,
          .is_damaged = true};
}

template <typename Decode>
void expect_only_whole_input(const std::string& encoded, Decode decode) {
  for (std::size_t size = 1; size < encoded.size(); ++size) {
    EXPECT_FALSE(decode(encoded.substr(0, size)).has_value()) << size;
  }
  EXPECT_FALSE(decode(encoded + "x").has_value());
}

TEST(RoleFormats, TheRecordRoundTrips) {
  const RoleRecord record{.role = model::ClusterRole::fenced,
                          .pairing = {.pair = {.id = 5, .term = 6}, .peer_addresses = {"b:1"}},
                          .state = {.attempt = 3,
                                    .step = SwitchoverStep::cancelling,
                                    .is_opening = true,
                                    .takeover = example_takeover(),
                                    .promotion = Promotion{.pair = {.id = 8, .term = 9},
                                                           .takeover = example_takeover(),
                                                           .dropped = {"late"},
                                                           .old_primary = {"a:1", "a:2"},
                                                           .is_forced = true},
                                    .lost = LostWrites{.node = model::NodeId(2),
                                                       .file = "lost/x",
                                                       .changes = 4,
                                                       .incomplete_because = "why",
                                                       .missing_keyspaces = {"m"}}}};
  EXPECT_EQ(decode_role_record(encode(record)), record);
  Pairing pairing = decode_pairing(encode(record).pairing).value();
  expect_only_whole_input(std::string(pairing.role_state), [&pairing](std::string state) {
    pairing.role_state = std::move(state);
    return decode_role_record({.pairing = encode(pairing)});
  });
}

TEST(RoleFormats, AClusterThatWasNeverPairedStoresNothing) {
  EXPECT_EQ(encode(RoleRecord()), model::StandbyRecord());
  EXPECT_EQ(decode_role_record({}), RoleRecord());
  EXPECT_FALSE(decode_role_record({.role = model::ClusterRole::fenced}).has_value());
}

TEST(RoleFormats, MessagesRoundTrip) {
  const ControlRequest request{.kind = ControlKind::follow,
                               .pair = {.id = 1, .term = 2},
                               .attempt = 3,
                               .takeover = example_takeover(),
                               .follow = {.proposed_id = 4,
                                          .addresses = {"b:1", "[::1]:2"},
                                          .are_addresses_default = true,
                                          .retention_ms = 60'000,
                                          .needs_copy = true}};
  EXPECT_EQ(decode_control_request(encode(request)), request);
  expect_only_whole_input(encode(request), decode_control_request);
  const ControlReply reply{.pair = request.pair, .timestamp = 5, .milliseconds = -1, .text = "t"};
  EXPECT_EQ(decode_control_reply(encode(reply)), reply);
  expect_only_whole_input(encode(reply), decode_control_reply);
}

TEST(RoleFormats, RequestsThatNoClusterSendsAreRejected) {
  Takeover uneven = example_takeover();
  uneven.new_parts.pop_back();
  for (const ControlRequest& request :
       {ControlRequest{.kind = ControlKind::fence},  // it would match every unpaired cluster
        ControlRequest{.kind = ControlKind::handover, .pair = {1, 1}, .takeover = uneven},
        ControlRequest{.kind = ControlKind::follow, .follow = {.addresses = {"b:1"}}},
        ControlRequest{.kind = ControlKind::follow,
                       .follow = {.proposed_id = 1, .addresses = {"b"}}}}) {
    EXPECT_FALSE(decode_control_request(encode(request)).has_value());
  }
  std::string unknown_kind = encode(ControlRequest{.kind = ControlKind::hello, .pair = {1, 1}});
  unknown_kind.front() = 39;
  EXPECT_FALSE(decode_control_request(unknown_kind).has_value());
}

TEST(RoleTransitionsTest, AFencedClusterFollowsOnlyAfterItHasSavedItsWrites) {
  const model::Directory directory;
  const Progress progress;
  Draft draft{
      .directory = directory, .progress = progress, .record = {.role = model::ClusterRole::fenced}};
  EXPECT_FALSE(propose_pair(draft, 1).has_value());
  draft.record.state.lost.emplace();
  EXPECT_TRUE(propose_pair(draft, 1).has_value());
}

TEST(RoleTransitionsTest, AFencedOrDemotingClusterDetachesOnlyByForce) {
  const model::Directory directory;
  const Progress progress;
  for (const model::ClusterRole role : {model::ClusterRole::fenced, model::ClusterRole::demoting}) {
    Draft draft{.directory = directory, .progress = progress, .record = {.role = role}};
    EXPECT_FALSE(detach(draft, /*is_forced=*/false).has_value());
    EXPECT_TRUE(detach(draft, /*is_forced=*/true).has_value());
    EXPECT_EQ(draft.record.role, model::ClusterRole::primary);
  }
}

}  // namespace
}  // namespace ostraka::standby
