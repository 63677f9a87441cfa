// Fuzzes the ClusterInfo text format: accepted input must round-trip, and its plan must be safe.
#include "base/assert.h"
#include "cluster/placement/cluster_info_text.h"
#include "cluster/placement/overview.h"
#include "cluster/placement/placement.h"

#include <cstddef>
#include <cstdint>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ostraka::placement;
  const auto cluster_info = parse_cluster_info({reinterpret_cast<const char*>(data), size});
  if (!cluster_info.has_value()) {
    return 0;
  }
  OSTRAKA_ASSERT(parse_cluster_info(print_cluster_info(*cluster_info)).value() == *cluster_info,
                 "a picture comes back");
  const Limits limits{.split = true, .merge = true};
  (void)plan(*cluster_info, limits);
  (void)overview(*cluster_info);
  (void)placement_problems(*cluster_info);
  for (const auto& keyspace : cluster_info->keyspaces) {
    (void)place(*cluster_info, keyspace, 3);
  }
  return 0;
}
