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

  [[nodiscard]] std::optional<model::Serial> begin_entry(model::SessionId session,
                                                         model::Serial first,
                                                         std::uint32_t count) override;
  [[nodiscard]] base::Status execute(base::ByteView command, std::string& results) override;
  void rewind() override;
  void try_on_applied_state(base::ByteView command) override;

 private:
  [[nodiscard]] base::Status execute_in(Overlay& overlay, LockConflicts& refusals,
                                        base::ByteView command, std::string& results);
  [[nodiscard]] bool flushes_shard() const;

  ShardState& state_;
  TxnParticipant& participant_;
  const Sessions& sessions_;
  const std::uint64_t& loads_now_;
  const std::uint64_t loads_;
  const model::LogIndex applied_;
  model::LogIndex index_;
  std::map<model::SessionId, model::Serial> tried_;  // last serial of each session
  std::vector<codec::Operation> decoded_;
  std::optional<Overlay> overlay_;  // always set
  LockConflicts refusals_;          // swapped with the state's counts
  const base::WallTime log_time_;
};

}  // namespace ostraka::kv
