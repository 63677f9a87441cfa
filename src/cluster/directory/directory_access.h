// Reads and changes the directory (model/directory.h) as a client of the meta shard.
//
// read() is linearizable, as creating or deleting a replica requires. It fetches only the version
// from the leader, provided that the local replica has that version. change() is an atomic
// compare-and-set: it writes all its records, and only if the directory has not changed since it
// was read, so a paused controller does no harm when it resumes. Calls keep their order, so a
// read sees an earlier change that is still in flight. Every call ends within the deadline for
// client commands.
// Threads: one reactor. The object must outlive the tasks that it returns.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/cluster/directory.h"
#include "codec/cluster/directory_changes.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "replication/replica/replica.h"
#include "replication/replica_store/store.h"
#include "routing/router/router.h"

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {

struct ReadDirectory {
  model::Directory directory;
  std::uint64_t version = 0;                     // 0: nothing was ever written
  std::vector<codec::DirectoryStep> steps = {};  // the most recent changes
};

// Records to write or, without a value, to remove.
class DirectoryChange {
 public:
  template <typename Record>
  void put(const Record& record) {
    records_.emplace_back(codec::directory_key(record.id), codec::encode(record));
  }
  template <typename Id>
  void remove(Id id) {
    records_.emplace_back(codec::directory_key(id), std::nullopt);
  }
  // The change lets shards delete data, and may therefore use the disk reserve.
  void set_frees_space() { frees_space_ = true; }
  [[nodiscard]] bool frees_space() const { return frees_space_; }
  [[nodiscard]] bool empty() const { return records_.empty(); }
  using Records = std::vector<std::pair<std::string, std::optional<std::string>>>;
  [[nodiscard]] const Records& records() const { return records_; }

 private:
  Records records_;
  bool frees_space_ = false;
};

// The latest record of each changed shard; none if the record was removed.
using ShardChanges = std::map<model::ShardId, std::optional<model::ShardRecord>>;

// The directory in this node's replica of the meta shard. After the first read only changed records
// are reread, because every node sees every change and there may be 100,000 shards.
class LocalDirectory {
 public:
  explicit LocalDirectory(store::Store& store) : store_(store) {}

  // The directory as applied locally; null if it cannot be read now.
  [[nodiscard]] std::shared_ptr<const ReadDirectory> read();
  // What read() has found since the last call. None if more than shards and orders may have
  // changed.
  [[nodiscard]] std::optional<ShardChanges> take_changes() {
    return std::exchange(changes_, ShardChanges());
  }
  // How many times the entire directory was read.
  [[nodiscard]] std::uint64_t full_reads() const { return full_reads_; }

 private:
  [[nodiscard]] bool catch_up(replica::Replica& meta_shard);
  void note_change(const std::string& key, std::optional<base::ByteView> value);

  store::Store& store_;
  std::optional<ShardChanges> changes_;
  std::shared_ptr<ReadDirectory> known_;
  std::uint64_t full_reads_ = 0;
};

class DirectoryAccess {
 public:
  DirectoryAccess(port::Executor& executor, router::Router& router, store::Store& store,
                  LocalDirectory& local);
  ~DirectoryAccess();
  DirectoryAccess(const DirectoryAccess&) = delete;
  DirectoryAccess& operator=(const DirectoryAccess&) = delete;

  port::Task<base::Result<ReadDirectory>> read();
  // `now`: the directory as read, with its next identifiers advanced as needed. Errors: stale_epoch
  // (the directory has changed: read it again), and the errors of a write.
  port::Task<base::Status> change(ReadDirectory now, DirectoryChange change);

  // Derives a change from the current directory, and may advance its next identifiers.
  using Edit = std::move_only_function<base::Result<DirectoryChange>(ReadDirectory& now)>;
  // Reads, edits and changes the directory, and starts again if another change came first. An empty
  // change writes nothing. Errors: those of `edit`, read() and change(); stale_epoch only after
  // `attempts_max` conflicts. By default it does not give up: each conflict is another's success.
  port::Task<base::Status> update(Edit edit,
                                  unsigned attempts_max = std::numeric_limits<unsigned>::max());

 private:
  class PendingCall;

  // The call stays in the session if the task is cancelled, so that later calls still follow it.
  port::Task<base::Result<std::string>> submit(std::string command, bool read_only,
                                               base::Instant deadline);
  port::Task<base::Result<ReadDirectory>> read_pages();

  port::Executor& executor_;
  store::Store& store_;
  LocalDirectory& local_;
  std::vector<std::unique_ptr<router::Call>> calls_;  // outlive the session
  std::unique_ptr<router::Session> session_;
};

// The command that DirectoryAccess::change() sends to a meta shard at this cluster version.
[[nodiscard]] std::string change_command(const ReadDirectory& now, const DirectoryChange& change,
                                         model::ClusterVersion version);

// Reads the entire local directory, like LocalDirectory; none if it cannot be read now.
[[nodiscard]] std::optional<ReadDirectory> local_directory(replica::Replica& meta_shard);
[[nodiscard]] std::optional<ReadDirectory> local_directory(kv::StateMachine& meta_shard);
// Reads only the version, which is cheap.
[[nodiscard]] std::uint64_t local_directory_version(replica::Replica& meta_shard);

}  // namespace ostraka::cluster
