// How fast the other nodes' monotonic clocks run, as this node found out: one for all its shards,
// since a clock belongs to a node. However many shards are awake, each node is asked as often as
// for one.
//
// Threads: one reactor. Bounds: one estimate for each node that ever answered.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "protocol/clock/rate_estimator.h"

#include <cstdint>
#include <map>

namespace ostraka::replica {

class NodeClocks {
 public:
  // Whether it is time to ask this node, which the caller then does.
  [[nodiscard]] bool should_probe(model::NodeId node, base::Instant now);
  // What the answer tells; `allowed_per_mille` as protocol::clock::RateEstimator::add().
  void add(model::NodeId node, const protocol::clock::OffsetSample& sample, base::Instant now,
           std::int64_t allowed_per_mille);
  // Null while it has not answered. Nothing is known of one that was not asked for some seconds.
  [[nodiscard]] const protocol::clock::RateEstimator* find(model::NodeId node, base::Instant now);

 private:
  std::map<model::NodeId, base::Instant> requested_at_;
  std::map<model::NodeId, protocol::clock::RateEstimator> rates_;
};

}  // namespace ostraka::replica
