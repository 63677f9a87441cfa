// Decides when a transaction may evaluate an operation on this node's replica of a shard, which
// saves the round trip to the leader.
//
// Invariant: the result is the one that the leader would have given when it reported the key's
// version and its log time to this transaction. A version identifies a key's value on all replicas
// of a consensus shard, so the replica's result counts only if it has that version. An absent key
// needs no value. The operation runs at the leader's log time, because a follower's may be old.
//
// Threads: one reactor. Owned by a shared_ptr.
#pragma once

#include "base/time.h"
#include "codec/txn/transaction.h"
#include "port/executor.h"
#include "routing/txn/coordinator.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>

namespace ostraka::txn {

// What a shard's leader has reported about a key.
struct LeaderVersion {
  std::int64_t version = 0;  // as from key_read_version
  std::int64_t time_ms = 0;  // the leader's log time
};

class LocalReads : public std::enable_shared_from_this<LocalReads> {
 public:
  explicit LocalReads(Coordinator& coordinator) : coordinator_(coordinator) {}

  // Asks the leaders for the versions of the keys, in one round. Failures are ignored, because the
  // transaction may never use these keys.
  void fetch_versions(const std::set<codec::QualifiedKey>& keys, base::Instant deadline,
                      port::Closure done);
  void note(const codec::QualifiedKey& key, LeaderVersion reported);
  // Nothing if the leader must evaluate the next operation on this key. `needs_value` is false if
  // the transaction has replaced the key.
  [[nodiscard]] std::optional<LeaderVersion> find(const codec::QualifiedKey& key,
                                                  bool needs_value) const;

 private:
  struct Report {
    LeaderVersion reported;
    base::Instant received;
  };

  // The newest version in this node's replica of the key's shard; nothing without a usable replica.
  [[nodiscard]] std::optional<std::uint64_t> newest_local_version(
      const codec::QualifiedKey& key) const;

  Coordinator& coordinator_;
  std::map<codec::QualifiedKey, Report> reports_;
};

}  // namespace ostraka::txn
