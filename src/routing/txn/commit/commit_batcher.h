// Commit batching: small commands that need the same shards and start in the same reactor turn form
// one transaction, and share its log entries, record and resolution. The commands are concurrent,
// so any order among them is valid. A batch never waits to fill up.
//
// Threads: one reactor. The destructor runs no callbacks.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"
#include "model/ids.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::txn {

class Coordinator;
struct TxnAttempt;

struct CommitResult {
  bool checks_passed = true;  // false: a condition failed and nothing was written
  std::string results;        // encoded as the results of one command
};
using OnCommitted = std::move_only_function<void(base::Result<CommitResult>)>;

class CommitBatcher {
 public:
  explicit CommitBatcher(Coordinator& coordinator) : coordinator_(coordinator) {}

  // Like commit_parallel_or_two_phase(). `operations` point into `command`; `done` keeps both
  // alive.
  void commit(std::shared_ptr<TxnAttempt> attempt, base::ByteView command,
              const std::vector<codec::Operation>& operations, OnCommitted done);

 private:
  struct Member {
    std::shared_ptr<TxnAttempt> attempt;
    const std::vector<codec::Operation>* operations;
    OnCommitted done;
  };
  struct CommitBatch {
    // The same for all members, so that no member fails because of a shard that it does not need.
    std::vector<model::ShardId> shards;
    bool only_removes = false;  // accepted even if a disk is full
    std::size_t bytes = 0;
    std::vector<Member> members = {};
  };

  void commit_alone(Member member);
  void commit_batch(std::vector<Member> members);
  void distribute_results(std::vector<Member>& members, const base::Result<CommitResult>& outcome);

  Coordinator& coordinator_;
  std::vector<CommitBatch> open_;  // batches of the current turn
};

}  // namespace ostraka::txn
