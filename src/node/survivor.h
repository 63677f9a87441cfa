// A new cluster out of what one stopped member has, for when the majority of its cluster is gone
// for good (`ostraka recover`).
//
// The members that are left behind are strangers to it: another cluster identity, another
// incarnation, and a membership with this node alone. Each durable step may be interrupted, and the
// whole is begun again then:
//   1. IDENTITY.next holds the new identity, and the directory is barred for every server
//   2. the logs of the keyspaces are applied, and their replicas are marked as salvaged
//   3. the engine gets the home shard's log, then the new membership, in one checkpoint
//   4. the log is removed, and `origin` names the new members
//   5. IDENTITY.next becomes IDENTITY, and the bar is removed
// Another stopped member can contribute its replicas to that cluster. After steps 1 and 2 it marks
// the directory (internal/contribution.h) and gives up its home shard, its log and its identity.
//
// Threads: one reactor. Ownership: executor and files outlive the object. Blocking, but for the
// checkpoint.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/replication.h"
#include "node/environment.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "store/recovery/salvage.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::node {

// What the node has of one keyspace.
struct KeyspaceSurvey {
  std::string name;
  std::uint32_t database = 0;
  model::Replication replication;
  std::size_t parts = 0;  // shards, or partitions of a leaderless keyspace
  std::size_t local_shards = 0;
  base::WallTime written;           // log time of the newest write here; 0 = unknown
  std::vector<std::string> others;  // nodes that held the parts which are not here
};

struct SurvivorReport {
  std::string name;
  std::string engine;  // of replication
  model::ClusterId cluster;
  std::string barred;        // why no server opens the directory; empty when one would
  bool begun = false;        // an earlier recovery was interrupted
  bool applied = false;      // … behind step 3: `found` is empty
  bool contributes = false;  // an earlier contribution has marked the directory: `found` is empty
  store::SalvageReport found;
  std::vector<KeyspaceSurvey> keyspaces;
};

class Survivor final {
 public:
  // Takes the directory and reads it; nothing in it changes. `engine`: demanded, may be empty.
  // `seed`: drawn for each run. Errors, with what to do in the context: not_found (no member's
  // data), busy (a server uses it), invalid_argument (this node needs no recovery),
  // identity_mismatch (another replication engine), corruption, format_unknown, io_error.
  [[nodiscard]] static base::Result<std::unique_ptr<Survivor>> open(port::Executor& executor,
                                                                    port::FileSystem& files,
                                                                    EngineFactory open_engine,
                                                                    const std::string& engine,
                                                                    std::uint64_t seed);
  ~Survivor();
  Survivor(const Survivor&) = delete;
  Survivor& operator=(const Survivor&) = delete;

  [[nodiscard]] const SurvivorReport& report() const;
  // Once. Calls back on the reactor; the object may be destroyed then, and a server started.
  void recover(std::move_only_function<void(base::Status)> on_done);
  // Instead of recover(). Afterwards a server can only join a cluster with the directory.
  // Both refuse (invalid_argument) to continue what the other one has left half done.
  void contribute(std::move_only_function<void(base::Status)> on_done);

 private:
  class Impl;
  explicit Survivor(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::node
