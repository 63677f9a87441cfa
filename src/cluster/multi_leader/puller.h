// Pulls the cells of one neighbour, and merges them into the local keyspace.
//
// A batch of replies is one transaction, which also advances the link's progress record. Readers
// therefore see the neighbour's writes in its order and its transactions whole, and a deposed
// leader of the meta shard merges nothing. After any error the puller starts again from the record.
//
// Threads: one reactor. The host outlives it. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/multi_leader/host.h"
#include "cluster/multi_leader/local_keyspace.h"
#include "cluster/multi_leader/messages.h"
#include "cluster/multi_leader/status.h"
#include "model/directory.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::multi_leader {

// One merge operation per key, as codec::MergeCellsStep describes. The cells must be well formed.
void add_merges(const std::vector<PullReply>& replies, model::KeyspaceId keyspace,
                const std::string& source, model::ClusterVersion version,
                codec::CommandBuilder& command);

class Puller {
 public:
  Puller(const Host& host, const model::KeyspaceRecord& keyspace, std::string neighbour,
         std::vector<std::string> addresses);

  // As stored in the meta shard.
  [[nodiscard]] const LinkProgress& progress() const { return saved_; }
  [[nodiscard]] LinkStatus status() const;
  // Starts a new copy if the local keyspace has gone through an unsafe recovery.
  void check_intact(Timestamp intact_since);

 private:
  struct Session;

  // Cancels the current session. Its commit may still take effect, and then the next session reads
  // that record or fails its own compare-and-set.
  void restart(base::Duration pause);
  void restart_after(const base::Error& error);
  // Ends only with an error.
  port::Task<base::Status> run_session(base::Duration pause);
  // Returns the version of the record.
  port::Task<base::Result<std::int64_t>> load_progress();
  void pull(Session& session);
  port::Task<base::Status> merge_batch(Session* session);
  [[nodiscard]] base::Status note_commit(Session& session, const LinkProgress& record,
                                         base::ByteView results);
  void note_merged(Session& session, std::optional<base::Instant> complete_as_of);

  const Host& host_;
  const std::string neighbour_;
  std::vector<std::string> addresses_;  // the first is in use
  LocalKeyspace local_;
  PullRequest request_;
  base::Duration retry_after_;
  bool is_in_session_ = false;

  LinkProgress saved_;
  LinkProgress progress_;  // the next commit stores it

  LinkStatus::State state_ = LinkStatus::State::connecting;
  std::string error_;
  std::optional<base::Instant> complete_as_of_;
  // A commit outlives its session, so that a link that keeps failing still makes progress.
  port::TaskGroup commits_{host_.executor};
  port::TaskGroup tasks_{host_.executor};
};

}  // namespace ostraka::multi_leader
