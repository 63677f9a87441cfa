#include "model/lineage.h"

#include <gtest/gtest.h>

namespace ostraka::model {
namespace {

Lineage at(std::uint64_t timeline, std::uint64_t position, Lineage lineage = {}) {
  lineage.branch(TimelineId{timeline});
  lineage.advance(position);
  return lineage;
}

TEST(Lineage, ARestartContainsEverythingThatWasSeenBefore) {
  const Lineage before = at(1, 10);
  const Lineage after = at(2, 20, before);
  EXPECT_EQ(after.ancestry_of(before.present()), Ancestry::contained);
  EXPECT_EQ(after.ancestry_of(after.present()), Ancestry::contained);
  EXPECT_EQ(after.ancestry_of({}), Ancestry::contained);
}

TEST(Lineage, ARewoundHistoryIsNoticedAfterItHasPassedTheOldPosition) {
  const Lineage snapshot = at(1, 10);
  Lineage original = snapshot;
  original.advance(15);
  EXPECT_EQ(snapshot.ancestry_of(original.present()), Ancestry::diverged);
  EXPECT_EQ(at(2, 99, snapshot).ancestry_of(original.present()), Ancestry::diverged);
}

TEST(Lineage, TwoCopiesDivergeFromEachOther) {
  const Lineage stopped = at(1, 10);
  const Lineage first = at(2, 11, stopped);
  const Lineage second = at(3, 11, stopped);
  EXPECT_EQ(first.ancestry_of(second.present()), Ancestry::diverged);
  EXPECT_EQ(second.ancestry_of(first.present()), Ancestry::diverged);
}

TEST(Lineage, KeepsABoundedNumberOfTimelines) {
  Lineage lineage;
  for (std::uint64_t i = 1; i <= Lineage::kTimelinesMax + 1; ++i) {
    lineage = at(i, i * 10, lineage);
  }
  EXPECT_EQ(lineage.ends.size(), Lineage::kTimelinesMax);
  EXPECT_EQ(lineage.ancestry_of({TimelineId{1}, 10}), Ancestry::forgotten);
  EXPECT_EQ(lineage.ancestry_of({TimelineId{1}, 11}), Ancestry::diverged);
  EXPECT_EQ(lineage.ancestry_of({TimelineId{2}, 20}), Ancestry::contained);
}

}  // namespace
}  // namespace ostraka::model
