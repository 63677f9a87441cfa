// Runs the contract of port::ObjectStore on the stores that need no server, and on broken stores.
// The process tests run it on S3 and on the chunk store.
#include "platform/object_store/probe.h"

#include "platform/object_store/folder_store.h"
#include "platform/sim_ports/sim_object_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>
#include <vector>

namespace ostraka::object_store {
namespace {

using ::testing::HasSubstr;

base::Status run_probe(port::ObjectStore& store) {
  return probe(store, {.prefix = "probe/",
                       .large_bytes = 30'000,
                       .listed_objects = 20,
                       .on_passed = [](std::string_view) {}});
}

class FolderStoreTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(root_.data()), nullptr);
    store_ = open_folder_store(root_).value();
  }
  void TearDown() override { std::filesystem::remove_all(root_); }

  std::string root_ = ::testing::TempDir() + "objects-XXXXXX";
  std::unique_ptr<port::ObjectStore> store_;
};

TEST_F(FolderStoreTest, KeepsTheContractAndHidesInterruptedUploads) {
  std::ofstream(root_ + "/.upload-abcdef") << "half";
  EXPECT_EQ(run_probe(*store_), base::Status());
  EXPECT_EQ(port::list_objects(*store_, ""), port::ObjectSizes());
}

TEST_F(FolderStoreTest, NoKeyLeavesTheFolder) {
  for (const char* key : {"../a", "/a", "a/../../b", "a//b", "a/", "", ".a", "a\nb"}) {
    EXPECT_EQ(store_->put(key, "x", port::PutMode::replace).error().code,
              base::ErrorCode::invalid_argument)
        << key;
    EXPECT_EQ(store_->get(key, 0, 1).error().code, base::ErrorCode::invalid_argument) << key;
    EXPECT_EQ(store_->remove(key).error().code, base::ErrorCode::invalid_argument) << key;
  }
  EXPECT_FALSE(open_folder_store(root_ + "/missing").has_value());
}

TEST_F(FolderStoreTest, OneOfManyConcurrentCreationsSucceeds) {
  std::atomic<int> winners = 0;
  {
    std::vector<std::jthread> threads(8);
    for (std::jthread& thread : threads) {
      thread = std::jthread([&] {
        winners += store_->put("a/b/c", "x", port::PutMode::create_new).has_value() ? 1 : 0;
      });
    }
  }
  EXPECT_EQ(winners, 1);
}

TEST(Probe, PassesOnTheSimulatedStoreAndLeavesOtherObjects) {
  sim_ports::SimObjectStore store;
  store.objects()["other"] = "x";
  base::Duration elapsed;
  store.faults() = {.delay_max = base::Duration::milliseconds(20),
                    .pass_time = [&](base::Duration delay) { elapsed = elapsed + delay; }};
  EXPECT_EQ(run_probe(store), base::Status());
  EXPECT_EQ(store.objects().size(), 1U);
  EXPECT_GT(elapsed, base::Duration::milliseconds(100));
}

TEST(Probe, FindsAStoreThatOverwritesOrLosesObjects) {
  for (const auto& [lost, finding] : {std::pair{"probe/once", "ignores conditional writes"},
                                      {"probe/list/a-3", "does not list exactly"}}) {
    sim_ports::SimObjectStore store;
    store.faults().before_request = [&](const std::string&) { store.objects().erase(lost); };
    EXPECT_THAT(run_probe(store).error().context, HasSubstr(finding));
  }
}

}  // namespace
}  // namespace ostraka::object_store
