// Lets the replay of a log tail on a running node wait for tables without blocking the reactor. A
// blocked reactor would stop all other keyspaces, and could not serve the cluster's own chunk
// store.
//
// Threads: one reactor. Limits: holds the blocks of one entry, and those of one read-ahead.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/engine_cache.h"
#include "port/executor.h"
#include "replication/replica_store/recovery/log_tail_replay.h"
#include "replication/replica_store/store.h"

#include <memory>
#include <optional>
#include <vector>

namespace ostraka::store {

class TableWait {
 public:
  static constexpr base::Duration kRetry = base::Duration::milliseconds(500);

  // `wake` is armed when a fetch ends. Both outlive this object.
  TableWait(const Environment& environment, port::Timer& wake)
      : environment_(environment), wake_(wake) {}

  // False while apply() could not advance.
  [[nodiscard]] bool is_ready() const;
  // As LogTailReplay::apply(), and fails with not_in_memory if it must wait. Requires is_ready().
  [[nodiscard]] base::Status apply(LogTailReplay& replay, kv::StateMachine& state,
                                   std::vector<port::LogEntry>& entries);
  // Why the last fetch failed: store_unavailable or object_damaged.
  [[nodiscard]] const std::optional<base::Error>& obstacle() const { return obstacle_; }
  // From now on, commands that need a missing or damaged table have no effect. An outage of the
  // store is still waited out.
  void skip_unreadable() { skips_unreadable_ = true; }

 private:
  void on_fetched();
  void skip_commands(kv::StateMachine& state, port::LogEntry& entry) const;

  const Environment& environment_;
  port::Timer& wake_;
  port::EngineMiss needed_;
  std::vector<std::unique_ptr<port::EngineFetch>> held_;  // the last is for `needed_`
  std::unique_ptr<port::EngineFetch> ahead_;
  base::Instant ready_at_;
  std::optional<base::Error> obstacle_;
  bool skips_unreadable_ = false;
};

}  // namespace ostraka::store
