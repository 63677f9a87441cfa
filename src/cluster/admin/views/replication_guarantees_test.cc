// Tests the replication fields of keyspace definitions, and the guarantees shown for them.
#include "cluster/admin/views/replication_guarantees.h"

#include "cluster/admin/views/keyspace_view.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/keyspace_settings/settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;
using model::BackupMode;
using model::ReplicationKind;
using ::testing::HasSubstr;

base::Result<cluster::KeyspaceDefinition> replicated_by(const std::string& kind,
                                                        const std::string& more) {
  return cluster::parse_keyspace(
      Json::parse(R"({"name":"a","database":17,"replication":")" + kind + '"' + more + "}"), 3);
}

model::KeyspaceRecord record_replicated_by(const std::string& kind, const std::string& more = "") {
  const auto definition = replicated_by(kind, more);
  EXPECT_TRUE(definition.has_value()) << definition.error().context;
  return definition.has_value() ? definition->record : model::KeyspaceRecord();
}

std::string refusal_of_kind(const std::string& kind, const std::string& more) {
  const auto definition = replicated_by(kind, more);
  return definition.has_value() ? "taken" : definition.error().context;
}

TEST(ReplicationDefinition, WhatIsLeftOutHasItsUsualValue) {
  const auto plain = cluster::parse_keyspace(Json::parse(R"({"name":"a","database":17})"), 3);
  ASSERT_TRUE(plain.has_value());
  EXPECT_EQ(plain->record.partition, model::Partition::slots);
  EXPECT_EQ(plain->record, record_replicated_by("consensus"));
  EXPECT_EQ(plain->record.replication, model::Replication());

  EXPECT_EQ(record_replicated_by("primary-backup").replicas, 2);
  EXPECT_EQ(record_replicated_by("primary-backup").replication,
            model::Replication{.kind = ReplicationKind::primary_backup});
  EXPECT_EQ(record_replicated_by("primary-backup", R"(,"mode":"availability")").replication,
            (model::Replication{.kind = ReplicationKind::primary_backup,
                                .mode = BackupMode::availability,
                                .alone_after_ms = 1'000}));
  EXPECT_EQ(record_replicated_by("chain").replicas, 3);
  EXPECT_EQ(record_replicated_by("leaderless", R"(,"replicas":4,"read_quorum":1)").replication,
            (model::Replication{
                .kind = ReplicationKind::leaderless, .read_quorum = 1, .write_quorum = 3}));
}

TEST(ReplicationDefinition, WhatDoesNotGoTogetherIsNamed) {
  EXPECT_THAT(refusal_of_kind("gossip", ""),
              HasSubstr("consensus, primary-backup, chain, leaderless or multi-leader"));
  EXPECT_THAT(refusal_of_kind("consensus", R"(,"replicas":2)"), HasSubstr("1, 3 or 5"));
  EXPECT_THAT(refusal_of_kind("consensus", R"(,"mode":"protection")"),
              HasSubstr("'mode' applies to primary-backup replication"));
  EXPECT_THAT(refusal_of_kind("chain", R"(,"replicas":1)"), HasSubstr("from 2 to 5"));
  EXPECT_THAT(refusal_of_kind("chain", R"(,"read_quorum":1)"), HasSubstr("leaderless"));
  EXPECT_THAT(refusal_of_kind("primary-backup", R"(,"replicas":6)"), HasSubstr("from 2 to 5"));
  EXPECT_THAT(refusal_of_kind("primary-backup", R"(,"mode":3)"), HasSubstr("'mode'"));
  EXPECT_THAT(refusal_of_kind("primary-backup", R"(,"sync":2)"), HasSubstr("1 backup"));
  EXPECT_EQ(refusal_of_kind("primary-backup", R"(,"sync":2,"replicas":4)"), "taken");
  EXPECT_THAT(refusal_of_kind("primary-backup", R"(,"mode":"performance","sync":1)"),
              HasSubstr("no backup"));
  EXPECT_THAT(refusal_of_kind("primary-backup", R"(,"alone_after_ms":500)"),
              HasSubstr("availability"));
  EXPECT_THAT(refusal_of_kind("primary-backup", R"(,"mode":"availability","alone_after_ms":0)"),
              HasSubstr("from 100"));
  EXPECT_THAT(refusal_of_kind("leaderless", R"(,"write_quorum":4)"), HasSubstr("only 3"));
  EXPECT_THAT(refusal_of_kind("leaderless", R"(,"read_quorum":0)"), HasSubstr("from 1"));
  EXPECT_THAT(refusal_of_kind("leaderless", R"(,"conflict":"first")"), HasSubstr("siblings or"));
  EXPECT_THAT(refusal_of_kind("leaderless", R"(,"partition":"range")"), HasSubstr("ring"));
  EXPECT_THAT(refusal_of_kind("leaderless", R"(,"history_ms":5)"), HasSubstr("'history_ms'"));
}

TEST(ReplicationDefinition, TheKindStaysAndTheReplicationFactorMustStillFit) {
  const auto refusal = [](const model::KeyspaceRecord& record, const std::string& field) {
    const auto altered =
        cluster::alter_keyspace(Json::parse(R"({"name":"a",)" + field + "}"), record);
    return altered.has_value() ? "taken" : altered.error().context;
  };
  const auto backups = record_replicated_by("primary-backup", R"(,"sync":2,"replicas":3)");
  EXPECT_THAT(refusal(backups, R"("replication":"chain")"), HasSubstr("cannot change"));
  EXPECT_THAT(refusal(backups, R"("replicas":2)"), HasSubstr("'sync' is 2"));
  EXPECT_THAT(refusal(backups, R"("write_quorum":2)"), HasSubstr("leaderless"));
  const auto more = cluster::alter_keyspace(Json::parse(R"({"name":"a","replicas":4})"), backups);
  ASSERT_TRUE(more.has_value());
  EXPECT_EQ(more->replication, backups.replication);
  const auto quorums = record_replicated_by("leaderless");
  EXPECT_THAT(refusal(quorums, R"("conflict":"last-writer-wins")"), HasSubstr("cannot change"));
}

TEST(ReplicationDefinition, OlderClustersKeepConsensusOnly) {
  const model::ClusterVersion older(2);
  using cluster::keyspace_settings::check_record_version;
  EXPECT_TRUE(check_record_version(record_replicated_by("consensus"), older).has_value());
  const base::Status refused = check_record_version(record_replicated_by("chain"), older);
  ASSERT_FALSE(refused.has_value());
  EXPECT_THAT(refused.error().context, HasSubstr("cluster version 3"));
}

TEST(ReplicationDefinition, TheViewHasTheFieldsOfItsKind) {
  const auto ring = definition_of(record_replicated_by("leaderless", R"(,"read_quorum":1)"));
  EXPECT_EQ(ring["partition"], "ring");
  EXPECT_EQ(ring["read_quorum"], 1);
  EXPECT_EQ(ring["conflict"], "siblings");
  EXPECT_FALSE(ring.contains("mode"));
  const auto fast =
      definition_of(record_replicated_by("primary-backup", R"(,"mode":"performance")"));
  EXPECT_EQ(fast["replication"], "primary-backup");
  EXPECT_EQ(fast["mode"], "performance");
  EXPECT_FALSE(fast.contains("sync"));
}

TEST(ReplicationGuarantees, FollowFromTheNumbers) {
  const auto of = [](const std::string& kind, const std::string& more) {
    return guarantees_of(record_replicated_by(kind, more));
  };
  EXPECT_THAT(of("consensus", R"(,"replicas":5)").write, HasSubstr("3 of 5"));
  EXPECT_THAT(of("consensus", R"(,"replicas":5)").loss, HasSubstr("at most 2 replicas"));
  EXPECT_THAT(of("consensus", R"(,"replicas":1)").loss, HasSubstr("all keys"));
  EXPECT_THAT(of("primary-backup", R"(,"replicas":4,"sync":1)").write, HasSubstr("1 of its 3"));
  EXPECT_THAT(of("primary-backup", R"(,"mode":"performance")").loss, HasSubstr("last writes"));
  EXPECT_THAT(of("leaderless", "").read, HasSubstr("R + W > N (2 + 2 > 3)"));
  EXPECT_THAT(of("leaderless", R"(,"read_quorum":1)").read,
              HasSubstr("can miss an acknowledged write"));
  EXPECT_THAT(of("leaderless", R"(,"write_quorum":1)").loss, HasSubstr("only it had"));
}

TEST(ReplicationGuarantees, ToSessionsSayWhatTheyCostAndWhereTheyEnd) {
  const auto of = [](const std::string& kind, const std::string& more) {
    return session_guarantee(record_replicated_by(kind, more));
  };
  EXPECT_THAT(of("leaderless", R"(,"replicas":5,"read_quorum":1,"write_quorum":4)"),
              HasSubstr("reads wait for 3 and its writes for 4 of 5 replicas"));
  EXPECT_THAT(of("primary-backup", R"(,"mode":"performance")"), HasSubstr("failover has lost"));
  EXPECT_THAT(of("chain", ""), ::testing::EndsWith("also holds after READONLY."));
}

TEST(ReplicationGuarantees, AreThoseOfTheShardWithTheFewestVoters) {
  const auto shown = [](const std::string& kind, const std::vector<std::uint32_t>& voters) {
    const model::KeyspaceRecord keyspace = record_replicated_by(kind, R"(,"replicas":3)");
    model::Directory directory;
    placement::ClusterInfo cluster_info;
    for (const std::uint32_t count : voters) {
      model::ShardRecord& record = directory.shards.emplace_back();
      record.id = model::ShardId(directory.shards.size() + 1);
      record.bounds.keyspace = keyspace.id;
      placement::ShardInfo& shard = cluster_info.shards.emplace_back();
      shard.id = record.id;
      for (std::uint32_t node = 1; node <= 3; ++node) {
        shard.replicas.push_back({.node = model::NodeId(node), .voter = node <= count});
      }
    }
    const NameOfNode name_of = [](model::NodeId) { return std::string("n"); };
    return view_of(keyspace, directory, {}, cluster_info, name_of)["promises"].dump();
  };
  EXPECT_THAT(shown("consensus", {3, 3}), HasSubstr(R"(2 of 3 replicas have it on disk.")"));
  EXPECT_THAT(shown("consensus", {3, 1, 3}),
              HasSubstr("the only replica has it on disk. The keyspace should have 3"));
  EXPECT_THAT(shown("consensus", {2}),
              HasSubstr("2 of 2 replicas have it on disk. The keyspace should have 3"));
  EXPECT_THAT(shown("consensus", {2}), HasSubstr("at most 1 replica"));
  for (const char* kind : {"consensus", "primary-backup", "chain"}) {
    EXPECT_THAT(shown(kind, {1}), HasSubstr("all keys of its shards")) << kind;
  }
}

struct Weakening {
  const char* from_kind;
  const char* from;
  const char* to_kind;
  const char* to;
  std::vector<std::string> loses;
};

TEST(ReplicationGuarantees, WeakerGuaranteesAreNamed) {
  const char* const backup = "primary-backup";
  const char* const available = R"(,"mode":"availability")";
  const char* const fast = R"(,"mode":"performance")";
  const std::string one_copy = "a write is acknowledged with 1 replica instead of 2";
  const std::string alone =
      "while replicas are down, a write can be acknowledged with 1 replica instead of 2";
  const std::string stale = "a read can miss an acknowledged write, because R + W <= N";
  const std::vector<Weakening> cases{
      {"consensus", "", "chain", "", {alone}},
      {"consensus", "", backup, "", {}},
      {"consensus", "", backup, available, {alone}},
      {"consensus", "", "consensus", R"(,"replicas":1)", {one_copy}},
      {"consensus",
       R"(,"replicas":3,"log_replicas":{"w":2})",
       backup,
       "",
       {"a write is acknowledged with 2 replicas instead of 3"}},
      {"consensus",
       R"(,"storage":"shared","store":"s","replicas":1,"log_replicas":2)",
       "consensus",
       R"(,"replicas":1)",
       {one_copy}},
      {"chain", "", "consensus", "", {"a write is acknowledged with 2 replicas instead of 3"}},
      {"chain", R"(,"replicas":2)", backup, available, {}},
      {backup, "", backup, available, {alone}},
      {backup, available, backup, "", {}},
      {backup, available, backup, fast, {one_copy, "a failover can lose acknowledged writes"}},
      {backup, fast, backup, available, {}},
      {backup, R"(,"replicas":3,"sync":1)", backup, R"(,"replicas":3)", {}},
      {"leaderless", "", "leaderless", R"(,"read_quorum":1,"write_quorum":3)", {}},
      {"leaderless", "", "leaderless", R"(,"read_quorum":1)", {stale}},
      {"leaderless", "", "leaderless", R"(,"read_quorum":3,"write_quorum":1)", {one_copy}}};
  for (const Weakening& each : cases) {
    EXPECT_EQ(weakened_guarantees(record_replicated_by(each.from_kind, each.from),
                                  record_replicated_by(each.to_kind, each.to)),
              each.loses)
        << each.from_kind << each.from << " to " << each.to_kind << each.to;
  }
}

}  // namespace
}  // namespace ostraka::admin
