// Implements DryRun: executes commands in an Overlay, as the next entries would execute them.
//
// Threads: the shard's reactor.
#pragma once

#include "storage/kv/apply/overlay.h"
#include "storage/kv/apply/sessions.h"
#include "storage/kv/dry_run.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/txn/participant.h"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

class DryRunLayer final : public DryRun {
 public:
  // `loads` counts the loads of the state; a reload invalidates the dry run.
  DryRunLayer(ShardState& state, TxnParticipant& steps, const Sessions& sessions,
              const std::uint64_t& loads, base::WallTime log_time);
  DryRunLayer(const DryRunLayer&) = delete;
  DryRunLayer& operator=(const DryRunLayer&) = delete;
  ~DryRunLayer() override { stop_command(); }

  [[nodiscard]] std::optional<model::Serial> begin_entry(model::SessionId session,
                                                         model::Serial first,
                                                         std::uint32_t count) override;
  [[nodiscard]] base::Status execute(base::ByteView command, std::string& results) override;
  [[nodiscard]] bool is_paused() const override { return is_paused_; }
  void rewind() override;
  void try_on_applied_state(base::ByteView command) override;

 private:
  [[nodiscard]] base::Status execute_in(Overlay& overlay, LockConflicts& refusals,
                                        base::ByteView command, std::string& results);
  [[nodiscard]] bool flushes_shard() const;
  void stop_command();

  ShardState& state_;
  TxnParticipant& participant_;
  const Sessions& sessions_;
  const std::uint64_t& loads_now_;
  const std::uint64_t loads_;
  const model::LogIndex applied_;
  model::LogIndex index_;
  std::map<model::SessionId, model::Serial> tried_;  // last serial of each session
  std::vector<codec::Operation> decoded_;
  std::optional<Overlay> overlay_;  // made by the first command
  LockConflicts refusals_;          // swapped with the state's counts
  const base::WallTime log_time_;
  // The next command begins the entry, because other work may occupy the state until then.
  bool begins_entry_ = false;
  bool is_paused_ = false;
  bool is_inside_command_ = false;
};

}  // namespace ostraka::kv
