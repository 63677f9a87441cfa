// Runs the engine conformance suite on Raft.
#include "protocol/testing/conformance.h"

#include "protocol/raft/probe.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::protocol::raft::testing {
namespace {

class Conformance : public ::testing::TestWithParam<protocol::testing::ConformanceCase> {};

TEST_P(Conformance, Holds) {
  const protocol::testing::Verdict verdict = GetParam().run(probe());
  for (const std::string& failure : verdict.failures) {
    ADD_FAILURE() << failure;
  }
  EXPECT_EQ(verdict.missing, "");
}

INSTANTIATE_TEST_SUITE_P(Raft, Conformance,
                         ::testing::ValuesIn(protocol::testing::conformance_cases()),
                         [](const auto& tested) { return std::string(tested.param.name); });

}  // namespace
}  // namespace ostraka::protocol::raft::testing
