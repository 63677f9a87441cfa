// Unsafe recovery of a cluster that has permanently lost its quorum: builds a new cluster from the
// data directory of one stopped member (`ostraka recover`, docs/design/0029).
//
// Invariant: the old members can never talk to the new cluster. It has a new cluster identity, a
// new incarnation, and this node as its only member. The procedure can be interrupted after any
// durable step, and is then run again from the start:
// 1. IDENTITY.next stores the new identity, and the directory is barred to servers.
// 2. The keyspace logs are applied, and their replicas are marked as salvaged. Entries that need
//    an unreadable table are left to the server.
// 3. The storage engine gets the meta shard's log and then the new membership, in one checkpoint.
// 4. The log is removed, and `origin` lists the new members.
// 5. IDENTITY.next becomes IDENTITY, and the bar is removed.
//
// Another stopped member can contribute its replicas to the new cluster. After steps 1 and 2 it
// marks the directory (recovery/contribution.h) and discards its meta shard, log and identity.
//
// Threads: one reactor. Ownership: executor and files outlive the object. Blocks, except for the
// checkpoint.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/replication.h"
#include "node/environment.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "replication/replica_store/recovery/salvage.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::node {

// What the node stores of one keyspace.
struct KeyspaceSurvey {
  std::string name;
  std::uint32_t database = 0;
  model::Replication replication;
  std::size_t parts = 0;  // shards, or partitions of a leaderless keyspace
  std::size_t local_shards = 0;
  base::WallTime written;           // log time of the newest local write; 0: unknown
  std::vector<std::string> others;  // nodes that held the missing parts
};

struct SurvivorReport {
  std::string name;
  std::string engine;  // the replication engine
  model::ClusterId cluster;
  std::string disabled_reason;  // why a server would reject the directory; empty: it would not
  bool begun = false;           // an earlier recovery was interrupted
  bool applied = false;         // it was interrupted after step 3: `found` is empty
  bool contributes = false;     // an earlier contribution marked the directory: `found` is empty
  store::SalvageReport found;
  std::vector<KeyspaceSurvey> keyspaces;
};

class Survivor final {
 public:
  // Locks and reads the directory without changing it. `engine`: the required replication engine;
  // may be empty. `seed`: new for each run. Errors, with the remedy in the context: not_found (no
  // member's data), busy (a server is using it), invalid_argument (this node needs no recovery),
  // identity_mismatch (a different replication engine), corruption, format_unknown, io_error.
  [[nodiscard]] static base::Result<std::unique_ptr<Survivor>> open(port::Executor& executor,
                                                                    port::FileSystem& files,
                                                                    EngineFactory open_engine,
                                                                    const std::string& engine,
                                                                    std::uint64_t seed);
  ~Survivor();
  Survivor(const Survivor&) = delete;
  Survivor& operator=(const Survivor&) = delete;

  [[nodiscard]] const SurvivorReport& report() const;
  // Lets recover() and contribute() read the tables of keyspaces with shared storage.
  void set_stores(tables::OpenStore open_store);
  // Call once. Calls back on the reactor; the object may then be destroyed and a server started.
  void recover(std::move_only_function<void(base::Status)> on_done);
  // The alternative to recover(). Afterwards a server can use the directory only to join a cluster.
  // Neither method continues the other's unfinished work (invalid_argument).
  void contribute(std::move_only_function<void(base::Status)> on_done);
  // Afterwards: what either of them could not apply.
  [[nodiscard]] store::SalvageGaps gaps() const;

 private:
  class Impl;
  explicit Survivor(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::node
