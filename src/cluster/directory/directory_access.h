// Reading and changing the directory (model/directory.h), as a client of the home shard.
//
// read() is linearizable: nobody begins or deletes a copy of a shard by less. It asks the leader of
// the home shard for the version only, as long as the replica here has it. change() writes all
// of its records or none, and only if nothing of the directory has changed since it was read: a
// controller that was paused goes on without doing harm. Every call ends within the deadline of
// clients' commands. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/cluster/directory.h"
#include "codec/cluster/directory_changes.h"
#include "model/directory.h"
#include "port/executor.h"
#include "replica/replica.h"
#include "router/router.h"
#include "store/store.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cluster {

struct ReadDirectory {
  model::Directory directory;
  std::uint64_t version = 0;                     // 0: nothing was ever written
  std::vector<codec::DirectoryStep> steps = {};  // the last changes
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
  [[nodiscard]] bool empty() const { return records_.empty(); }
  using Records = std::vector<std::pair<std::string, std::optional<std::string>>>;
  [[nodiscard]] const Records& records() const { return records_; }

 private:
  Records records_;
};

// The copy that this node's replica of the home shard has. Once read, only what has changed is read
// again: every node looks at every change, and there may be a hundred thousand shards.
class LocalDirectory {
 public:
  explicit LocalDirectory(store::Store& store) : store_(store) {}

  // As far as the replica has applied; null when it cannot be read now.
  [[nodiscard]] std::shared_ptr<const ReadDirectory> read();
  // How often all of it was read.
  [[nodiscard]] std::uint64_t full_reads() const { return full_reads_; }

 private:
  [[nodiscard]] bool catch_up(replica::Replica& meta_shard);

  store::Store& store_;
  std::shared_ptr<ReadDirectory> known_;
  std::uint64_t full_reads_ = 0;
};

class DirectoryAccess {
 public:
  using OnRead = std::move_only_function<void(base::Result<ReadDirectory>)>;
  using OnDone = std::move_only_function<void(base::Status)>;

  DirectoryAccess(port::Executor& executor, router::Router& router, store::Store& store,
                  LocalDirectory& local);
  ~DirectoryAccess();
  DirectoryAccess(const DirectoryAccess&) = delete;
  DirectoryAccess& operator=(const DirectoryAccess&) = delete;

  void read(OnRead on_read);
  // `now`: as read, with its next identifiers as they are to be. Errors: stale_epoch (it has
  // changed: read again), and those of a write.
  void change(const ReadDirectory& now, const DirectoryChange& change, OnDone on_done);

 private:
  class Asking;
  class Reading;
  class Writing;

  // Out of calls_: whoever has ended goes at the end of its own last call.
  [[nodiscard]] std::unique_ptr<router::Call> release(const router::Call& call);

  // As it is at `version` or later.
  void read_from(std::uint64_t version, OnRead on_read);
  void read_pages(OnRead on_read);

  port::Executor& executor_;
  store::Store& store_;
  LocalDirectory& local_;
  std::vector<std::unique_ptr<router::Call>> calls_;  // outlive the session
  std::unique_ptr<router::Session> session_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

// The command that DirectoryAccess::change() sends to a home shard of this cluster version.
[[nodiscard]] std::string change_command(const ReadDirectory& now, const DirectoryChange& change,
                                         model::ClusterVersion version);

// All of it, as LocalDirectory; none when it cannot be read now.
[[nodiscard]] std::optional<ReadDirectory> local_directory(replica::Replica& meta_shard);
[[nodiscard]] std::optional<ReadDirectory> local_directory(kv::StateMachine& meta_shard);
// Its version alone: a look that costs next to nothing.
[[nodiscard]] std::uint64_t local_directory_version(replica::Replica& meta_shard);

}  // namespace ostraka::cluster
