// Ends what transactions over shards have left in the shards that this node leads, when their own
// nodes have not within the lease: each as its record or its witnesses say; else it is aborted.
//
// It looks only at shards that have something. Threads: one reactor.
#pragma once

#include "codec/transaction.h"
#include "kv/unfinished.h"
#include "model/ids.h"
#include "txn/coordinator.h"

#include <compare>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace ostraka::txn {

class Janitor {
 public:
  explicit Janitor(Coordinator& coordinator) : coordinator_(coordinator) {}

  // The shard is led here, and a transaction has left something in it.
  void watch(model::ShardId shard);
  // It may have been left before.
  void on_leading(model::ShardId shard);

 private:
  enum class TaskKind : std::uint8_t { expire_locks, check_status, finish_commit };
  // One transaction can need two tasks at once: this node may lead both the shard with its record
  // and a shard with its write intents.
  struct Task {
    std::string transaction;  // the identifier for expire_locks, otherwise the encoded name
    TaskKind kind = TaskKind::expire_locks;
    friend auto operator<=>(const Task&, const Task&) = default;
  };

  void look();
  void clear_up(kv::Unfinished unfinished);
  void settle(const std::string& encoded_name, std::vector<codec::KeyName> keys);

  Coordinator& coordinator_;
  std::set<model::ShardId> watched_;
  std::set<Task> under_way_;
  bool is_looking_ = false;
};

}  // namespace ostraka::txn
