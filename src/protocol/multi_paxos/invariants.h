// The cluster-wide invariant checker of Multi-Paxos. The simulator and the tests run it after every
// step; it is not part of a server. Usage: protocol/core/invariants/cluster_invariants.h.
//
// It keeps shadow state instead of trusting the engine: "chosen" means that a quorum of a slot's
// voters wrote the same value at the same ballot. One instance per group.
//
// The invariants, by the names used in violations:
//   P1  promises are kept and ballots are not reused
//   P2  one value is chosen per slot
//   P3  a proposal carries the value of the highest ballot reported for its slot
//   P4  chosen slots are applied in order; a no-op is proposed only where P3 allows any value
//   P5  what a leader counts was accepted at its ballot
//   P6  only slots that a quorum has applied are trimmed; configurations start at slot + alpha
//   S   state is durable before it is sent
//   A   state machines agree
//   T1  at most one lease at a time
//   C1  a read index is at least what any node had applied at the time of the request
//   D   a restart recovers what was durable
// Cost: O(log n) per slot and node; memory grows with the log. Threads: none.
#pragma once

#include "model/ids.h"
#include "model/membership.h"
#include "protocol/core/invariants/common_invariants.h"
#include "protocol/core/invariants/issued_writes.h"
#include "protocol/multi_paxos/internal/shadow_slots.h"
#include "protocol/multi_paxos/types.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::protocol::multi_paxos {

class Invariants final : public CommonInvariants {
 public:
  // `tuning` must be that of the cluster's nodes.
  explicit Invariants(const Tuning& tuning = {}) : tuning_(tuning) {}

  void observe_started(model::NodeId node, const Recovered& recovered) override;
  void observe_crashed(model::NodeId node) override { end_service(node); }
  // D and P5 ignore the history of a replaced disk.
  void observe_wiped(model::NodeId node) override {
    end_service(node);
    nodes_.erase(node);
    wiped_.insert(node);
    // The node's next replica cannot know its old ballots. Reusing a ballot without any proposal is
    // harmless.
    std::erase_if(ballots_, [&](const auto& ballot) {
      return ballot.second.first == node && std::ranges::none_of(proposals_, [&](const auto& each) {
               return each.first.second == ballot.first;
             });
    });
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

  [[nodiscard]] model::LogIndex committed() const override { return prefix_; }
  [[nodiscard]] model::Term committed_term(model::LogIndex index) const override;

 private:
  using Voters = std::vector<model::NodeId>;

  struct Value {
    EntryKind kind = EntryKind::data;
    std::optional<std::uint64_t> hash;  // unknown for initial entries
    Voters voters;                      // of a configuration entry
    [[nodiscard]] bool same(const Value& other) const;
  };
  struct Node {
    bool started = false;
    std::uint64_t lives = 0;
    ShadowSlots slots;
    IssuedWrites issued;
    // Issued or durable: the basis of its proposals.
    std::map<model::LogIndex, model::Term> written;
    model::Term term;
    model::LogIndex commit;
    model::LogIndex applied;
    model::LogIndex applied_ever;
    model::LogIndex installed;
    model::LogIndex trimmed;
  };
  // One acceptor's phase 1 report to one candidate.
  struct Report {
    std::vector<std::pair<model::LogIndex, model::LogIndex>> covers;
    std::map<model::LogIndex, model::Term> slots;
  };
  struct Choice {
    Value value;
    model::Term ballot;
  };

  void settle(model::NodeId node, const IssuedWrite& write);
  void check_proposal(model::NodeId node, const EntryMeta& entry, const Value& value);
  void check_acknowledged(const Message& message);
  void check_peers(model::NodeId node, const ProtocolStatus& status);
  void check_trimmed(model::NodeId node, model::LogIndex trimmed);
  void check_commit(model::NodeId node, model::LogIndex commit);
  void note_report(const Message& message);
  void propose(model::NodeId node, const EntryMeta& entry, const Value& value);
  void accept(model::NodeId node, const EntryMeta& entry);
  void count(model::LogIndex slot);
  void advance();
  [[nodiscard]] bool is_chosen(model::LogIndex slot) const { return chosen_.contains(slot); }
  [[nodiscard]] bool has_accepted(model::NodeId node, model::LogIndex slot,
                                  model::Term ballot) const;
  [[nodiscard]] const Voters& in_force(model::LogIndex slot) const;
  [[nodiscard]] std::size_t quorum(const Voters& voters, bool phase2) const;

  const Tuning tuning_;
  std::map<model::NodeId, Node> nodes_;
  std::set<model::NodeId> wiped_;
  // The node that used each ballot, and in which of its runs between restarts.
  std::map<model::Term, std::pair<model::NodeId, std::uint64_t>> ballots_;
  std::map<std::pair<model::LogIndex, model::Term>, Value> proposals_;
  std::map<model::Term, std::map<model::NodeId, Report>> reports_;
  // The acceptors of each slot and ballot. They are kept after the slot is chosen.
  std::map<model::LogIndex, std::map<model::Term, std::set<model::NodeId>>> accepted_;
  std::map<model::LogIndex, Choice> chosen_;
  model::LogIndex prefix_;                            // everything up to here is chosen
  std::map<model::LogIndex, Voters> configurations_;  // by the slot that chose them; 0 = initial
  std::map<model::LogIndex, std::uint64_t> applied_;
};

}  // namespace ostraka::protocol::multi_paxos
