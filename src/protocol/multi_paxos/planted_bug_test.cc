// Tests the checkers: the invariants catch every planted bug within the stated number of seeds.
#include "protocol/multi_paxos/probe.h"
#include "protocol/testing/engine_checks.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::protocol::multi_paxos::testing {
namespace {

using protocol::testing::Expectation;

class PlantedBugs : public ::testing::TestWithParam<Expectation> {};

TEST_P(PlantedBugs, IsCaught) { protocol::testing::expect_caught(probe(), GetParam()); }

INSTANTIATE_TEST_SUITE_P(
    All, PlantedBugs,
    ::testing::Values(
        Expectation{"promise_before_durable", 5}, Expectation{"ballot_not_durable", 5},
        Expectation{"accept_below_promise", 30}, Expectation{"ack_before_durable", 5},
        Expectation{"late_accepted", 300}, Expectation{"highest_of_log", 300},
        Expectation{"noop_over_report", 10}, Expectation{"chosen_over_gap", 10},
        Expectation{"trim_early", 40}, Expectation{"configuration_at_once", 60},
        Expectation{"lease_kept_in_transfer", 300}, Expectation{"promise_broken_on_reset", 10},
        Expectation{"promise_forgotten_on_restart", 60}, Expectation{"read_before_recovery", 60},
        Expectation{"lease_from_receipt", 10}),
    [](const auto& tested) { return std::string(tested.param.bug); });

}  // namespace
}  // namespace ostraka::protocol::multi_paxos::testing
