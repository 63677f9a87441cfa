// Replica consistency checks on one node: docs/design/0028.
//
// As a leader it starts checks, on a schedule and when an operator asks. As a replica it answers
// polls and acts on verdicts. Threads: one reactor. Bounds: one background check and a few
// requested ones run at a time; finished ones are kept for a minute.
#pragma once

#include "base/metrics_text.h"
#include "base/result.h"
#include "base/time.h"
#include "cluster/consistency/check_run.h"
#include "cluster/consistency/check_types.h"
#include "cluster/consistency/local_checksums.h"
#include "cluster/log.h"
#include "cluster/reports/shard_reports.h"
#include "cluster/rpc/admin_service.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "replication/replica_store/store.h"

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

namespace ostraka::cluster {

class ConsistencyChecks {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    AdminService& admin;
    const ShardReports& reports;
    LocalChecksums& checksums;
    Log& log;
    // Called when a check that this node ran has ended. `line`: its log line.
    std::function<void(model::ShardId, CheckOutcome, const std::string& line)> on_checked;
    model::NodeId self;
    std::uint64_t seed = 0;  // new for each process start
    ConsistencyOptions options;
  };

  explicit ConsistencyChecks(const Parts& parts);
  void stop();

  // POST /admin/shard/verify, at any node: starts a check or returns its progress.
  void verify(const std::string& body, AdminService::OnReply on_reply);

  [[nodiscard]] ConsistencyFacts facts() const;
  void append_metrics(base::MetricsText& out) const;

 private:
  struct CheckRun {
    [[nodiscard]] bool done() const { return done_at != base::Instant::never(); }

    model::ShardId shard;
    bool requested = false;  // by an operator
    base::Instant done_at = base::Instant::never();
    CheckResult result = {};
  };

  [[nodiscard]] base::Result<std::string> coordinate(const std::string& body);
  [[nodiscard]] base::Result<std::string> answer_coordinator(const std::string& body);
  [[nodiscard]] base::Status take_verdict(model::ShardId shard, const std::string& verdict,
                                          model::LogIndex index, const std::string& text);
  [[nodiscard]] std::string report_of(std::uint64_t check, const CheckRun& run) const;
  std::uint64_t start(model::ShardId shard, bool requested);
  void on_done(CheckRun& run, CheckResult result);
  void tick();
  void find_due_shards();
  void forget_closed_shards();
  [[nodiscard]] std::size_t running(bool requested) const;

  Parts parts_;
  std::map<std::uint64_t, CheckRun> runs_;  // an element stays at least until it is done
  std::uint64_t started_ = 0;
  std::set<model::ShardId> due_;  // waiting for their background check
  model::ShardId last_started_;
  base::Instant next_check_;
  base::WallTime checked_at_;                       // none before the first scheduling pass
  std::map<model::ShardId, std::string> disputed_;  // mismatches without a majority
  std::array<std::uint64_t, 3> outcomes_ = {};      // by CheckOutcome
  bool stopped_ = false;
  std::unique_ptr<port::Timer> timer_;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
