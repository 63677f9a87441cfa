// Tests moving a keyspace between local and shared storage while it serves.
#include "node/tests/fixtures/conversions_test.h"
#include "node/tests/stores/stores_world_test.h"

#include <string>

namespace ostraka::node::testing {
namespace {

class StorageConversion : public StoresWorld {
 protected:
  void convert(const std::string& fields) {
    order("keyspace/alter", change_of("shared", fields));
    ASSERT_TRUE(run_until([this] {
      return !post(0, "keyspace/show", R"({"name":"shared"})").contains(R"("move")");
    }));
    wait(1);
  }
};

TEST_F(StorageConversion, MovesToLocalDisksAndBackAndCollectsTheFormerTables) {
  boot_cluster(3);
  create_shared(/*grace_seconds=*/5);
  convert(R"("storage":"local")");
  EXPECT_TRUE(run_until([this] { return tables_in(*old_).empty(); }, Duration::seconds(120)));
  set_outage(true);
  expect_all(kShared, 1, 2);
  set_outage(false);

  convert(R"("store":"cold")");
  wait(30);
  EXPECT_FALSE(tables_in(*old_).empty());
  expect_all(kShared, 1, 3);
}

TEST_F(StorageConversion, CollectsTheTablesOfAnUnshardedDatabase) {
  boot_cluster(1);
  order("store/add", R"({"name":"cold","url":"s3://old","keep_unused_ms":5000})");
  expect_all(0, 1, 1);
  order("keyspace/alter", R"({"name":"0","partition":"range","storage":"shared","store":"cold"})");
  ASSERT_TRUE(run_until([this] { return !tables_in(*old_).empty(); }));
  wait(10);
  order("keyspace/alter", R"({"name":"0","partition":"whole"})");
  EXPECT_TRUE(run_until([this] { return tables_in(*old_).empty(); }, Duration::seconds(120)));
  expect_all(0, 1, 2);
}

}  // namespace
}  // namespace ostraka::node::testing
