// A shard taken over by the only member that is left: what its log holds counts as agreed on.
//
// Whatever this member acknowledged is in its engine or its log, so all of the log is applied, also
// what may never have been committed; then comes a configuration with this member alone. One flush
// makes it durable, and the log is not needed any more. Interrupted at any point and begun again it
// gives the same.
//
// Threads: one reactor. Ownership: engine, log and the object outlive carry_out().
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "kv/state_machine.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/engine.h"
#include "port/log_store.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::store {

struct SalvageReport {
  std::vector<model::Member> members;  // whoever may have voted or learned, this node included
  model::NodeId next_id;               // identifiers from here on were given to nobody
  std::vector<model::Member> voters;   // of the newest configuration
  model::LogIndex committed;           // known to be: the engine's checkpoint
  model::LogIndex last;                // in the log
  std::uint64_t missing = 0;           // places before `last` that this member never received
  base::WallTime written;              // log time of the newest write; 0 = none
};

class Salvage {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;
  // Given the state with the whole log applied, returns one more command to apply; empty: none.
  using LastCommand = std::function<base::Result<std::string>(kv::StateMachine&)>;

  Salvage(port::Engine& engine, model::ShardId shard);
  Salvage(const Salvage&) = delete;
  Salvage& operator=(const Salvage&) = delete;

  // The member that the engine holds alone already, if it is the one of this disk history.
  [[nodiscard]] base::Result<std::optional<model::Member>> done_for(model::Incarnation survivor);
  // Blocking; changes nothing. Errors: not_found (nothing of the shard is here), corruption,
  // format_unknown.
  [[nodiscard]] base::Result<SalvageReport> examine(port::LogStore& log, bool keeps_slots);
  // After examine(): the state of the checkpoint, and the log entries that follow it.
  [[nodiscard]] kv::StateMachine& state() { return *state_; }
  [[nodiscard]] const std::vector<port::LogEntry>& unapplied() const { return entries_; }
  // After examine(), once. Calls back on the reactor. Errors: those of the engine; format_unknown.
  void carry_out(const model::Member& survivor, OnDone on_done, LastCommand last_command = {});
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
  std::optional<model::Member> survivor_;  // until its configuration is among the entries
  LastCommand last_command_;
  OnDone on_done_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::store
