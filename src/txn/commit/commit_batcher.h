// Small commands over the same shards that begin in one turn are one transaction: they share its
// entries, its record and its release. None was answered before another was asked, so any order of
// them is right. Nothing waits for a bundle to fill.
//
// Threads: one reactor. Destruction calls nobody.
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
  bool checks_passed = true;  // else nothing was done
  std::string results;        // as of one command with these operations
};
using OnCommitted = std::move_only_function<void(base::Result<CommitResult>)>;

class CommitBatcher {
 public:
  explicit CommitBatcher(Coordinator& coordinator) : coordinator_(coordinator) {}

  // As commit_parallel_or_two_phase(). `operations` are those of `command`; `done` keeps both.
  void commit(std::shared_ptr<TxnAttempt> attempt, base::ByteView command,
              const std::vector<codec::Operation>& operations, OnCommitted done);

 private:
  struct Member {
    std::shared_ptr<TxnAttempt> attempt;
    const std::vector<codec::Operation>* operations;
    OnCommitted done;
  };
  struct CommitBatch {
    // The same for all, so that none fails for a shard that it does not need.
    std::vector<model::ShardId> shards;
    bool only_removes = false;  // a full disk takes it
    std::size_t bytes = 0;
    std::vector<Member> members = {};
  };

  void commit_alone(Member member);
  void commit_batch(std::vector<Member> members);
  void distribute_results(std::vector<Member>& members, const base::Result<CommitResult>& outcome);

  Coordinator& coordinator_;
  std::vector<CommitBatch> open_;  // of this turn
};

}  // namespace ostraka::txn
