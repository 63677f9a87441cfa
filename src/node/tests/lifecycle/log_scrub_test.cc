// Tests that the scrub removes damage from the log before a restart would meet it.
#include "node/tests/fixtures/node_world_test.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::node::testing {
namespace {

using LogScrub = NodeTest;

TEST_F(LogScrub, ADamagedOldSegmentIsDroppedAndTheNodeStartsAgain) {
  const std::string key = "the oldest key";
  Machine& machine = *machines_[0];
  Options options;
  options.store.scrub_interval = Duration::seconds(1);
  start(0, std::move(options));
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  add(key, 7);
  for (int i = 0; i < 100; ++i) {  // fills several segments
    add(std::string(8'000, 'k'), 1);
  }
  for (const std::string& path : machine.disk->paths()) {
    const std::size_t at = machine.disk->contents(path).value_or("").find(key);
    if (path.starts_with(wal::Options().folder) && at != std::string::npos) {
      ASSERT_TRUE(machine.disk->rot(path, at));
    }
  }
  ASSERT_TRUE(run_until([&] { return machine.log.count("part of the log is damaged") > 0; }));
  scheduler_.run_until(scheduler_.now() + Duration::seconds(5));
  machine.crash();
  ASSERT_NO_FATAL_FAILURE(start(0, Options()));
  ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  EXPECT_EQ(value_of(0, key), 7);
}

}  // namespace
}  // namespace ostraka::node::testing
