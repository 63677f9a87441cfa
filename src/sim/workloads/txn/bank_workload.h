// Workload `bank`: transfers move money across shards and databases, and every audit must find the
// same total.
//
// A transfer is DECRBY and INCRBY in MULTI, or a read-modify-write under WATCH. With `snapshots`,
// half of the read-modify-write transfers and all audits but the last run at SNAPSHOT. Threads:
// one.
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
  // `was_open`: whether the accounts existed when the audit began.
  void check_total(const std::vector<Reply>& accounts, bool was_open);

  bool is_open_ = false;
};

}  // namespace ostraka::sim::internal
