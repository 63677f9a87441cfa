// Tests the checkers: the invariants catch every planted bug within the stated number of seeds.
//
// Scenarios of src/sim catch some of these bugs on whole nodes too:
//   zab_kept      ack_new_leader_before_durable, epoch_before_history, commit_without_epoch_quorum
//   zab_lagging   ack_new_leader_before_durable, epoch_before_history
//   zab_dropped   keep_foreign_suffix, elect_by_counter
//   zab_overflow  ignore_counter_limit
#include "protocol/testing/engine_checks.h"
#include "protocol/zab/testing/small_epochs.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::protocol::zab::testing {
namespace {

using protocol::testing::Expectation;

class PlantedBugs : public ::testing::TestWithParam<Expectation> {};

TEST_P(PlantedBugs, IsCaught) {
  const bool needs_small_epochs = GetParam().bug == "ignore_counter_limit";
  protocol::testing::expect_caught(needs_small_epochs ? small_epochs() : probe(), GetParam());
}

INSTANTIATE_TEST_SUITE_P(
    All, PlantedBugs,
    ::testing::Values(
        Expectation{"ack_new_leader_before_durable", 5}, Expectation{"epoch_before_history", 5},
        Expectation{"keep_foreign_suffix", 30}, Expectation{"accept_old_epoch", 200},
        Expectation{"accept_epoch_twice", 1500}, Expectation{"elect_by_counter", 40},
        Expectation{"commit_without_epoch_quorum", 5}, Expectation{"ack_before_durable", 5},
        Expectation{"ignore_counter_limit", 5}, Expectation{"broadcast_before_delivery", 30},
        Expectation{"promise_not_kept", 60}, Expectation{"promise_lost_in_restart", 60},
        Expectation{"lease_from_receipt", 40}, Expectation{"read_without_round", 400},
        Expectation{"no_config_guard", 60}),
    [](const auto& tested) { return std::string(tested.param.bug); });

}  // namespace
}  // namespace ostraka::protocol::zab::testing
