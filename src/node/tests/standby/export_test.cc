// Exports through the router of a whole node. storage/kv/change_log tests the content of an export.
#include "codec/changes/change.h"
#include "codec/etcd/header_row.h"
#include "codec/standby/export_changes.h"
#include "node/tests/fixtures/two_clusters_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>

namespace ostraka::node::testing {
namespace {

class KeyspaceExport : public TwoClustersTest {
 protected:
  using Values = std::map<std::string, std::string>;

  void SetUp() override { start_cluster("a", 3); }

  model::KeyspaceId create(const std::string& fields) {
    create_keyspace("a1", R"("name":"k","database":17,)" + fields);
    for (const std::string& node : nodes_of("a")) {
      EXPECT_TRUE(run_until([&] { return say(node, "EXISTS a z", 17) == "0"; }));
    }
    return machine("a1").node->router()->database(17).value().keyspace;
  }

  std::string execute(const std::string& node, const codec::Operation& operation) {
    struct Call final : router::Call {
      void complete(const base::Result<base::ByteView>& given) override {
        EXPECT_TRUE(given.has_value()) << given.error().to_string();
        results = given.value_or("");
      }
      std::optional<std::string> results;
    } call;
    codec::CommandBuilder command;
    command.add(operation);
    call.read_only = command.is_read_only();
    call.command = base::Buffer::take(command.take());
    call.deadline = machine(node).executor->now() + Duration::seconds(5);
    const auto session = machine(node).node->router()->open_session();
    session->submit(call);
    EXPECT_TRUE(run_until([&call] { return call.results.has_value(); }));
    return call.results.value_or("");
  }

  void choose_timestamp(model::KeyspaceId keyspace) {
    const std::string results = execute("a1", codec::export_lease(keyspace, "test", 0, 60'000));
    base::ByteView rest = results;
    timestamp_ = codec::read_snapshot_timestamp(codec::take_value(rest).value()).value().timestamp;
  }

  // The new values of each key's changes. Each page is read through another node.
  Values export_all(model::KeyspaceId keyspace) {
    Values keys;
    std::string results;
    codec::ExportPage page;
    for (std::size_t pages = 0; !page.is_last; ++pages) {
      const codec::ExportChangesStep step{keyspace, timestamp_, page.position, page.cursor, 50};
      results = execute(nodes_of("a").at(pages % 3), step.encode());
      page = codec::read_export_page(results).value();
      codec::ChangeReader reader(page.changes);
      for (codec::Change change; reader.next(change).value();) {
        has_patch_ = has_patch_ || change.kind == codec::ChangeKind::patch;
        keys[std::string(change.key)] += change.new_value.value_or("");
      }
    }
    return keys;
  }

  static auto has_value_with(const std::string& text) {
    return ::testing::Contains(::testing::Pair(::testing::_, ::testing::HasSubstr(text)));
  }

  codec::Timestamp timestamp_ = 0;
  bool has_patch_ = false;
};

TEST_F(KeyspaceExport, CoversAllShardsUntilTheLeaseIsReleased) {
  const model::KeyspaceId keyspace = create(R"("partition":"range","split_at":["b","c"])");
  const std::string long_value(200, 'v');
  ASSERT_EQ(say("a1", "MSET a 1 z " + long_value, 17), "OK");
  choose_timestamp(keyspace);
  ASSERT_EQ(say("a1", "MSET a 2 b 2 z 2", 17), "OK");
  EXPECT_EQ(export_all(keyspace), (Values{{"a", "1"}, {"z", long_value}}));
  EXPECT_TRUE(has_patch_);

  execute("a2", codec::export_lease(keyspace, "test", timestamp_, 0));
  const std::string refused =
      execute("a2", codec::ExportChangesStep{keyspace, timestamp_}.encode());
  EXPECT_EQ(codec::mvcc_error_of(refused).value().code, base::ErrorCode::past_is_gone);
}

TEST_F(KeyspaceExport, OneTimestampServesTheDatabasesAndTheFunctions) {
  ASSERT_EQ(say("a1", "SET k v", 3), "OK");
  const std::string library = "#!lua name=lib\\nredis.register_function('f', function() end)";
  ASSERT_EQ(say("a1", "FUNCTION LOAD \"" + library + "\""), "lib");
  choose_timestamp(model::KeyspaceId(1));
  ASSERT_EQ(say("a1", "FUNCTION FLUSH"), "OK");
  ASSERT_EQ(say("a1", "SWAPDB 3 4"), "OK");
  EXPECT_EQ(export_all(model::KeyspaceId(4)), (Values{{"k", "v"}}));
  EXPECT_EQ(export_all(model::KeyspaceId(5)), Values());
  EXPECT_THAT(export_all(model::kFunctionKeyspace), has_value_with("register_function"));
}

TEST_F(KeyspaceExport, AnEtcdShardHasWholeRowsOfAllKinds) {
  const model::KeyspaceId keyspace = create(R"("api":"etcd")");
  const std::string overwritten(200, 'o');
  ASSERT_EQ(say("a1", "SET k " + overwritten, 17), "OK");
  ASSERT_EQ(say("a1", "SET k current", 17), "OK");
  choose_timestamp(keyspace);
  const Values rows = export_all(keyspace);
  EXPECT_TRUE(rows.contains(std::string(etcd::kHeaderRowKey)));
  EXPECT_THAT(rows, has_value_with(overwritten));
  EXPECT_THAT(rows, has_value_with("current"));
  EXPECT_FALSE(has_patch_);
}

}  // namespace
}  // namespace ostraka::node::testing
