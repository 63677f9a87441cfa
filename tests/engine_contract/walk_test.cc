// Scans thousands of memtable keys, written in and out of order, in both directions from any
// position, currently and at earlier snapshots.
#include "engine_rig.h"

#include <gtest/gtest.h>

#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::engine_test {
namespace {

constexpr int kSteps = 400;

class EngineScan : public testing::TestWithParam<EngineKind> {
 protected:
  void SetUp() override { ASSERT_TRUE(rig_->open().has_value()); }

  std::string random_key() { return "key" + std::to_string(prng_.below(20'000)); }

  // In key order, as the state machine writes, when `count` is large.
  void write(std::uint64_t count) {
    FamilyModel changes;
    for (std::uint64_t i = 0; i < count; ++i) {
      changes[random_key()] = std::to_string(prng_.below(1'000'000));
    }
    const auto batch = rig_->engine().new_batch();
    for (const auto& [key, value] : changes) {
      if (prng_.chance(1, 8)) {
        batch->remove(port::Family::data, key);
        model_.erase(key);
      } else {
        batch->put(port::Family::data, key, value);
        model_[key] = value;
      }
    }
    ASSERT_TRUE(rig_->engine().write(*batch).has_value());
  }

  // Reverses direction occasionally.
  void iter(const FamilyModel& model, const port::EngineSnapshot* snapshot) {
    const auto iter =
        rig_->engine().iterate({.family = port::Family::data, .lower = {}, .upper = {}}, snapshot);
    const std::string from = random_key();
    iter->seek(from);
    auto expected = model.lower_bound(from);
    for (int step = 0; step < kSteps; ++step) {
      ASSERT_EQ(iter->valid(), expected != model.end());
      if (!iter->valid()) {
        return;
      }
      ASSERT_EQ(iter->key(), expected->first);
      ASSERT_EQ(iter->value(), expected->second);
      if (expected != model.begin() && prng_.chance(2, 5)) {
        iter->prev();
        --expected;
      } else {
        iter->next();
        ++expected;
      }
    }
  }

  void expect_reads(const FamilyModel& model, const port::EngineSnapshot* snapshot) {
    for (int i = 0; i < kSteps; ++i) {
      const std::string key = random_key();
      std::string value;
      const auto found = rig_->engine().get(port::Family::data, key, value, snapshot);
      ASSERT_TRUE(found.has_value());
      const auto expected = model.find(key);
      ASSERT_EQ(*found, expected != model.end()) << key;
      if (*found) {
        ASSERT_EQ(value, expected->second);
      }
    }
  }

  std::unique_ptr<EngineRig> rig_ = make_rig(GetParam());
  base::Prng prng_{7};
  FamilyModel model_;
};

TEST_P(EngineScan, GoesBothWaysThroughWhatIsNotFlushed) {
  std::vector<std::pair<FamilyModel, std::unique_ptr<port::EngineSnapshot>>> earlier;
  for (int round = 0; round < 6; ++round) {
    write(6'000);
    for (int i = 0; i < 300; ++i) {
      write(1 + prng_.below(3));
    }
    for (int i = 0; i < 10; ++i) {
      iter(model_, nullptr);
    }
    expect_reads(model_, nullptr);
    earlier.emplace_back(model_, rig_->engine().snapshot());
  }
  for (const auto& [model, snapshot] : earlier) {
    iter(model, snapshot.get());
    expect_reads(model, snapshot.get());
  }
  ASSERT_TRUE(rig_->flush().has_value());
  EXPECT_EQ(rig_->contents()[0], model_);
}

INSTANTIATE_TEST_SUITE_P(All, EngineScan, testing::Values(EngineKind::memory, EngineKind::rocksdb),
                         [](const auto& kind) { return name_of(kind.param); });

}  // namespace
}  // namespace ostraka::engine_test
