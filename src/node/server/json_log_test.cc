// The last lines of a dying process. tests/process/json_log_test.py covers the other lines.
#include "node/server/json_log.h"

#include "base/assert.h"
#include "node/server/process/memory_limit.h"
#include "node/server/process/stop_limit.h"

#include <gtest/gtest.h>

#include <csignal>
#include <exception>
#include <new>

namespace ostraka::server {
namespace {

void end_with_json_log(void (*end)()) {
  use_json_log();
  end();
}

TEST(JsonLog, HasTheMessageOfAFailedAssertion) {
  EXPECT_DEATH(end_with_json_log([] { OSTRAKA_UNREACHABLE("a \"note\""); }),
               R"(^\{"time":"[^"]+Z","level":"error","message":"[^"]+\\"note\\"."\}[[:space:]]$)");
}

TEST(JsonLog, HasTheMessagesOfTheRuntimeLibrary) {
  EXPECT_DEATH(end_with_json_log([] { std::terminate(); }),
               R"(^\{"time":"[^"]+Z","level":"error","message":"terminate [^"]+"\}[[:space:]]$)");
}

TEST(JsonLog, HasTheLinesOfSignalHandlers) {
  const auto run_out_of_memory = [] {
    exit_when_out_of_memory({.bytes = 0, .source = "a test"});
    std::get_new_handler()();
  };
  EXPECT_DEATH(end_with_json_log(run_out_of_memory),
               R"(^\{"level":"error","message":"ostraka: out of memory[^"]+"\}[[:space:]]$)");
  const auto stop_too_late = [] {
    limit_shutdown_time(1000);
    static_cast<void>(std::raise(SIGALRM));  // the handler does not return
  };
  EXPECT_EXIT(end_with_json_log(stop_too_late), ::testing::ExitedWithCode(0),
              R"(^\{"level":"error","message":"stopped without[^"]+"\}[[:space:]]$)");
}

}  // namespace
}  // namespace ostraka::server
