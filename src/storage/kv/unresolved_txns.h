// The input of transaction recovery: cross-shard transactions whose lease has run out in this
// shard, which its leader must finish. Plain values.
#pragma once

#include "codec/txn/mvcc.h"
#include "codec/txn/transaction.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::kv {

// A special identifier in ApplyListener::on_awaited(): a transaction has added state to the shard.
inline constexpr std::uint64_t kAwaitedByTransactions = 0;

struct UnresolvedTxns {
  // By transaction ID: the keys that it has locked but not prepared.
  std::map<std::string, std::vector<codec::QualifiedKey>> expired_locks;
  // By encoded codec::TxnMeta: the keys whose write intents await the outcome.
  std::map<std::string, std::vector<codec::QualifiedKey>> prepared;
  // A committed transaction whose write intents in other shards may be unresolved. The map key is
  // the encoded codec::TxnMeta.
  struct Commit {
    std::vector<codec::QualifiedKey> keys;
    codec::Timestamp timestamp = 0;
  };
  std::map<std::string, Commit> committed;
  // The codec::TxnMeta of aborted transactions that are past their commit deadline.
  std::vector<std::string> aborted;
  // The shard has transaction state, whether overdue or not.
  bool has_unresolved = false;
};

}  // namespace ostraka::kv
