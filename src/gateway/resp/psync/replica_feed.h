// Sends one Redis replica its initial copy, and then the changes after that copy as commands.
//
// Invariant: after each timestamp's last EXEC, the replica has the followed databases as of that
// timestamp. The feed produces output only as fast as the replica reads it.
//
// Failures:
// - A shard is unavailable: the feed waits, and keeps sending heartbeats.
// - The connection is lost: the replica continues at its offset if it returns to this node, and
//   otherwise gets a new copy.
// - The changes cannot be continued (an expired cursor), the selection means other
//   databases than before, or the user has lost a permission: the feed disconnects and forgets its
//   offsets. The replica then gets a new copy, or a refusal that says why.
//
// Threads: the server's reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "gateway/resp/psync/followed_databases.h"
#include "gateway/resp/psync/library_watch.h"
#include "gateway/resp/psync/rdb_transfer.h"
#include "gateway/resp/psync/replica_history.h"
#include "gateway/resp/psync/replicas.h"
#include "gateway/resp/psync/stream_merge.h"
#include "gateway/resp/psync/timestamp_writer.h"
#include "port/task/task_group.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {

struct ReplicaStart {
  std::string id;     // the new replication ID
  CopySource source;  // with its timestamp; for a copy, also with a lease
  std::optional<std::uint64_t> continued_offset = {};  // nothing: the replica needs a copy
};

// The error reply if the client's user may not follow these databases; otherwise empty.
[[nodiscard]] std::string replica_permission_error(ServerContext& server, const ClientState& client,
                                                   const FollowedDatabases& databases);

class ReplicaFeed {
 public:
  // `client` and its connection must stay valid until stop().
  ReplicaFeed(ServerContext& server, const ClientState& client, ReplicaStart start);

  void on_request(Arguments args);
  // Afterwards, the feed uses nothing of the server.
  void stop();

  [[nodiscard]] const std::shared_ptr<ReplicaHistory>& history() const { return history_; }
  [[nodiscard]] std::size_t held_bytes() const;
  // The fields of the replica's line in INFO.
  [[nodiscard]] std::string describe() const;

 private:
  enum class Phase : std::uint8_t {
    preparing,  // waits for the function libraries
    copying,
    // Redis detects the EOF mark only at the end of a read, so nothing may follow the mark until
    // the replica acknowledges.
    loading,
    online,
    stopped,
  };

  void wake();
  void run();
  [[nodiscard]] base::Status tick();
  port::Task<> check_databases();
  // Each returns false if it must wait.
  [[nodiscard]] base::Result<bool> produce();
  [[nodiscard]] base::Result<bool> produce_copy();
  [[nodiscard]] base::Result<bool> produce_commands();
  void end_copy();
  void go_online();
  void note_offset();
  [[nodiscard]] std::uint64_t produced_offset() const;
  void send();
  void disconnect(const base::Error& reason);

  ServerContext& server_;
  const ClientState& client_;
  const CopySource source_;
  const std::shared_ptr<ReplicaHistory> history_;
  Phase phase_ = Phase::preparing;
  std::unique_ptr<port::Timer> timer_;
  base::Instant tick_at_;
  base::Instant copied_at_;  // when a part of the copy was last sent
  std::optional<base::Error> error_;

  std::string field_ttls_;  // of the copy, while the replica loads it
  std::string out_;
  std::size_t sent_bytes_ = 0;  // of out_
  std::uint64_t offset_ = 0;    // of the start of out_, once the replica is online
  std::uint64_t acknowledged_ = 0;

  TimestampWriter writer_;
  std::optional<LibraryWatch> libraries_;
  std::optional<RdbTransfer> copy_;
  std::optional<StreamMerge> merge_;
  port::TaskGroup database_check_{server_.executor};
};

}  // namespace ostraka::gateway::resp
