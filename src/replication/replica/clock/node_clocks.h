// Estimates of the rates of other nodes' monotonic clocks. All shards of a reactor share them, so
// the number of probes does not grow with the number of active shards.
//
// Threads: one reactor. Bounds: one estimate for each node that has ever answered.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "protocol/clock/rate_estimator.h"

#include <cstdint>
#include <map>

namespace ostraka::replica {

struct ReadIndexReply;

class NodeClocks {
 public:
  // Whether a probe of `node` is due. If so, the caller must send it.
  [[nodiscard]] bool should_probe(model::NodeId node, base::Instant now);
  // Adds a reply's sample. `allowed_per_mille` is as in protocol::clock::RateEstimator::add().
  void add(model::NodeId node, const protocol::clock::OffsetSample& sample, base::Instant now,
           std::int64_t allowed_per_mille);
  // Adds the sample in a probe's reply, if it has one.
  void on_reply(model::NodeId node, const ReadIndexReply& reply, base::Instant now,
                std::int64_t allowed_per_mille);
  // Null if the node has not answered, or has not been probed for a few seconds.
  [[nodiscard]] const protocol::clock::RateEstimator* find(model::NodeId node, base::Instant now);

 private:
  std::map<model::NodeId, base::Instant> requested_at_;
  std::map<model::NodeId, protocol::clock::RateEstimator> rates_;
};

}  // namespace ostraka::replica
