// Fuzzes the merging of reports: no reply of another node may crash the asking node.
#include "base/assert.h"
#include "cluster/admin/reports/health.h"
#include "cluster/admin/reports/usage_history.h"

#include <cstddef>
#include <cstdint>
#include <vector>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ostraka::admin;
  const auto body = nlohmann::ordered_json::parse(data, data + size, nullptr, false);
  if (!body.is_object()) {
    return 0;
  }
  const std::vector<NodeReply> replies{{"a", true, body}, {"b", true, body}, {"c", false, {}}};
  OSTRAKA_ASSERT(merge_health(replies)["status"] != "healthy", "a node is down");
  static_cast<void>(merge_usage(replies));
  static_cast<void>(merge_history(replies));
  static_cast<void>(merge_slow_commands(replies));
  return 0;
}
