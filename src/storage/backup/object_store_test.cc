// Backups in an object store that fails, and with a second writer.
#include "platform/object_store/files/object_files.h"
#include "platform/sim_ports/sim_object_store.h"
#include "storage/backup/pins.h"
#include "storage/backup/points_test.h"
#include "storage/backup/prune.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ostraka::backup::points_test {
namespace {

class StoredPoints : public Points {
 protected:
  void SetUp() override {
    options_ = {.file_bytes = 150, .defers_removal = true};
    change(4);
    ASSERT_TRUE(run().has_value());
  }

  base::Result<std::unique_ptr<port::FileSystem>> open() {
    return object_store::open_object_files(store_,
                                           {.wait = [](base::Duration) {}, .renews_lock = false});
  }
  // One run of the tool, which takes over the lock from any earlier run.
  base::Result<Manifest> run() {
    OSTRAKA_ASSIGN(const auto files, open());
    OSTRAKA_TRY(files->lock());
    return create(*files, cluster_, cluster_, options_);
  }
  base::Status prune() {
    OSTRAKA_ASSIGN(const auto files, open());
    OSTRAKA_TRY(files->lock());
    OSTRAKA_ASSIGN(const Folder points, read_folder(*files));
    OSTRAKA_ASSIGN(const std::uint32_t first, first_kept_point(*files, points, {}, 0));
    return delete_points_before(*files, points, first, 0, [](std::uint32_t) {});
  }
  // Every listed point has the rows of its timestamp.
  void expect_intact() {
    store_->faults() = {};
    files_ = open().value();
    ASSERT_THAT(folder().damaged, ::testing::IsEmpty());
    for (const auto& [number, point] : folder().points) {
      expect_point(number);
    }
  }

  std::shared_ptr<sim_ports::SimObjectStore> store_ = std::make_shared<sim_ports::SimObjectStore>();
};

TEST_F(StoredPoints, AnOutageAtAnyRequestLeavesIntactPointsAndTheNextRunFinishes) {
  const auto before = store_->objects();
  change(2);
  for (std::uint64_t step = 0; !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    store_->objects() = before;
    store_->faults().outage_from = store_->requests() + step;
    const bool is_done = run().has_value();
    expect_intact();
    if (is_done) {
      EXPECT_EQ(folder().latest(), 2U);
      EXPECT_GT(step, 20U);
      break;
    }
    ASSERT_TRUE(run().has_value());
    expect_intact();
  }
}

// The paused writer has already checked its lock, so its request takes effect afterwards.
TEST_F(StoredPoints, AWriterThatIsPausedAtAnyRequestCannotDamageItsSuccessorsPoint) {
  change(2);
  cluster_.breaks_at = cluster_.answers + 7;
  ASSERT_FALSE(run().has_value());
  store_->objects()["point-000002/000040.rows"] = "written after the last checkpoint";
  const auto before = store_->objects();
  bool was_paused = true;
  for (std::uint64_t step = 0; was_paused && !HasFailure(); ++step) {
    for (const bool successor_restarts : {false, true}) {
      SCOPED_TRACE(step);
      store_->objects() = before;
      cluster_.clock_ms = 0;
      was_paused = false;
      const std::uint64_t pause = store_->requests() + step;
      store_->faults().before_request = [&](const std::string& /*key*/) {
        if (store_->requests() == pause + 1) {
          was_paused = true;
          cluster_.clock_ms = successor_restarts ? 2 * options_.lease_ms : 0;
          EXPECT_TRUE(run().has_value());
        }
      };
      static_cast<void>(run());
      expect_intact();
      EXPECT_GE(folder().latest(), 2U);
    }
  }
}

TEST_F(StoredPoints, RandomErrorsOfBackupsAndPruningNeverBreakAListedPoint) {
  int finished = 0;
  for (int round = 0; round < 60 && !HasFailure(); ++round) {
    change(2);
    options_.is_full = prng_.chance(1, 3);
    store_->faults().errors_per_thousand = 10;
    finished += run().has_value() ? 1 : 0;
    static_cast<void>(prune());
    expect_intact();
  }
  EXPECT_GT(finished, 5);
  EXPECT_LT(finished, 60);
  options_.is_full = true;
  const std::uint32_t last = run().value().number;
  ASSERT_EQ(prune(), base::Status());
  expect_intact();
  EXPECT_THAT(files_->list(".").value(), ::testing::ElementsAre(::testing::StartsWith("LOCK."),
                                                                fmt::format("point-{:06}", last)));
}

TEST_F(StoredPoints, AnObjectThatIsDamagedInTransitIsReadAgain) {
  const auto intact = store_->objects();
  for (const bool verifies_first : {true, false}) {
    std::set<std::string> sent;
    store_->faults().before_request = [&](const std::string& key) {
      store_->objects() = intact;
      if (intact.contains(key) && sent.insert(key).second) {
        store_->objects()[key][5] ^= 1;
      }
    };
    files_ = open().value();
    ASSERT_THAT(folder().damaged, ::testing::IsEmpty());
    if (verifies_first) {
      EXPECT_THAT(troubles(1), ::testing::IsEmpty());
    }
    const std::vector<Manifest> chain = folder().chain(1).value();
    expect_family(*open_part(*files_, chain, kOrders), port::Family::data, cluster_.of(kOrders));
    store_->faults() = {};
  }
}

TEST_F(StoredPoints, PruningSparesAChainThatWasPinnedDuringTheBackupUntilThePinExpires) {
  using ::testing::ElementsAre;
  for (const bool is_full : {false, false, true}) {
    options_.is_full = is_full;
    ASSERT_TRUE(run().has_value());
  }
  files_ = open().value();
  ASSERT_TRUE(files_->lock());
  ASSERT_TRUE(add_pin(*open().value(), {.point = 2, .expires_ms = 100}));
  std::vector<std::uint32_t> deleted;
  const auto note = [&deleted](std::uint32_t point) { deleted.push_back(point); };
  ASSERT_TRUE(delete_points_before(*files_, folder(), 4, 99, note));
  EXPECT_THAT(deleted, ElementsAre(3));
  expect_point(2);
  ASSERT_TRUE(delete_points_before(*files_, folder(), 4, 100, note));
  EXPECT_THAT(deleted, ElementsAre(3, 2, 1));
  EXPECT_TRUE(read_pins(*files_).value().empty());
}

}  // namespace
}  // namespace ostraka::backup::points_test
