// A Redis replica's selection is a part of a user name. Any text must be refused, or be exactly the
// spelling of the databases that it selects.
#include "base/assert.h"
#include "gateway/resp/psync/replica_selection.h"

#include <cstddef>
#include <cstdint>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ostraka;
  const std::string input(data, data + size);
  const auto selected = gateway::resp::parse_replica_selection(input);
  if (!selected.has_value()) {
    return 0;
  }
  std::string spelled;
  for (const auto& [name, target] : *selected) {
    OSTRAKA_ASSERT(!name.empty() && name.find_first_of(",:") == std::string::npos, "a name");
    OSTRAKA_ASSERT(target.value_or(0) < 1U << 31, "Redis can parse the number");
    spelled.append(spelled.empty() ? "" : ",").append(name);
    if (target.has_value()) {
      spelled += ":" + std::to_string(*target);
    }
  }
  OSTRAKA_ASSERT(spelled == input, "no part of the selection is ignored");
  return 0;
}
