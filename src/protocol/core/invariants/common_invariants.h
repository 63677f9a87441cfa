// The invariants that all engines share, because they concern guarantees and not mechanisms:
//   C1  a read index is at least what any node had committed at the time of the request, and a read
//       is answered only once
//   T1  at most one node holds a lease at a time
//
// Each engine's checker derives from this class (protocol/core/invariants/cluster_invariants.h).
// Threads: none.
#pragma once

#include "model/ids.h"
#include "protocol/core/event.h"
#include "protocol/core/invariants/cluster_invariants.h"

#include <map>
#include <optional>
#include <string>

namespace ostraka::protocol {

class CommonInvariants : public ClusterInvariants {
 public:
  void observe_read_asked(model::NodeId node, RequestId id) final;
  void observe_read_ready(model::NodeId node, RequestId id, model::LogIndex index) final;
  void observe_read_failed(model::NodeId node, RequestId id) final;
  void observe_lease(model::NodeId node, bool covers) final;
  [[nodiscard]] std::optional<std::string> check() final;

 protected:
  // Only the first violation is kept.
  void violated(std::string text);
  // A node reports this commit index: no later read may miss it.
  void note_commit(model::LogIndex commit);
  // A node that is not the leader has no lease, whatever it reported before this step.
  void end_lease(model::NodeId node);
  // The node crashed or is starting: forgets its pending reads.
  void end_service(model::NodeId node);

 private:
  struct Service {
    bool lease = false;
    std::map<RequestId, model::LogIndex> reads;  // lowest valid index of each pending read
  };

  std::optional<std::string> violation_;
  std::map<model::NodeId, Service> services_;
  model::LogIndex commit_seen_;  // greatest commit index that any node reported
};

}  // namespace ostraka::protocol
