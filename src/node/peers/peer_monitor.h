// Lines for the operator about the other members: who is connected, who is lost, who cannot be
// reached, where and why.
//
// Looks at the transport twice a second and tells what has changed since it last spoke of a member,
// so that a connection that breaks all the time is no flood. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "model/membership.h"
#include "node/lifecycle/node_context.h"
#include "peer/transport.h"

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
    base::Instant quiet_until;  // no line about connections made and lost before
    base::Duration quiet;
    base::Instant lost_since;
    base::Instant next;  // no line about an absence before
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
  bool majority_missing = false;  // else an election decides soon
  std::string text;               // which voters are needed, which cannot be reached, where and why
};
[[nodiscard]] Wait awaited_members(const model::Configuration& members, model::NodeId self,
                                   const std::vector<peer::PeerConnectionStatus>& peers);

}  // namespace ostraka::node
