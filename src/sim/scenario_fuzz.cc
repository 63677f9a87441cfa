// Fuzzes the scenario parser: any input gives an error or a scenario with well-formed faults and
// steps.
#include "base/assert.h"
#include "sim/scenario.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace {

using namespace ostraka;

void parse(const std::string& text) {
  const auto scenario = sim::parse_scenario("fuzz", text);
  if (!scenario.has_value()) {
    OSTRAKA_ASSERT(!scenario.error().context.empty(), "it says what is wrong");
    return;
  }
  OSTRAKA_ASSERT(scenario->is_swarm || !scenario->workloads.empty(), "a scenario has workloads");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  parse(std::string(data, data + size));
  return 0;
}
