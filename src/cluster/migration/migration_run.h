// One database on its way, under one epoch: from where the directory and the gates say that it is,
// to the end or to the first failure. Nothing is tried again whose outcome is unknown: the next run
// has a higher epoch, and its gates shut out what this one has left in flight.
//
// docs/design/0020-cutting.md. Threads: one reactor. Destruction ends it at any step.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "cluster/router_calls.h"
#include "codec/cluster/migration_fence.h"
#include "model/directory.h"
#include "port/executor.h"
#include "router/cluster_router.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace ostraka::cluster {

[[nodiscard]] inline bool targets_meta_shard(model::MigrationPhase phase) {
  return phase == model::MigrationPhase::emptying || phase == model::MigrationPhase::handing_back;
}
// Gateways hold their clients' commands, and there is no way back.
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
  // What all shards of a keyspace have answered.
  struct MigrationFences {
    bool is_any_open = false;
    bool is_any_invalidated = false;
    bool are_drained = true;
    std::uint64_t round = 0;       // the highest
    std::int64_t log_time_ms = 0;  // the same
    std::int64_t timestamp = 0;    // the same
  };
  struct FenceScan;
  struct Page;

  // The steps (mover_run.cc).
  void proceed();
  void fence();
  void begin_pass();
  void on_page(const std::shared_ptr<Page>& page);
  void end_pass();
  // Goes on if the target has all that it was sent.
  void check_target(Then then);
  void close();
  void open_target();
  void vacate_meta_shard();
  void roll_back();
  void restart_copy();

  // What they ask of the directory and of shards (mover_calls.cc).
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
  bool is_anything_overdue_ = false;  // in the source, when the pass began
  std::uint64_t pass_bytes_ = 0;
  std::uint64_t earlier_pass_bytes_ = 0;
  unsigned stalled_passes_ = 0;  // that were not much smaller than the one before
  bool is_last_pass_ = false;
  bool has_copied_ = false;
  bool has_ended_ = false;
  Then after_pause_;
  std::unique_ptr<port::Timer> timer_;
  RouterCalls calls_;
};

struct MigrationRun::Page {
  std::string answer;
  codec::MigrationPage content = {};  // of it
  base::Instant requested_at;
  unsigned attempts = 0;
  std::size_t open_calls = 0;
  bool will_retry = false;
};

}  // namespace ostraka::cluster
