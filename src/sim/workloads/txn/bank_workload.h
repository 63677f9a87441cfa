// Money goes from account to account, over shards and databases; every audit finds all of it.
//
// Transfers are DECRBY and INCRBY in MULTI, or look at watched accounts and set them; with
// snapshots, half of the latter and all audits but the last are transactions at SNAPSHOT.
// Threads: one.
#pragma once

#include "sim/workloads/txn/cross_shard_workload.h"

#include <cstddef>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {

class BankWorkload final : public CrossShardWorkload {
 public:
  BankWorkload(World& world, CrossShardOptions options)
      : CrossShardWorkload(world, "account", std::move(options)) {}

 private:
  void act(std::size_t at) override;
  void read_all(std::size_t at) override;
  void open_accounts(std::size_t at);
  void transfer(std::size_t at);
  void audit_snapshot(std::size_t at);
  // `was_open`: when the audit began.
  void check_total(const std::vector<Reply>& accounts, bool was_open);

  bool is_open_ = false;
};

}  // namespace ostraka::sim::internal
