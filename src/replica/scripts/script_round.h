// Runs the scripts of some entries, one after the other, on what the state machine will be when
// these entries are applied. What comes out are the same entries with what the scripts did.
//
// Commands between scripts are tried as well, so that scripts see them. A script that ends before
// its time cannot be taken back alone: the round ends behind it. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "codec/log/entry.h"
#include "kv/dry_run.h"
#include "port/executor.h"
#include "port/script.h"
#include "replica/options.h"
#include "replica/proposals/open_entry.h"
#include "replica/replica.h"
#include "replica/scripts/script_view.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::replica {

class ScriptRound {
 public:
  struct Environment {
    port::Executor& executor;
    port::ScriptRunner& runner;
    Counters& counters;
    const Options& options;
  };
  // What was asked for, and what goes into the log for it: an entry with as many of its first
  // commands as were reached; null: none of them.
  struct Ran {
    std::unique_ptr<OpenEntry> asked;
    std::unique_ptr<OpenEntry> entry;
  };

  // `log_time` is that of all entries.
  ScriptRound(const Environment& environment, std::unique_ptr<kv::DryRun> dry_run,
              base::WallTime log_time);

  // Before advance(): `asked` is finished.
  void add(std::unique_ptr<OpenEntry> asked);
  // Goes on for about a millisecond. True when the round is over. Errors: of kv::Trial; nothing of
  // the round is of use.
  [[nodiscard]] base::Result<bool> advance();
  // False when no script is running.
  bool kill();
  [[nodiscard]] std::vector<Ran> take() { return std::move(entries_); }

 private:
  [[nodiscard]] base::Result<bool> proceed();
  // False: there is no more.
  [[nodiscard]] base::Result<bool> next_command();
  [[nodiscard]] bool next_entry();
  [[nodiscard]] base::Status begin_script(base::ByteView command);
  // False: it was turned away, and the entry has its answer.
  [[nodiscard]] base::Result<bool> admit(const codec::Operation& script);
  [[nodiscard]] base::Status run_script();
  void reject_script();
  [[nodiscard]] base::Status finish_script();
  void end_script(base::ByteView why);
  void put(const codec::Operation& operation);
  void put(base::ByteView command);
  [[nodiscard]] bool is_late() const;

  Environment env_;
  std::unique_ptr<kv::DryRun> dry_run_;
  base::WallTime log_time_;
  base::Instant began_;
  std::vector<Ran> entries_;
  std::size_t at_ = 0;  // of the entry after the present one
  std::uint32_t scripts_left_ = 0;
  std::optional<codec::EntryReader> reader_;  // of the present one
  model::Serial serial_;                      // of the next command
  std::optional<model::Serial> done_upto_;    // none: the entry will do nothing
  std::string results_;
  bool over_ = false;
  // A step of a transaction over shards has gone by, which cannot be tried: what it leaves is known
  // to the next round only.
  bool has_unknown_effects_ = false;

  // The script that is running. The view goes last.
  std::unique_ptr<ScriptView> view_;
  std::unique_ptr<port::ScriptRun> run_;
  std::int64_t writer_ = 0;  // who has sent the script, for copies in clients
  base::Instant run_began_;
  std::int64_t slices_ = 0;
  bool killed_ = false;
};

}  // namespace ostraka::replica
