// Tests that a shutdown ends the pauses of requests at once.
#include "cluster/rpc/shutdown_signal.h"

#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <gtest/gtest.h>

#include <vector>

namespace ostraka::cluster {
namespace {

TEST(ShutdownSignal, EndsRunningAndLaterDelaysWithoutAnotherTurn) {
  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor(scheduler, clock, 1);
  ShutdownSignal shutdown;
  std::vector<base::Status> ended;
  port::TaskGroup tasks(executor);
  const auto start = [&](int seconds) {
    tasks.spawn(shutdown.delay(base::Duration::seconds(seconds)),
                [&ended](const base::Status& status) { ended.push_back(status); });
  };
  start(1);
  start(3);
  scheduler.run_until(scheduler.now() + base::Duration::seconds(2));
  ASSERT_EQ(ended.size(), 1U);
  EXPECT_TRUE(ended[0].has_value());

  shutdown.raise();
  start(1);
  ASSERT_EQ(ended.size(), 3U);
  EXPECT_EQ(ended[1].error().code, base::ErrorCode::shutting_down);
  EXPECT_EQ(ended[2].error().code, base::ErrorCode::shutting_down);
}

}  // namespace
}  // namespace ostraka::cluster
