#include "gateway/resp/cluster/redirect.h"

#include "codec/cluster/position.h"
#include "gateway/resp/cluster/slot_owners.h"

#include <fmt/format.h>

#include <algorithm>

namespace ostraka::gateway::resp {

std::string moved_redirect(const ServerContext& server, const ClientState& client,
                           const CommandSpec& spec, Arguments args, bool asking) {
  if (server.options.cluster == nullptr || asking) {
    return {};
  }
  const KeyPositions keys = key_positions(spec, args);
  if (keys.first == 0) {
    return {};
  }
  const std::uint16_t slot = codec::slot_of(args[keys.first]);
  const SlotMap& map = server.options.cluster->slots();
  const SlotRange* range = find_range(map, slot);
  if (range == nullptr || !range->leader || *range->leader == map.self) {
    return {};
  }
  const bool reads_from_replicas =
      !may_write(spec.id) && client.consistency.kind != router::ConsistencyKind::linearizable;
  if (reads_from_replicas &&
      std::ranges::find(range->replicas, map.self) != range->replicas.end()) {
    return {};
  }
  // A read of keys in several slots is not redirected, because no other node would serve it better.
  for (std::size_t i = keys.next(keys.first); i <= keys.last; i = keys.next(i)) {
    if (codec::slot_of(args[i]) != slot) {
      return {};
    }
  }
  const ClusterNode& leader = map.nodes[*range->leader];
  return fmt::format("MOVED {} {}:{}", slot, host_for(leader, client.address), leader.port);
}

}  // namespace ostraka::gateway::resp
