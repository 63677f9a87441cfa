// Backup scan of a leaderless keyspace: reads one page of records from all members and merges them.
//
// Invariant: a page contains every write that was acknowledged before the page was requested. Such
// a write may be on a single node, which need not be an owner, so every member is asked. Within an
// epoch, a record leaves a node only as a hint, and only after the owners have it. So all members
// are asked first for their hints and then for the records that they own, and a handoff in between
// hides nothing.
//
// Failures: the page fails if a required member is unreachable, or if the epoch or the membership
// changes. Nothing is retried here; the caller retries. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "port/cold_read.h"
#include "routing/leaderless/backup/merged_page.h"
#include "routing/leaderless/internal/context.h"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::leaderless {

[[nodiscard]] inline bool is_gathering(const codec::Operation& operation) {
  return operation.code == codec::OpCode::mvcc_rows && operation.number == 0;
}

// Answers a `gather` message of the current epoch.
[[nodiscard]] base::Status answer_gather(Context& context, const Keyspace& keyspace,
                                         model::NodeId from, const Message& request);

class BackupScanner {
 public:
  // Errors: no_quorum, naming the missing member; busy, invalid_argument, shutting_down.
  using OnDone = std::move_only_function<void(base::Result<std::string>)>;

  explicit BackupScanner(Context& context) : context_(context) {}

  // May call `on_done` synchronously.
  void start(const codec::Operation& operation, base::Instant deadline, OnDone on_done);
  void on_answer(model::NodeId from, const Message& answer);
  // Call several times a second.
  void tick();
  void stop();

 private:
  struct Run {
    model::KeyspaceId keyspace;
    std::uint64_t epoch = 0;
    std::uint64_t members = 0;  // hash of the member list
    MergedPage page;
    base::Instant deadline = {};
    std::set<model::NodeId> present = {};
    std::vector<std::string> absent = {};
    std::set<model::NodeId> awaited = {};
    bool are_hints_collected = false;  // all hints are collected; the owners are being asked
    OnDone on_done = {};
    port::ColdRead cold = {};  // of this node's contribution
  };
  // Keyed by the identifier of the current request.
  using Runs = std::map<std::uint64_t, Run>;

  [[nodiscard]] base::Result<Run> plan(const codec::Operation& operation) const;
  void ask(Run run);
  void on_fetched(std::uint64_t id);
  void proceed(Run run);
  [[nodiscard]] std::unexpected<base::Error> missing(model::NodeId node,
                                                     const std::string& why) const;

  Context& context_;
  Runs runs_;
  bool is_stopped_ = false;
};

}  // namespace ostraka::leaderless
