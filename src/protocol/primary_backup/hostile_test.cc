// A peer that is authenticated and wrong cannot bring a node down; it may well bring copies to
// disagree. OSTRAKA_SEEDS=N runs more scripts.
#include "protocol/primary_backup/testing/hostile.h"

#include "protocol/testing/engine_checks.h"

#include <gtest/gtest.h>

#include <cstddef>

namespace ostraka::protocol::primary_backup {
namespace {

class HostilePeer : public ::testing::TestWithParam<std::size_t> {};

TEST_P(HostilePeer, FiresNoAssertion) {
  testing::expect_no_assertion(hostile(GetParam()),
                               testing::wanted_number("OSTRAKA_SEEDS").value_or(5'000));
}

INSTANTIATE_TEST_SUITE_P(PrimaryBackup, HostilePeer,
                         ::testing::Range<std::size_t>(0, kHostileRules.size()));

}  // namespace
}  // namespace ostraka::protocol::primary_backup
