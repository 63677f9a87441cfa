// A dry run whose commands wait for the disk without blocking the reactor: a command that needs
// data from the disk is suspended, and its caller repeats it when the data is in memory.
//
// A suspended write may be half done. The dry run is then rewound, and the earlier writes are
// replayed, which gives the same state because writes are deterministic. Once a replay would take
// long, each write is first tried on the applied state instead, only to fetch its data. Data that
// it needs because of the earlier writes is then read with a blocking read.
//
// A long command is also suspended after each slice of its work, and continues without a replay.
//
// Threads: the shard's reactor. Destruction cancels the callback.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "port/cold_read.h"
#include "port/engine_cache.h"
#include "storage/kv/dry_run.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace ostraka::replica {

class SuspendingDryRun {
 public:
  enum class Access : bool { reads, may_write };

  // `on_fetched` tells the owner that the suspended command can be repeated.
  SuspendingDryRun(std::unique_ptr<kv::DryRun> dry_run, port::EngineCache* cache,
                   std::function<void()> on_fetched);

  // As kv::DryRun::begin_entry(). Requires !is_suspended().
  [[nodiscard]] std::optional<model::Serial> begin_entry(model::SessionId session,
                                                         model::Serial first, std::uint32_t count);
  // As kv::DryRun::execute(). If is_suspended() afterwards, the command had no effect and appended
  // nothing.
  [[nodiscard]] base::Status execute(base::ByteView command, Access access, std::string& results);

  // Whether the last command must be repeated.
  [[nodiscard]] bool is_suspended() const { return is_suspended_; }
  // Whether it has paused more than once, so that it is in the middle of long work.
  [[nodiscard]] bool is_continuing() const { return was_paused_ && dry_run_->is_paused(); }
  // Whether its data has yet to arrive.
  [[nodiscard]] bool is_fetching() const { return cold_.is_waiting(); }

 private:
  struct EntryBegin {
    model::SessionId session;
    model::Serial first;
    std::uint32_t count = 0;
  };
  struct Write {
    std::size_t bytes = 0;  // in commands_
  };

  [[nodiscard]] bool is_replay_short() const;
  [[nodiscard]] base::Status replay();
  [[nodiscard]] base::Status execute_blocking(base::ByteView command, std::string& results);

  std::unique_ptr<kv::DryRun> dry_run_;
  port::EngineCache* cache_;  // may be null
  std::function<void()> on_fetched_;
  port::ColdRead cold_;
  // What a replay repeats. No longer extended once a replay would be long.
  std::vector<std::variant<EntryBegin, Write>> steps_;
  std::string commands_;
  std::size_t replayed_steps_ = 0;  // where a paused replay continues
  std::size_t replayed_bytes_ = 0;
  bool is_suspended_ = false;
  bool was_paused_ = false;    // before the last call
  bool needs_replay_ = false;  // the dry run holds a part of a write
  bool has_replayed_ = false;
};

}  // namespace ostraka::replica
