#include "platform/object_store/files/object_files.h"

#include "base/prng.h"
#include "platform/object_store/files/writer_lock.h"
#include "platform/sim_ports/sim_object_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace ostraka::object_store {
namespace {

using base::ErrorCode;
using ::testing::ElementsAre;

class ObjectFilesTest : public ::testing::Test {
 protected:
  std::unique_ptr<port::FileSystem> open() {
    return open_object_files(store_, {.wait = wait_, .renews_lock = false}).value();
  }
  std::unique_ptr<port::FileSystem> open_locked() {
    auto files = open();
    EXPECT_EQ(files->lock(), base::Status());
    return files;
  }

  std::shared_ptr<sim_ports::SimObjectStore> store_ = std::make_shared<sim_ports::SimObjectStore>();
  base::Duration waited_;
  std::function<void(base::Duration)> wait_ = [this](base::Duration d) { waited_ = waited_ + d; };
};

TEST_F(ObjectFilesTest, FilesAreObjectsAndFoldersArePrefixes) {
  store_->objects() = {{"a/1", "one"}, {"a/b/2", "two"}, {"a.txt", ""}};
  EXPECT_EQ(port::replace_file(*open(), "a/1", "x").error().code, ErrorCode::lock_not_held);
  const auto files = open_locked();
  ASSERT_EQ(port::read_whole_file(*files, "a/1", 9), "one");
  ASSERT_EQ(port::replace_file(*files, "a/1", "uno!"), base::Status());
  EXPECT_EQ(port::read_whole_file(*files, "a/1", 9), "uno!");
  ASSERT_EQ(files->make_directory("c"), base::Status());
  EXPECT_THAT(files->list(".").value(), ElementsAre("LOCK.1", "a", "a.txt", "c"));
  EXPECT_THAT(files->list("a").value(), ElementsAre("1", "b"));
  EXPECT_FALSE(files->list("a/1").has_value());
  ASSERT_EQ(files->remove_tree("a"), base::Status());
  EXPECT_THAT(open()->list(".").value(), ElementsAre("LOCK.1", "a.txt"));
}

TEST_F(ObjectFilesTest, ReadsReturnTheRightBytesAndSequentialReadsShareRequests) {
  base::Prng prng(1);
  std::string data((std::size_t{3} << 20) + 5, '\0');
  for (std::size_t at = 0; at < data.size(); at += 61) {
    data[at] = static_cast<char>(prng.next());
  }
  store_->objects()["rows"] = data;
  const auto files = open();
  const auto expect_read = [&](std::size_t offset, std::size_t length) {
    std::string out(length, '\0');
    out.resize(
        files->open("rows", port::OpenMode::read_only).value()->read_at(offset, out).value());
    EXPECT_TRUE(out == data.substr(std::min(offset, data.size()), length)) << offset;
  };
  const std::uint64_t before = store_->requests();
  for (std::size_t offset = 0; offset < data.size(); offset += 20'000) {
    expect_read(0, 56);  // the header of an encrypted file
    expect_read(offset, 20'000);
  }
  EXPECT_LE(store_->requests() - before, 8U);
  for (int i = 0; i < 200; ++i) {
    expect_read(prng.below(data.size() + 300'000), prng.below(std::uint64_t{1} << prng.below(20)));
  }
  expect_read(7, std::size_t{5} << 20);
}

TEST_F(ObjectFilesTest, AReleasedLockIsFreeAtOnceAndLeavesOneObject) {
  for (int i = 0; i < 12; ++i) {
    open_locked();
  }
  EXPECT_EQ(waited_, base::Duration());
  EXPECT_THAT(open()->list(".").value(), ElementsAre("LOCK.12"));
}

TEST_F(ObjectFilesTest, AHolderThatRenewsKeepsTheLock) {
  WriterLock holder(*store_, "holder");
  ASSERT_EQ(holder.acquire(wait_), base::Status());
  wait_ = [&](base::Duration /*time*/) { ASSERT_EQ(holder.renew(), base::Status()); };
  EXPECT_EQ(open()->lock().error().code, ErrorCode::busy);
  EXPECT_EQ(holder.check(), base::Status());
}

TEST_F(ObjectFilesTest, ASilentHolderIsReplacedAndCannotWriteAnyMore) {
  auto silent = open_locked();
  auto waiting = open();
  ASSERT_EQ(port::replace_file(*silent, "a", "old"), base::Status());
  ASSERT_EQ(waiting->lock(), base::Status());
  EXPECT_EQ(waited_, kLockSilence);
  EXPECT_EQ(waiting->exists("a"), true);
  EXPECT_EQ(port::replace_file(*silent, "a", "late").error().code, ErrorCode::lock_not_held);
  EXPECT_EQ(silent->remove("a").error().code, ErrorCode::lock_not_held);
  silent.reset();
  EXPECT_EQ(port::replace_file(*waiting, "a", "new"), base::Status());
}

TEST_F(ObjectFilesTest, OfTwoContendersAtMostOneGetsTheLockWhereverTheFirstPauses) {
  for (std::uint64_t pause = 0; pause < 8; ++pause) {
    for (const int successors : {1, 3}) {
      sim_ports::SimObjectStore store;
      store.objects()["LOCK.1"] = "released\n";
      std::vector<WriterLock> others;
      store.faults().before_request = [&](const std::string& /*key*/) {
        if (store.requests() == pause + 1) {
          store.faults().before_request = nullptr;
          for (int i = 0; i < successors; ++i) {
            ASSERT_EQ(others.emplace_back(store, std::to_string(i)).acquire(wait_), base::Status());
          }
        }
      };
      WriterLock first(store, "first");
      static_cast<void>(first.acquire(wait_));
      store.faults().before_request = nullptr;
      others.push_back(first);
      EXPECT_EQ(std::ranges::count(others, base::Status(), &WriterLock::check), 1) << pause;
    }
  }
}

TEST_F(ObjectFilesTest, AStoreThatIgnoresTheConditionIsRefused) {
  store_->faults().before_request = [&](const std::string& key) { store_->objects().erase(key); };
  EXPECT_EQ(open()->lock().error().code, ErrorCode::unsupported);
}

TEST_F(ObjectFilesTest, AfterAnOutageNoFurtherRequestIsSent) {
  store_->objects() = {{"a", "1"}, {"b", "2"}};
  const auto files = open();
  store_->faults().outage_from = 0;
  const std::uint64_t before = store_->requests();
  for (const char* path : {"a", "b"}) {
    EXPECT_EQ(port::read_whole_file(*files, path, 9).error().code, ErrorCode::deadline_exceeded);
  }
  EXPECT_EQ(store_->requests(), before + 1);
}

}  // namespace
}  // namespace ostraka::object_store
