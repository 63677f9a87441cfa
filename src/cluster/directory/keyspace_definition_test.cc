// Tests the parsing and validation of keyspace definitions.
#include "cluster/directory/keyspace_definition.h"

#include "codec/cluster/position.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <map>
#include <string>

namespace ostraka::cluster {
namespace {

base::Result<KeyspaceDefinition> parse_text(const std::string& text, std::size_t nodes) {
  return parse_keyspace(nlohmann::ordered_json::parse(text, nullptr, /*allow_exceptions=*/false),
                        nodes);
}

base::Result<model::KeyspaceRecord> alter_by_text(const std::string& text,
                                                  const model::KeyspaceRecord& record) {
  return alter_keyspace(nlohmann::ordered_json::parse(text), record);
}

TEST(KeyspaceDefinition, SlotsAreSplitEvenly) {
  const auto definition = parse_text(R"({"name":"sessions","database":18,"partition":"slots"})", 3);
  ASSERT_TRUE(definition.has_value()) << definition.error().context;
  EXPECT_EQ(definition->record.replicas, 3);
  ASSERT_EQ(definition->split_points.size(), 5U);
  EXPECT_EQ(definition->split_points[2], codec::slot_begin(codec::kSlots / 2));
}

TEST(KeyspaceDefinition, AnEtcdKeyspaceIsOneShardWithAFreeDatabaseNumber) {
  auto definition = parse_text(R"({"name":"k8s","api":"etcd"})", 3);
  ASSERT_TRUE(definition.has_value()) << definition.error().context;
  model::KeyspaceRecord& record = definition->record;
  EXPECT_TRUE(definition->split_points.empty());
  EXPECT_EQ(record.partition, model::Partition::range);
  EXPECT_EQ(record.split_bytes + record.split_ops, 0U);
  EXPECT_EQ(record.compact_after_ms, 3'600'000U);
  ASSERT_TRUE(adapt_to_version(record, model::kClusterVersionEtcd, true).has_value());
  EXPECT_EQ(record.pipeline_order, model::PipelineOrder::implied);

  model::Directory directory;
  directory.keyspaces.emplace_back().database = kDatabaseMax;
  ASSERT_TRUE(assign_database(directory, record).has_value());
  EXPECT_EQ(record.database, kDatabaseMax - 1);

  const auto altered = alter_by_text(R"({"name":"k8s","compact_after_ms":0})", record);
  ASSERT_TRUE(altered.has_value()) << altered.error().context;
  EXPECT_EQ(altered->compact_after_ms, 0U);
  for (const std::string field : {R"("api":"redis")", R"("split_ops":9)"}) {
    EXPECT_FALSE(alter_by_text(R"({"name":"k8s",)" + field + "}", record).has_value()) << field;
  }
}

TEST(KeyspaceDefinition, AChangeStreamNeedsALogThatLosesNoWrite) {
  const auto parse = [](const std::string& fields) {
    return parse_text(R"({"name":"k","database":18,"changes_ms":5,)" + fields + "}", 3);
  };
  for (const std::string fields : {R"("replication":"consensus")", R"("replication":"chain")",
                                   R"("replication":"primary-backup","mode":"availability")"}) {
    EXPECT_EQ(parse(fields).value().record.changes_ms, 5U) << fields;
  }
  for (const std::string fields : {R"("replication":"leaderless")", R"("api":"etcd")",
                                   R"("replication":"primary-backup","mode":"performance")"}) {
    const auto refused = parse(fields);
    ASSERT_FALSE(refused.has_value()) << fields;
    EXPECT_TRUE(refused.error().context.starts_with("'changes_ms' does not apply")) << fields;
  }
}

TEST(KeyspaceDefinition, SettingsOfTheOtherApiAreRefusedByName) {
  for (const std::string field :
       {R"("replication":"chain")", R"("replication":"leaderless")", R"("partition":"slots")",
        R"("shards":2)", R"("split_at":["m"])", R"("split_bytes":1)", R"("split_ops":1)",
        R"("reads":"random")", R"("commit_wait_ms":5)", R"("pipeline_order":"connection")",
        R"("compact_after_ms":999)", R"("shards":null)"}) {
    const auto refused = parse_text(R"({"name":"k8s","api":"etcd",)" + field + "}", 3);
    ASSERT_FALSE(refused.has_value()) << field;
    const std::string name = field.substr(1, field.find('"', 1) - 1);
    EXPECT_TRUE(refused.error().context.starts_with("'" + name + "'")) << refused.error().context;
  }
  EXPECT_FALSE(parse_text(R"({"name":"a","database":17,"compact_after_ms":0})", 3).has_value());
  EXPECT_FALSE(parse_text(R"({"name":"a","database":17,"api":"zk"})", 3).has_value());
}

TEST(KeyspaceDefinition, AnOldClusterNamesTheVersionThatASettingNeeds) {
  const std::map<std::string, std::string> refusals{
      {R"("api":"etcd")", "the etcd API needs cluster version 4"},
      {R"("split_tags":true)", "'split_tags' needs cluster version 5"},
      {R"("zone_replicas":{"a":1})", "replicas and reads by zone need cluster version 5"},
      {R"("reads":"zone")", "replicas and reads by zone need cluster version 5"},
      {R"("reads":"random")", "read balancing needs cluster version 3"},
      {R"("commit_wait_ms":5)", "a commit wait needs cluster version 3"},
      {R"("pipeline_order":"connection")", "this pipeline order needs cluster version 4"},
      {R"("member_order":"redis")", "'member_order' needs cluster version 5"},
      {R"("replication":"chain")", "chain replication needs cluster version 3"},
      {R"("reads":"random","engine":"zab")", "an engine per keyspace needs cluster version 5"},
      {R"("engine":"zab")", "an engine per keyspace needs cluster version 5"},
      {R"("replication":"multi-leader","sites":["a"])",
       "multi-leader replication needs cluster version 5"}};
  for (const auto& [fields, refusal] : refusals) {
    auto record = parse_text(R"({"name":"a","database":17,)" + fields + "}", 3).value().record;
    const base::Status status = adapt_to_version(record, model::ClusterVersion(2), true);
    ASSERT_FALSE(status.has_value()) << fields;
    EXPECT_EQ(status.error().context,
              refusal + ": upgrade every node, and see --raise-version-after");
  }
}

TEST(KeyspaceDefinition, AnAssignedDatabaseNumberDoesNotChangeThePipelineOrder) {
  auto record = parse_text(R"({"name":"a","storage":"shared","store":"s"})", 3).value().record;
  ASSERT_TRUE(adapt_to_version(record, model::kClusterVersionNewest, true).has_value());
  ASSERT_TRUE(assign_database({}, record).has_value());
  EXPECT_EQ(model::pipeline_order_of(record), model::PipelineOrder::connection);
}

TEST(KeyspaceDefinition, ARangeIsSplitAtTheGivenKeys) {
  const auto definition = parse_text(
      R"({"name":"orders","database":17,"partition":"range","replicas":5,"spread":["zone"],)"
      R"("prefer_leader":"zone=a","split_ops":0,"split_at":["t","m"]})",
      3);
  ASSERT_TRUE(definition.has_value()) << definition.error().context;
  EXPECT_EQ(definition->record.replicas, 5);
  EXPECT_EQ(definition->record.split_ops, 0U);
  EXPECT_EQ(definition->split_points, (std::vector<std::string>{"m", "t"}));

  model::Directory directory;
  const std::vector<model::ReplicaNode> initial_members{{model::NodeId(1), model::Incarnation(5)}};
  const NewKeyspace added =
      add_keyspace(directory, *definition, {initial_members, initial_members, initial_members});
  EXPECT_EQ(added.record.id, model::kPartitionedFirst);
  EXPECT_EQ(added.shards[1].bounds.lower, "m");
  EXPECT_EQ(added.shards[1].bounds.upper, "t");
  EXPECT_EQ(added.shards[2].id, model::ShardId(4));
  EXPECT_EQ(directory.next_shard, model::ShardId(5));
  EXPECT_GT(directory.next_keyspace, added.record.id);
}

TEST(KeyspaceDefinition, ASplitPointMayHaveAnyBytes) {
  const std::string fields = R"({"name":"a","database":17,"partition":"range","split_at":)";
  const auto definition = parse_text(fields + R"([[109,255,0],"m"]})", 3);
  ASSERT_TRUE(definition.has_value()) << definition.error().context;
  EXPECT_EQ(definition->split_points, (std::vector<std::string>{"m", std::string("m\xff\0", 3)}));
  for (const char* wrong : {"[[256]]}", "[[-1]]}", "[[]]}", "[7]}", R"("m"})"}) {
    EXPECT_FALSE(parse_text(fields + wrong, 3).has_value()) << wrong;
  }
}

TEST(KeyspaceDefinition, OnlyARestoredKeyspaceMayBeNamedLikeADatabase) {
  EXPECT_FALSE(parse_text(R"({"name":"0","database":17})", 3).has_value());
  EXPECT_FALSE(parse_text(R"({"name":"15","database":17})", 3).has_value());
  EXPECT_TRUE(parse_text(R"({"name":"16","database":17})", 3).has_value());
  const auto restored = parse_text(R"({"name":"0","database":17,"restored":true})", 3);
  ASSERT_TRUE(restored.has_value());
  EXPECT_TRUE(alter_by_text(R"({"name":"0","replicas":5})", restored->record).has_value());
}

TEST(KeyspaceDefinition, WhatIsAlteredIsWhatIsNamed) {
  model::KeyspaceRecord record;
  record.name = "a";
  record.spread = {"zone"};
  record.prefer_leader = "zone=a";
  const auto altered = alter_by_text(R"({"name":"a","replicas":5,"prefer_leader":""})", record);
  ASSERT_TRUE(altered.has_value()) << altered.error().context;
  EXPECT_EQ(altered->replicas, 5);
  EXPECT_EQ(altered->spread, record.spread);
  EXPECT_EQ(altered->prefer_leader, "");
  const auto refusal = [&record](const std::string& fields) {
    const auto other = alter_by_text(R"({"name":"a")" + fields + "}", record);
    return other.has_value() ? "taken" : other.error().context;
  };
  EXPECT_NE(refusal("").find("no setting"), std::string::npos);
  EXPECT_NE(refusal(R"(,"replicas":2)").find("1, 3 or 5"), std::string::npos);
  EXPECT_NE(refusal(R"(,"partition":"range")").find("'partition'"), std::string::npos);
  EXPECT_NE(refusal(R"(,"database":20)").find("'database'"), std::string::npos);
  EXPECT_NE(refusal(R"(,"shards":4)").find("'shards'"), std::string::npos);
  EXPECT_NE(refusal(R"(,"color":4)").find("'color'"), std::string::npos);
}

TEST(KeyspaceDefinition, WhatIsWrongIsNamed) {
  const auto refusal = [](const std::string& fields) {
    const auto definition = parse_text("{" + fields + "}", 3);
    return definition.has_value() ? "taken" : definition.error().context;
  };
  const std::string good = R"("name":"a","database":17,"partition":"range")";
  EXPECT_EQ(refusal(good), "taken");
  EXPECT_NE(refusal(good + R"(,"replica":3)").find("'replica'"), std::string::npos);
  EXPECT_NE(refusal(good + R"(,"replicas":4)").find("1, 3 or 5"), std::string::npos);
  EXPECT_NE(refusal(good + R"(,"replicas":"3")").find("'replicas'"), std::string::npos);
  EXPECT_NE(refusal(good + R"(,"shards":3)").find("split_at"), std::string::npos);
  EXPECT_NE(refusal(good + R"(,"split_at":["a","a"])").find("distinct"), std::string::npos);
  EXPECT_NE(refusal(good + R"(,"split_at":[""])").find("empty"), std::string::npos);
  EXPECT_NE(refusal(R"("name":"a","partition":"range")").find("'database'"), std::string::npos);
  EXPECT_NE(refusal(R"("name":"a","database":15,"partition":"range")").find("16"),
            std::string::npos);
  EXPECT_NE(refusal(R"("name":"a b","database":17,"partition":"range")").find("'name'"),
            std::string::npos);
  EXPECT_NE(refusal(R"("name":"a","database":17,"partition":"ring")").find("'partition'"),
            std::string::npos);
  EXPECT_EQ(refusal(R"("name":"a","database":17,"shards":4096)"), "taken");
  EXPECT_NE(refusal(R"("name":"a","database":17,"shards":4097)").find("4096"), std::string::npos);
  EXPECT_FALSE(parse_text("[", 3).has_value());
}

}  // namespace
}  // namespace ostraka::cluster
