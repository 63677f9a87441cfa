// The cluster-wide invariant checker of a primary-backup shard. It rebuilds each disk from the
// observed writes (protocol/core/invariants/cluster_invariants.h).
//
//   A1  an epoch has one primary, the node that the directory names, which never resumes the epoch
//       after a restart
//   A2  a stable entry never changes, and only performance mode commits entries that are not stable
//   A3  each node that the newest configuration names has all stable entries on its disk
//   A4  in protection mode there are as many such nodes as the keyspace requires
//   A5  the node that begins the newest epoch has all stable entries
//   A6  stronger rules are recorded together with the backups that they require
//
// Reads and leases are checked as for all engines (C1, T1), against the stable index.
// Threads: none.
#pragma once

#include "model/primary_config.h"
#include "protocol/core/invariants/common_invariants.h"
#include "protocol/core/invariants/issued_writes.h"
#include "protocol/core/invariants/shadow_log.h"

#include <cstdint>
#include <map>
#include <optional>
#include <span>

namespace ostraka::protocol::primary_backup {

class Invariants final : public CommonInvariants {
 public:
  void observe_started(model::NodeId node, const Recovered& recovered) override;
  void observe_crashed(model::NodeId node) override;
  void observe_wiped(model::NodeId node) override;
  void observe_primary_config(const model::PrimaryConfig& primary_config) override;
  void observe_append(model::NodeId node, const Append& append,
                      std::span<const std::uint64_t> hashes) override;
  void observe_append_durable(model::NodeId node, AppendToken token) override;
  void observe_install(model::NodeId node, const SnapshotMeta& meta) override;
  void observe_snapshot_durable(model::NodeId node) override;
  void observe_state(model::NodeId node, const ProtocolStatus& status,
                     const model::Configuration& configuration) override;
  void observe_sent(const Message& /*message*/) override {}
  void observe_applied(model::NodeId node, model::LogIndex index, model::Term term,
                       std::uint64_t payload_hash) override;
  [[nodiscard]] model::LogIndex committed() const override { return stable_; }
  [[nodiscard]] model::Term committed_term(model::LogIndex index) const override;

 private:
  struct Node {
    ShadowLog disk;
    IssuedWrites issued;
    ShadowLog memory;  // includes writes that are not durable yet
    model::Term led;   // the epoch that it led since its last restart
    model::LogIndex stable;
    bool is_wiped = false;  // the configuration may still name it
  };

  [[nodiscard]] bool has_stable(const ShadowLog& log) const;
  void note_stable(model::NodeId node, model::LogIndex upto);
  void check_primary(model::NodeId node, model::Term epoch);
  void check_named();

  std::map<model::NodeId, Node> nodes_;
  std::optional<model::PrimaryConfig> newest_;
  std::map<model::Term, model::NodeId> primary_backup_;
  std::map<model::LogIndex, model::Term> terms_;  // of stable entries
  model::LogIndex stable_;
  model::LogIndex founded_at_;  // each founder gets the log up to here independently
};

}  // namespace ostraka::protocol::primary_backup
