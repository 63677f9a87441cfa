#include "routing/router/forward/read_balancer.h"

#include <algorithm>
#include <iterator>

namespace ostraka::router {
namespace {

// Long enough for a replica to start or reconnect, and short enough for a transient stall.
constexpr base::Duration kAvoided = base::Duration::seconds(1);

}  // namespace

void ReadRouting::set_replicas(std::vector<base::ReplicaWeight> replicas) {
  replicas_ = std::move(replicas);
  refresh();
}

void ReadRouting::refresh() {
  std::vector<base::ReplicaWeight> there;
  std::ranges::copy_if(replicas_, std::back_inserter(there), [this](const auto& replica) {
    return std::ranges::find(avoided_, replica.id, &Avoided::node) == avoided_.end();
  });
  choice_.set_replicas(there);
}

model::NodeId ReadRouting::choose(std::uint64_t source, base::Instant now) {
  if (!avoided_.empty() &&
      std::erase_if(avoided_, [now](const Avoided& each) { return each.until <= now; }) > 0) {
    refresh();
  }
  return model::NodeId(choice_.choose(source).value_or(0));
}

void ReadRouting::avoid(model::NodeId node, base::Instant now) {
  std::erase_if(avoided_, [node](const Avoided& each) { return each.node == node.value(); });
  avoided_.push_back({.node = node.value(), .until = now + kAvoided});
  refresh();
}

void ReadRouting::add(model::NodeId node, ReadSlot& slot) {
  const auto at = std::ranges::find(waiting_, node, &Waiting::first);
  if (at != waiting_.end()) {
    at->second.push_back(&slot);
  } else {
    waiting_.emplace_back(node, std::vector<ReadSlot*>{&slot});
  }
}

void ReadRouting::remove(const ReadSlot& slot) {
  for (Waiting& each : waiting_) {
    std::erase(each.second, &slot);
  }
}

}  // namespace ostraka::router
