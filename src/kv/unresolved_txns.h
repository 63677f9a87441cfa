// Transactions over shards that a shard has not heard of for longer than their lease: whoever leads
// it has to see to them. Values.
#pragma once

#include "codec/txn/mvcc.h"
#include "codec/txn/transaction.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::kv {

// Among the numbers of ApplyListener::on_awaited(): a transaction has left something in the shard.
inline constexpr std::uint64_t kAwaitedByTransactions = 0;

struct UnresolvedTxns {
  // By identifier: the keys that it claims without having staged anything.
  std::map<std::string, std::vector<codec::QualifiedKey>> expired_locks;
  // By codec::TxnMeta: the keys that wait for its decision.
  std::map<std::string, std::vector<codec::QualifiedKey>> prepared;
  // By the same: it has committed, and its keys elsewhere may not know.
  struct Commit {
    std::vector<codec::QualifiedKey> keys;
    codec::Timestamp timestamp = 0;
  };
  std::map<std::string, Commit> committed;
  // Names of those that were aborted and could not commit any more anyway.
  std::vector<std::string> aborted;
  // There is something, overdue or not.
  bool has_unresolved = false;
};

}  // namespace ostraka::kv
