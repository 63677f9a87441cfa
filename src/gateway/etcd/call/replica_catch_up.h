// Keeps serializable reads away from the local replica until it has caught up once.
//
// A restarted replica resumes from its last checkpoint, and applies the rest of its log only when a
// leader confirms it. A read in between would show an older revision than this node has already
// shown, or data from before a compaction. Threads: one reactor. The executor and the client
// outlive this object.
#pragma once

#include "codec/etcd/internal_messages.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/etcd/call/pending.h"
#include "port/executor.h"

#include <memory>
#include <optional>

namespace ostraka::gateway::etcd_api {

class ReplicaCatchUp {
 public:
  ReplicaCatchUp(port::Executor& executor, KeyspaceClient& client);
  ReplicaCatchUp(const ReplicaCatchUp&) = delete;
  ReplicaCatchUp& operator=(const ReplicaCatchUp&) = delete;
  ~ReplicaCatchUp() = default;

 private:
  void read_status();
  void on_status(const Outcome& outcome);

  port::Executor& executor_;
  KeyspaceClient& client_;
  std::optional<etcd::StoreStatus> target_;  // from the first linearizable read
  std::unique_ptr<port::Timer> retry_;
  Pending read_;
};

}  // namespace ostraka::gateway::etcd_api
