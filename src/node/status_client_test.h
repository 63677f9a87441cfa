// GET /status at a simulated node, for tests.
#pragma once

#include "node/node_world_test.h"

#include <memory>
#include <string>
#include <utility>

namespace ostraka::node::testing {

// The whole HTTP response. Lets two seconds pass, which is longer than a silent member is awaited.
inline std::string status_of(Machine& machine, sim_ports::SimScheduler& scheduler) {
  Post call;
  machine.network->connect(machine.name + ":8", machine.executor->now() + Duration::seconds(1),
                           [&call](base::Result<std::unique_ptr<port::Stream>> stream) {
                             ASSERT_TRUE(stream.has_value());
                             call.stream = std::move(*stream);
                             call.stream->start(call);
                             call.stream->write("GET /status HTTP/1.1\r\nHost: n\r\n\r\n");
                           });
  scheduler.run_until(scheduler.now() + Duration::seconds(2));
  EXPECT_TRUE(call.ended());
  return call.answer;
}

}  // namespace ostraka::node::testing
