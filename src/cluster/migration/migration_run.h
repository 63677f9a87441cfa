// One run of the online resharding protocol, which copies a database from the meta shard to its own
// shards, or back, while the database serves clients (docs/design/0020).
//
// Invariant: the source and the target never serve at the same time, and the target opens only with
// every acknowledged write. A replicated migration fence in each shard enforces this, whatever a
// gateway believes.
//
// 1. Claim: the run writes a new epoch to the directory. A fence rejects epochs below the highest
//    that it has seen.
// 2. Copy: pass 0 scans all keys, while the source marks every key that clients write.
// 3. Catch up: each later pass copies the marked keys, until a pass is small or stops shrinking.
// 4. Close: the phase changes, gateways hold new commands, and the source fences close. When
//    prepared transactions have drained, a last pass copies the rest.
// 5. Switch: the target fences open, and the source data is dropped.
//
// A run ends at its first failure and never retries a call whose outcome is unknown. The next run,
// possibly on a new leader, resumes from the directory and the fences, and its higher epoch shuts
// out the calls still in flight. If a target shard is already open, the copy is complete and the
// run only finishes the switch. FLUSHDB, SWAPDB or unsafe recovery of a shard invalidates the copy,
// which then restarts. An operator can cancel the migration until step 4.
//
// Threads: one reactor. Destruction ends the run at any step.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "cluster/router_calls.h"
#include "codec/cluster/migration_fence.h"
#include "model/directory.h"
#include "port/executor.h"
#include "routing/router/cluster_router.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace ostraka::cluster {

[[nodiscard]] inline bool targets_meta_shard(model::MigrationPhase phase) {
  return phase == model::MigrationPhase::emptying || phase == model::MigrationPhase::handing_back;
}
// Gateways hold client commands, and the migration can no longer be cancelled.
[[nodiscard]] inline bool is_switching(model::MigrationPhase phase) {
  return phase == model::MigrationPhase::taking_over ||
         phase == model::MigrationPhase::handing_back;
}

class MigrationRun : public std::enable_shared_from_this<MigrationRun> {
 public:
  struct Parts {
    port::Executor& executor;
    router::ClusterRouter& router;
    DirectoryAccess& directory;
    Log& log;
  };

  MigrationRun(const Parts& parts, const model::KeyspaceRecord& keyspace);

  void start();
  [[nodiscard]] bool has_ended() const { return has_ended_; }
  [[nodiscard]] bool has_copied() const { return has_copied_; }

 private:
  using Then = std::function<void()>;
  enum class Writing : std::uint8_t { claim, progress, end, drop };
  // The combined fence state of all shards of a keyspace.
  struct MigrationFences {
    bool is_any_open = false;
    bool is_any_invalidated = false;
    bool are_drained = true;
    std::uint64_t round = 0;       // the highest
    std::int64_t log_time_ms = 0;  // the highest
    std::int64_t timestamp = 0;    // the highest
  };
  struct FenceScan;
  struct Page;

  // The protocol steps (migration_run.cc).
  void proceed();
  void fence();
  void begin_pass();
  void on_page(const std::shared_ptr<Page>& page);
  void end_pass();
  // Continues if the target still has everything that it was sent; otherwise restarts the copy.
  void check_target(Then then);
  void close();
  void open_target();
  void vacate_meta_shard();
  void roll_back();
  void restart_copy();

  // Calls to the directory and the shards (migration_calls.cc).
  void write(Writing what, Then then);
  [[nodiscard]] base::Result<DirectoryChange> change_of(const ReadDirectory& now, Writing what);
  void set_fences(model::KeyspaceId keyspace, codec::FenceState state, std::uint64_t round,
                  std::function<void(const MigrationFences&)> then);
  void scan_fences(const std::shared_ptr<FenceScan>& scan);
  void on_fence(const std::shared_ptr<FenceScan>& scan, const std::string& answer);
  void read_page();
  void put_page(const std::shared_ptr<Page>& page);
  void on_put(const std::shared_ptr<Page>& page, const base::Result<std::string>& answer);
  [[nodiscard]] RouterCalls::OnAnswer on_success(std::function<void(const std::string&)> then);
  void after(base::Duration pause, Then then);
  void log_progress(const std::string& what);
  void fail(const base::Error& error);

  [[nodiscard]] model::KeyspaceId meta_shard() const { return model::KeyspaceId(database_ + 1); }
  [[nodiscard]] model::KeyspaceId source() const {
    return targets_meta_shard(phase_) ? sharded_ : meta_shard();
  }
  [[nodiscard]] model::KeyspaceId target() const {
    return targets_meta_shard(phase_) ? meta_shard() : sharded_;
  }

  Parts parts_;
  const model::KeyspaceId sharded_;
  const std::uint32_t database_;
  const model::Partition partition_;
  model::MigrationPhase phase_ = model::MigrationPhase::serving;
  codec::MigrationProgress progress_;
  base::Instant written_at_;
  base::Instant switching_since_;
  std::int64_t source_time_ms_ = 0;
  std::int64_t source_timestamp_ = 0;
  bool is_anything_overdue_ = false;  // a source transaction was overdue when the pass began
  std::uint64_t pass_bytes_ = 0;
  std::uint64_t earlier_pass_bytes_ = 0;
  unsigned stalled_passes_ = 0;  // passes that were not much smaller than the previous one
  bool is_last_pass_ = false;
  bool has_copied_ = false;
  bool has_ended_ = false;
  Then after_pause_;
  std::unique_ptr<port::Timer> timer_;
  RouterCalls calls_;
};

struct MigrationRun::Page {
  std::string answer;
  codec::MigrationPage content = {};  // decoded from `answer`
  base::Instant requested_at;
  unsigned attempts = 0;
  std::size_t open_calls = 0;
  bool will_retry = false;
};

}  // namespace ostraka::cluster
