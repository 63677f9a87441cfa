// What must hold over all copies of an appointed shard, judged from outside
// (protocol/core/invariants/cluster_invariants.h), with disks rebuilt from the writes that were
// seen.
//
//   A1  one primary in an epoch, the one that the directory names, and in one life
//   A2  a stable entry never changes, and only the mode performance commits others
//   A3  each node that the newest appointment names has all stable entries on its disk
//   A4  in the mode protection they are as many as the keyspace says
//   A5  whoever begins the newest epoch has all stable entries
//
// Reads and leases are judged as for all engines (C1, T1), against what is stable. Threads: none.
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
    ShadowLog memory;  // with what is not durable yet
    model::Term led;   // in this life
    model::LogIndex stable;
    bool is_wiped = false;  // and may still be named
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
  model::LogIndex founded_at_;  // up to here every founder has the log by itself, at its own time
};

}  // namespace ostraka::protocol::primary_backup
