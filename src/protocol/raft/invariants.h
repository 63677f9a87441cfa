// The cluster-wide invariant checker of Raft. The simulator and the tests run it after every step;
// it is not part of a server. Usage: protocol/core/invariants/cluster_invariants.h.
//
// It keeps shadow logs instead of trusting the engine: "committed" means that a quorum wrote an
// entry of term t under term t, in the configuration that t's leader had then (Raft paper 5.4.2).
// One instance per group.
//
// The invariants, by the names used in violations:
//   R1  election safety
//   R2  leader append-only
//   R3  log matching
//   R4  leader completeness
//   R5  state machine safety
//   R6  monotonicity, and applied <= commit <= committed by a quorum
//   R7  a leader's match indices are true
//   R8  configuration changes are safe
//   R9  state is durable before it is sent
//   T1  at most one lease at a time
//   C1  a read index is at least what any node had committed at the time of the request
//   D   a restart recovers what was durable
// Cost: O(entries * log n) per write; memory grows with the log. Threads: none.
#pragma once

#include "model/ids.h"
#include "model/membership.h"
#include "protocol/core/effects.h"
#include "protocol/core/event.h"
#include "protocol/core/invariants/common_invariants.h"
#include "protocol/core/invariants/issued_writes.h"
#include "protocol/core/invariants/shadow_log.h"
#include "protocol/core/message.h"
#include "protocol/core/protocol.h"

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::protocol::raft {

class Invariants final : public CommonInvariants {
 public:
  void observe_started(model::NodeId node, const Recovered& recovered) override;
  void observe_crashed(model::NodeId node) override { end_service(node); }
  // D and R7 ignore the history of a replaced disk.
  void observe_wiped(model::NodeId node) override {
    end_service(node);
    nodes_.erase(node);
    wiped_.insert(node);
  }
  void observe_append(model::NodeId node, const Append& append,
                      std::span<const std::uint64_t> hashes) override;
  void observe_append_durable(model::NodeId node, AppendToken token) override;
  void observe_install(model::NodeId node, const SnapshotMeta& meta) override;
  void observe_snapshot_durable(model::NodeId node) override;
  void observe_state(model::NodeId node, const ProtocolStatus& status,
                     const model::Configuration& configuration) override;
  void observe_sent(const Message& message) override;
  void observe_applied(model::NodeId node, model::LogIndex index, model::Term term,
                       std::uint64_t payload_hash) override;

  [[nodiscard]] model::LogIndex committed() const override {
    return model::LogIndex{committed_.size()};
  }
  [[nodiscard]] model::Term committed_term(model::LogIndex index) const override;

 private:
  struct Node {
    bool started = false;
    ShadowLog log;
    IssuedWrites issued;
    model::Term term;
    model::LogIndex commit;
    model::LogIndex applied;
  };
  struct Leader {
    model::NodeId node;
    model::Configuration configuration;  // in force when it was last seen
  };
  struct Committed {
    ShadowEntry entry;
    model::Term by;  // the term whose quorum committed it
  };
  struct Applied {
    model::Term term;
    std::uint64_t hash = 0;
  };

  void settle(model::NodeId node, const IssuedWrite& write);
  void check_writer(model::NodeId node, const Append& append);
  void check_matching(model::NodeId node, const Append& append);
  void check_change(model::NodeId node, const ConfigurationAt& change, model::Term term);
  void check_elected(model::NodeId node, model::Term term);
  void check_peers(model::NodeId node, const ProtocolStatus& status);
  void count_replicas(model::Term term);
  void commit(model::LogIndex index, model::Term term);

  std::map<model::NodeId, Node> nodes_;
  std::set<model::NodeId> wiped_;
  std::map<model::Term, Leader> leaders_;
  // For each term and node: the last entry of that term that the node wrote under that term.
  std::map<model::Term, std::map<model::NodeId, model::LogIndex>> accepted_;
  std::map<std::pair<model::LogIndex, model::Term>, std::uint64_t> chains_;
  std::vector<Committed> committed_;  // [i] is the entry at index i + 1
  std::map<model::LogIndex, Applied> applied_;
};

}  // namespace ostraka::protocol::raft
