// Saves what a fenced cluster has and its promoted standby lacks: the changes after the standby's
// timestamp, and the whole content of each keyspace that the standby had not copied.
//
// It requires closed and drained fences, so the data no longer changes. Changes that are no longer
// retained are reported, and all others are saved.
// Threads: one reactor. `done` runs in a later turn. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/standby/lost/lost_file.h"
#include "cluster/standby/operations.h"
#include "cluster/standby/roles/host.h"
#include "cluster/standby/roles/role_state.h"
#include "cluster/standby/shards/shard_round.h"
#include "codec/txn/mvcc.h"
#include "model/directory.h"
#include "port/task/task.h"
#include "routing/changes/merged_reader.h"
#include "routing/changes/routed_shards.h"
#include "routing/router/callback_client.h"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::standby {

// False if the file's node has left the cluster.
[[nodiscard]] inline bool is_available(const LostWrites& lost, const Host& host) {
  return lost.file.empty() || host.is_member(lost.node);
}

// While the task runs, `blocker` says what it is waiting for.
port::Task<base::Result<LostWrites>> save_lost_writes(const Host* host, model::Directory directory,
                                                      RoleRecord record, std::string* blocker);

class LostWritesSaver {
 public:
  LostWritesSaver(const Host& host, const model::Directory& directory, const RoleRecord& record,
                  Callback<LostWrites> done);

  // What the saver is waiting for; may be empty.
  [[nodiscard]] std::string holdup() const { return survey_ == nullptr ? "" : survey_->holdup(); }

 private:
  struct Log {
    codec::Timestamp complete_after = 0;
    codec::Timestamp latest_change = 0;
  };

  void survey(const std::vector<model::KeyspaceId>& keyspaces);
  void begin_reading();
  void read_changes();
  [[nodiscard]] base::Status add_held_row(bool ends_timestamp);
  void export_next_keyspace();
  void export_page(codec::Timestamp timestamp, base::ByteView position, base::ByteView cursor);
  [[nodiscard]] base::Status on_page(codec::Timestamp timestamp, base::ByteView results);
  void ask(const codec::Operation& step,
           std::move_only_function<base::Status(base::ByteView)> then);
  // Continues once the file has room for more.
  void flush_and(port::Closure then);
  // Reports an error. True if there is none.
  bool check(const base::Status& status);

  const Host& host_;
  const codec::Timestamp applied_;
  const std::string file_stem_;
  Callback<LostWrites> done_;
  LostWrites lost_;
  std::map<model::KeyspaceId, std::string> names_;
  std::map<model::KeyspaceId, Log> logs_;
  std::deque<model::KeyspaceId> missing_;  // the first is being exported
  LostFile file_;
  changes::RoutedShards shards_;
  router::CallbackClient client_;
  std::unique_ptr<ShardRound> survey_;
  std::unique_ptr<changes::MergedReader> reader_;
  codec::Timestamp until_ = 0;
  // A row is written once the next row is known, which shows whether it ends its timestamp.
  std::optional<changes::MergedRow> held_;
  std::uint32_t rank_ = 0;
};

}  // namespace ostraka::standby
