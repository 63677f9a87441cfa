// Replacing an engine's entire contents is atomic, even across a power loss.
#include "engine_rig.h"
#include "shards.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::engine_test {
namespace {

using port::Family;

class EngineReplace : public testing::TestWithParam<EngineKind> {
 protected:
  void SetUp() override {
    ASSERT_TRUE(rig_->open().has_value());
    write("1");
    const auto snapshot = rig_->engine().snapshot();
    const auto tables = rig_->engine().export_ranges(*snapshot, ranges_of("a"), "snapshots/a");
    ASSERT_TRUE(tables.has_value());
    tables_ = *tables;
    after_ = {};
    ingest_into(after_, "a", rig_->contents(), "1");
    write("2");
    ASSERT_TRUE(rig_->flush().has_value());
    before_ = rig_->contents();
  }
  void write(const std::string& value) {
    const auto batch = rig_->engine().new_batch();
    for (const std::string shard : {"a", "b"}) {
      for (int i = 0; i < 50; ++i) {
        batch->put(Family::data, shard + std::to_string(i), value);
      }
      batch->put(Family::meta, "meta/" + shard, value);
    }
    ASSERT_TRUE(rig_->engine().write(*batch).has_value());
  }
  base::Status replace() {
    base::Status outcome = base::fail(base::ErrorCode::unknown_outcome, "no answer");
    rig_->engine().replace_all(ranges_of("a"), tables_,
                               [&](const base::Status& status) { outcome = status; });
    rig_->executor().run();
    return outcome;
  }

  std::unique_ptr<EngineRig> rig_ = make_rig(GetParam());
  std::vector<port::TableFile> tables_;
  Model before_;
  Model after_;
};

TEST_P(EngineReplace, LeavesTheTablesAlone) {
  const base::Status replaced = replace();
  ASSERT_TRUE(replaced.has_value()) << replaced.error().to_string();
  EXPECT_EQ(rig_->engine().epoch(), 2U);
  EXPECT_EQ(rig_->contents(), after_);
  base::Prng prng(5);
  ASSERT_TRUE(rig_->crash(prng).has_value());
  EXPECT_EQ(rig_->contents(), after_);
  write("3");
  EXPECT_TRUE(rig_->flush().has_value());
}

TEST_P(EngineReplace, RefusesWhatIsDamaged) {
  tables_.front().path = "snapshots/missing";
  EXPECT_FALSE(replace().has_value());
  EXPECT_EQ(rig_->contents(), before_);
  write("3");
  EXPECT_TRUE(rig_->flush().has_value());
}

TEST_P(EngineReplace, IsAllOrNothingWhenThePowerGoes) {
  if (rig_->disk() == nullptr) {
    GTEST_SKIP() << "power is cut on the simulated disk";
  }
  const std::uint64_t begin = rig_->disk()->events();
  base::Prng prng(6);
  rig_->disk()->cut_power_at(begin + 1 + prng.below(120));
  std::ignore = replace();
  ASSERT_TRUE(rig_->crash(prng).has_value());
  const Model found = rig_->contents();
  EXPECT_TRUE(found == before_ || found == after_);
  write("3");
  EXPECT_TRUE(rig_->flush().has_value());
}

// Incremental verification covers everything exactly once.
TEST_P(EngineReplace, VerifiesInChunks) {
  const auto whole = rig_->engine().verify({}, UINT64_MAX);
  ASSERT_TRUE(whole.has_value());
  EXPECT_FALSE(whole->next.has_value());
  std::uint64_t bytes = 0;
  int pieces = 0;
  std::optional<port::EnginePosition> at = port::EnginePosition{};
  for (; at.has_value(); ++pieces) {
    const auto piece = rig_->engine().verify(*at, 40);
    ASSERT_TRUE(piece.has_value());
    bytes += piece->bytes;
    at = piece->next;
  }
  EXPECT_EQ(bytes, whole->bytes);
  EXPECT_TRUE(pieces > 3 || GetParam() == EngineKind::memory) << pieces;
}

INSTANTIATE_TEST_SUITE_P(All, EngineReplace,
                         testing::Values(EngineKind::memory, EngineKind::rocksdb,
                                         EngineKind::rocksdb_files),
                         [](const auto& tested) { return name_of(tested.param); });

}  // namespace
}  // namespace ostraka::engine_test
