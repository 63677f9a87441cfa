// Runs the contract tests of a reactor group in the simulator, and tests what only it offers.
#include "platform/sim_ports/sim_reactor_group.h"

#include "platform/sim_ports/sim_scheduler.h"
#include "port/reactor_group_contract.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>

namespace ostraka::sim_ports {
namespace {

class SimGroupHarness final : public port::GroupHarness {
 public:
  explicit SimGroupHarness(std::uint64_t seed)
      : group_(main_, network_, port::kContractReactors, seed) {}
  SimReactorGroup& group() override { return group_; }
  std::string listen_address() override { return "s:1"; }
  bool run_until(const std::function<bool()>& done, base::Duration limit) override {
    const base::Instant end = scheduler.now() + limit;
    while (!done() && scheduler.now() < end && scheduler.step()) {
    }
    return done();
  }
  void run_all() {
    while (scheduler.step()) {
    }
  }

  SimScheduler scheduler;

 private:
  SimFabric fabric_{scheduler, 3};
  SimClock clock_;
  SimExecutor main_{scheduler, clock_, 1};
  SimNetwork network_{fabric_, main_, "s"};
  SimReactorGroup group_;
};

std::unique_ptr<port::GroupHarness> simulated_group() {
  return std::make_unique<SimGroupHarness>(1);
}

std::string order_of_reactors(std::uint64_t seed) {
  SimGroupHarness harness(seed);
  std::string order;
  for (std::size_t reactor = 1; reactor < port::kContractReactors; ++reactor) {
    harness.group().send(reactor, [&order, reactor] { order += std::to_string(reactor); });
  }
  harness.run_all();
  return order;
}

TEST(SimReactors, TheSeedAloneChoosesTheInterleaving) {
  std::set<std::string> orders;
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    EXPECT_EQ(order_of_reactors(seed), order_of_reactors(seed));
    orders.insert(order_of_reactors(seed));
  }
  EXPECT_EQ(orders.size(), 6U);
}

TEST(SimReactors, ACrashDropsTheMessagesOfAllReactors) {
  SimGroupHarness harness(1);
  bool has_run = false;
  harness.group().send(2, [&has_run] { has_run = true; });
  harness.scheduler.kill(harness.group().executor(port::kMainReactor).owner());
  harness.run_all();
  EXPECT_FALSE(has_run);
}

TEST(SimReactorsDeathTest, UsingAnotherReactorFailsAsItDoesOnThreads) {
  SimGroupHarness harness(1);
  harness.group().send(1, [&harness] { harness.group().executor(2).post([] {}); });
  EXPECT_DEATH(harness.run_all(), "used from another reactor");
}

}  // namespace
}  // namespace ostraka::sim_ports

namespace ostraka::port {
INSTANTIATE_TEST_SUITE_P(Simulated, ReactorGroupContract,
                         ::testing::Values(&sim_ports::simulated_group));
}  // namespace ostraka::port
