// Logs the state of peer connections: which members are connected, lost or unreachable, at which
// address and why.
//
// Polls the transport twice a second and logs only changes since a member's last line, so that a
// flapping connection does not flood the log.
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "model/membership.h"
#include "node/lifecycle/node_context.h"
#include "replication/peer/transport.h"

#include <map>
#include <string>
#include <vector>

namespace ostraka::node {

class PeerMonitor {
 public:
  explicit PeerMonitor(NodeContext& node) : node_(node) {}
  void tick();

 private:
  struct LogState {
    bool connected = false;
    base::Instant quiet_until;  // suppresses connect and disconnect lines until then
    base::Duration quiet;
    base::Instant lost_since;
    base::Instant next;  // suppresses absence lines until then
    base::Duration pause;
  };
  void log_change(const std::string& name, const peer::PeerConnectionStatus& peer, LogState& told);
  void log_absence(const std::string& name, const peer::PeerConnectionStatus& peer, LogState& told);

  NodeContext& node_;
  std::map<model::NodeId, LogState> reported_;
};

// "n2 at 10.0.0.2:7379 (connection refused)". `peer` may be null.
[[nodiscard]] std::string describe_absent(const model::Member& member,
                                          const peer::PeerConnectionStatus* peer);
[[nodiscard]] const peer::PeerConnectionStatus* find_peer(
    const std::vector<peer::PeerConnectionStatus>& peers, model::NodeId id);

// Why there is no leader, as one node sees it.
struct Wait {
  bool majority_missing = false;  // otherwise an election will succeed soon
  std::string text;               // which voters are needed, which cannot be reached, where and why
};
[[nodiscard]] Wait awaited_members(const model::Configuration& members, model::NodeId self,
                                   const std::vector<peer::PeerConnectionStatus>& peers);

}  // namespace ostraka::node
