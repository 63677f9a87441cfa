// Unsafe recovery of a shard on a stopped node that is its only surviving member (`ostraka
// recover`).
//
// Everything that this member acknowledged is in its engine or its log. The whole log is therefore
// applied, including entries that may never have been committed, followed by a configuration with
// only this member. One flush makes the result durable, and the log is then no longer needed. An
// interrupted run can be repeated and gives the same result.
//
// Threads: one reactor. Ownership: the engine, the log and this object outlive carry_out().
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/engine.h"
#include "port/log_store.h"
#include "port/task/callback_guard.h"
#include "storage/kv/state_machine.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::store {

struct SalvageReport {
  std::vector<model::Member> members;  // all possible voters and learners, including this node
  model::NodeId next_id;               // the first unassigned id
  std::vector<model::Member> voters;   // of the newest configuration
  model::LogIndex committed;           // known to be committed: the engine's checkpoint
  model::LogIndex last;                // in the log
  std::uint64_t missing = 0;           // slots before `last` that this member never received
  base::WallTime written;              // log time of the newest write; 0 = none
};

// What a salvage could not apply, by shard.
struct SalvageGaps {
  std::map<model::ShardId, std::string> deferred = {};        // why the server must apply the rest
  std::map<model::ShardId, std::uint64_t> lost_entries = {};  // they needed damaged local data
};

class Salvage {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;
  // Given the state with the whole log applied, returns one more command to apply; empty: none.
  using LastCommand = std::function<base::Result<std::string>(kv::StateMachine&)>;

  Salvage(port::Engine& engine, model::ShardId shard);
  Salvage(const Salvage&) = delete;
  Salvage& operator=(const Salvage&) = delete;

  // If the stored configuration already has only the member with this incarnation, returns it.
  [[nodiscard]] base::Result<std::optional<model::Member>> done_for(model::Incarnation survivor);
  // Blocking; changes nothing. Errors: not_found (no data of the shard), corruption,
  // format_unknown.
  [[nodiscard]] base::Result<SalvageReport> examine(port::LogStore& log, bool keeps_slots);
  // After examine(): the state of the checkpoint, and the log entries that follow it.
  [[nodiscard]] kv::StateMachine& state() { return *state_; }
  [[nodiscard]] const std::vector<port::LogEntry>& unapplied() const { return entries_; }
  // After examine(), once. Calls back on the reactor. Errors: those of the engine; format_unknown.
  void carry_out(const model::Member& survivor, OnDone on_done, LastCommand last_command = {});
  // After carry_out(): the number of entries that needed damaged data, and were skipped.
  [[nodiscard]] std::uint64_t lost_entries() const { return lost_entries_; }
  // Instead of carry_out(): removes the shard's state from the engine, durably.
  void erase(OnDone on_done);

 private:
  [[nodiscard]] std::unique_ptr<kv::StateMachine> open_state(bool tolerates_log_gaps) const;
  [[nodiscard]] base::Status apply_entries();
  [[nodiscard]] base::Status add_last_entries();
  void proceed();
  void flush(std::move_only_function<void()> then);

  port::Engine& engine_;
  model::ShardId shard_;
  std::unique_ptr<kv::StateMachine> state_;
  SalvageReport report_;
  std::vector<port::LogEntry> entries_;  // to be applied
  std::size_t next_ = 0;
  std::uint64_t lost_entries_ = 0;
  std::optional<model::Member> survivor_;  // until its configuration entry is added
  LastCommand last_command_;
  OnDone on_done_;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::store
