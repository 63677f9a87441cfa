// Runs the contract tests of a reactor group on real threads.
#include "platform/net/reactor_group.h"

#include "platform/net/network.h"
#include "port/reactor_group_contract.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::net {
namespace {

class ThreadHarness final : public port::GroupHarness {
 public:
  ReactorGroup& group() override { return group_; }
  std::string listen_address() override { return "127.0.0.1:0"; }
  bool run_until(const std::function<bool()>& done, base::Duration limit) override {
    return main_.run_until(done, limit);
  }

 private:
  Reactor main_;
  std::unique_ptr<port::Network> network_ = make_network(main_);
  ReactorGroup group_{main_, *network_, port::kContractReactors};
};

std::unique_ptr<port::GroupHarness> on_threads() { return std::make_unique<ThreadHarness>(); }

// The last replies of a node that stops are in such messages.
TEST(ReactorThreads, RunEarlierMessagesBeforeTheyStop) {
  int count = 0;
  {
    ThreadHarness harness;
    for (int i = 0; i < 1000; ++i) {
      harness.group().send(1, [&count] { ++count; });
    }
  }
  EXPECT_EQ(count, 1000);
}

TEST(ReactorThreads, CountTheirOwnTurns) {
  ThreadHarness harness;
  static_cast<void>(harness.group().stats());  // takes one turn of each other reactor
  const std::vector<ReactorStats> stats = harness.group().stats();
  ASSERT_EQ(stats.size(), port::kContractReactors);
  EXPECT_EQ(stats.front().turns, 0U);
  EXPECT_GT(stats.back().turns, 0U);
}

}  // namespace
}  // namespace ostraka::net

namespace ostraka::port {
INSTANTIATE_TEST_SUITE_P(Real, ReactorGroupContract, ::testing::Values(&net::on_threads));
}  // namespace ostraka::port
