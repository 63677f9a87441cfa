// Pages for a backup, with every write that was acknowledged before they were asked for.
//
// Such a write may be on one node only, and that need not be an owner: so every member is asked.
// Within an epoch records leave a node only as strays, and only when owners have them. So all are
// asked for their strays first and then for what they own, and a hand-off in between hides nothing.
// Threads: one reactor. Nothing is tried again: the asker does that.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "leaderless/backup/merged_page.h"
#include "leaderless/internal/context.h"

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

// To a message `gather` of this epoch.
[[nodiscard]] base::Status answer_gather(Context& context, const Keyspace& keyspace,
                                         model::NodeId from, const Message& request);

class BackupScanner {
 public:
  // Errors: no_quorum, with the member that is missing; busy, invalid_argument, shutting_down.
  using OnDone = std::move_only_function<void(base::Result<std::string>)>;

  explicit BackupScanner(Context& context) : context_(context) {}

  // May call back from within.
  void start(const codec::Operation& operation, base::Instant deadline, OnDone on_done);
  void on_answer(model::NodeId from, const Message& answer);
  // Several times a second.
  void tick();
  void stop();

 private:
  struct Run {
    model::KeyspaceId keyspace;
    std::uint64_t epoch = 0;
    std::uint64_t members = 0;  // their hash
    MergedPage page;
    base::Instant deadline = {};
    std::set<model::NodeId> present = {};
    std::vector<std::string> absent = {};
    std::set<model::NodeId> awaited = {};
    bool has_hints = false;  // of all; the owners are asked
    OnDone on_done = {};
  };
  // By the identifier of the present question.
  using Runs = std::map<std::uint64_t, Run>;

  [[nodiscard]] base::Result<Run> plan(const codec::Operation& operation) const;
  void ask(Run run);
  void proceed(Run run);
  [[nodiscard]] std::unexpected<base::Error> missing(model::NodeId node,
                                                     const std::string& why) const;

  Context& context_;
  Runs runs_;
  bool is_stopped_ = false;
};

}  // namespace ostraka::leaderless
