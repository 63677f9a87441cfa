// Tests the checkers: the invariants catch every planted bug within the stated number of seeds.
#include "protocol/raft/probe.h"
#include "protocol/testing/engine_checks.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::protocol::raft::testing {
namespace {

using protocol::testing::Expectation;

class PlantedBugs : public ::testing::TestWithParam<Expectation> {};

TEST_P(PlantedBugs, IsCaught) { protocol::testing::expect_caught(probe(), GetParam()); }

INSTANTIATE_TEST_SUITE_P(
    All, PlantedBugs,
    ::testing::Values(Expectation{"commit_any_term", 20}, Expectation{"vote_before_durable", 5},
                      Expectation{"ack_before_durable", 5}, Expectation{"no_config_guard", 60},
                      Expectation{"lease_kept_in_transfer", 150},
                      Expectation{"vote_within_promise_on_reset", 60},
                      Expectation{"vote_after_restart_within_promise", 60},
                      Expectation{"read_without_own_term_commit", 60},
                      Expectation{"prevote_silent", 600}, Expectation{"vote_twice", 30},
                      Expectation{"lease_from_receipt", 60}),
    [](const auto& tested) { return std::string(tested.param.bug); });

}  // namespace
}  // namespace ostraka::protocol::raft::testing
