// Tests that an authenticated but faulty peer cannot crash a node. It can still make replicas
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
