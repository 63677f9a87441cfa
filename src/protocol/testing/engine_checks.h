// Test assertions shared by all engines. Under sanitizers they run a tenth of the seeds.
#pragma once

#include "base/testing/seeds_test.h"
#include "protocol/testing/hostile_run.h"
#include "protocol/testing/random_run.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <ostream>
#include <string>
#include <string_view>

namespace ostraka::protocol::testing {

struct Expectation {
  std::string_view bug;
  std::uint64_t seeds_max;
};

inline void PrintTo(const Expectation& expectation, std::ostream* out) { *out << expectation.bug; }

// Expects the invariants to catch a planted bug within the stated number of random seeds.
inline void expect_caught(const EngineProbe& engine, const Expectation& expected) {
  const std::uint64_t seeds = base::testing::seeds_tried(expected.seeds_max, 10);
  const auto caught = catch_bug(engine, expected.bug, seeds);
  if (!caught) {
    EXPECT_LT(seeds, expected.seeds_max) << "not caught in " << seeds << " seeds";
    return;
  }
  ::testing::Test::RecordProperty("seed", std::to_string(caught->seed));
  ::testing::Test::RecordProperty("violation", caught->violation);
}

// Runs enough faulty-peer scripts to exercise every kind of misbehaviour.
inline void expect_no_assertion(const HostileEngine& engine, std::uint64_t seeds) {
  const std::uint64_t tenths = base::testing::seeds_tried(10, 10);
  EXPECT_EQ(too_rare(hostile_runs(engine, seeds * tenths / 10), tenths), "");
}

}  // namespace ostraka::protocol::testing
