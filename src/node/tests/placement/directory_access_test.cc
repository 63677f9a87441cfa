// Tests that each node's directory is correct after every change, without a full reread.
#include "cluster/directory/directory_access.h"

#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace ostraka::node::testing {
namespace {

class DirectoryAccessTest : public KeyspacesTest {
 protected:
  // Checks the directory of machine `index`, once its replica has the newest version.
  void expect_followed(cluster::LocalDirectory& local, std::size_t index) {
    ASSERT_TRUE(run_until([&] {
      return cluster::local_directory_version(*replica(index)) ==
             cluster::local_directory_version(*replica(*leader()));
    }));
    const std::shared_ptr<const cluster::ReadDirectory> followed = local.read();
    ASSERT_NE(followed, nullptr);
    EXPECT_EQ(followed->directory, cluster::local_directory(*replica(index))->directory);
    EXPECT_EQ(followed->version, cluster::local_directory_version(*replica(index)));
  }
};

TEST_F(DirectoryAccessTest, ANodeReadsOnlyWhatHasChanged) {
  start_cluster();
  create(R"("name":"orders","database":17,"partition":"range","split_at":["g","n","t"])");
  const std::size_t index = (*leader() + 1) % 3;
  cluster::LocalDirectory local(*machines_[index]->node->store());
  expect_followed(local, index);
  const auto change = [&](const std::string& path, const std::string& body) {
    EXPECT_NE(post(0, path, body).find(" 200 "), std::string::npos) << path;
    expect_followed(local, index);
  };
  change("node/change", R"({"name":"n2","labels":{"zone":"a"}})");
  change("shard/split", R"({"shard":3,"at":"k"})");
  ASSERT_TRUE(run_until([&] { return pieces(index).size() == 5; }));
  expect_followed(local, index);
  const std::shared_ptr<const cluster::ReadDirectory> kept = local.read();  // must not change
  const model::Directory before = kept->directory;
  change("keyspace/create", R"({"name":"sessions","database":18,"partition":"slots"})");
  change("keyspace/drop", R"({"name":"orders"})");
  EXPECT_EQ(kept->directory, before);
  EXPECT_EQ(local.full_reads(), 1U);
}

}  // namespace
}  // namespace ostraka::node::testing
