// The checksums that this node's replicas compute for consistency checks.
//
// A check entry only pins an engine snapshot. The scan starts when the check's coordinator first
// polls, and is dropped when it stops polling, so replaying old entries reads nothing. One scan
// advances at a time, at the configured rate. Threads: one reactor. Destroy it before the engine.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/consistency/check_types.h"
#include "cluster/consistency/check_verdict.h"
#include "model/ids.h"
#include "port/cold_read.h"
#include "port/executor.h"
#include "storage/kv/checksum.h"

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>

namespace ostraka::cluster {

class LocalChecksums final : public kv::ChecksumListener {
 public:
  LocalChecksums(port::Executor& executor, const ConsistencyOptions& options);

  void on_check_entry(model::ShardId shard, model::LogIndex index, std::uint64_t check,
                      base::Result<std::unique_ptr<kv::ChecksumScan>> scan) override;

  // None: still computing. `requested`: an operator waits for it. Errors: not_found (the entry is
  // not applied here yet, or a snapshot skipped it); those of the scan.
  [[nodiscard]] base::Result<std::optional<ReplicaChecksum>> poll(model::ShardId shard,
                                                                  std::uint64_t check,
                                                                  bool requested);
  // The shard's newest check entry applied since this node started; none if there was none.
  [[nodiscard]] model::LogIndex last_check(model::ShardId shard) const;
  void forget_if(const std::function<bool(model::ShardId)>& is_gone);
  // Releases all snapshots.
  void drop_all();
  [[nodiscard]] std::uint64_t bytes_read() const { return bytes_read_; }

 private:
  enum class Demand : std::uint8_t { none, background, requested };
  struct Job {
    model::ShardId shard;
    std::uint64_t check = 0;
    model::LogIndex index;
    base::Instant touched;  // created or last polled
    Demand demand = Demand::none;
    std::unique_ptr<kv::ChecksumScan> scan = {};  // null once `outcome` is final
    base::Result<std::optional<ReplicaChecksum>> outcome = {};
    port::ColdRead cold = {};
  };

  void tick();
  void step(Job& job);
  [[nodiscard]] Job* next_job();
  void arm();

  port::Executor& executor_;
  const ConsistencyOptions options_;
  std::list<Job> jobs_;  // oldest first
  std::map<model::ShardId, model::LogIndex> last_checks_;
  base::Instant next_step_;
  std::uint64_t bytes_read_ = 0;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::cluster
