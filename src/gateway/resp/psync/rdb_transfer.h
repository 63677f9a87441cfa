// Streams the RDB file with which a Redis replica starts: its databases at one MVCC timestamp.
//
// The length is not known in advance, so the file ends with an EOF mark that is announced first.
// Only a complete file gets the mark. The copy repeats failed reads without a deadline, and renews
// the lease on its timestamp.
//
// Threads: the server's reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "codec/rdb/file.h"
#include "codec/txn/mvcc.h"
#include "gateway/resp/psync/followed_databases.h"
#include "gateway/resp/psync/snapshot_encoder.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "routing/router/shard_client.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {

// How long the old versions outlive a copy whose node has failed.
inline constexpr std::int64_t kReplicaLeaseMs = 60'000;

struct CopySource {
  FollowedDatabases databases;
  std::string lease_owner;
  codec::Timestamp timestamp = 0;  // 0: not chosen yet

  // Chooses the timestamp, or renews its lease. A duration of 0 releases the lease.
  [[nodiscard]] codec::CommandBuilder lease(std::int64_t duration_ms) const;
};

class RdbTransfer {
 public:
  // `out` must outlive this object. `on_progress` is called when step() may get further.
  RdbTransfer(port::Executor& executor, router::Router& router, CopySource source, std::string& out,
              std::function<void()> on_progress);

  [[nodiscard]] base::Status begin(std::string eof_mark, const std::vector<std::string>& libraries,
                                   bool has_field_ttls);
  // Writes the next page. Returns false if it must wait. Errors: those of the encoder, and
  // cursor_too_old (the old versions are gone).
  [[nodiscard]] base::Result<bool> step();
  // Call about once a second. It also keeps the replica from timing out.
  [[nodiscard]] base::Status tick();
  [[nodiscard]] bool is_done() const { return is_done_; }
  // The commands that must follow the complete file.
  [[nodiscard]] std::string take_field_ttls() { return std::exchange(field_ttls_, {}); }
  [[nodiscard]] std::size_t held_bytes() const;

 private:
  void ask_page();
  [[nodiscard]] base::Status add_page(const base::Result<std::string>& results);
  [[nodiscard]] base::Status begin_next_database();

  port::Executor& executor_;
  router::ShardClient shards_;
  const CopySource source_;
  std::string& out_;
  const std::function<void()> on_progress_;
  rdb::FileWriter file_;
  std::string eof_mark_;
  bool has_field_ttls_ = false;  // of the replica
  std::string field_ttls_;
  std::size_t begun_databases_ = 0;
  std::optional<SnapshotEncoder> encoder_;  // from begin() to the end of the last database
  std::optional<base::Result<std::string>> page_;
  bool must_repeat_ = false;
  bool is_done_ = false;
  base::Instant renew_at_;
  port::TaskGroup calls_{executor_};
};

}  // namespace ostraka::gateway::resp
