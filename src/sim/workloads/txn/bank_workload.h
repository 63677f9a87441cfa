// Workload `bank`: transfers move money across shards and databases, and every audit must find the
// same total.
//
// A transfer is DECRBY and INCRBY in MULTI, or a read-modify-write under WATCH. With `snapshots`,
// half of the read-modify-write transfers and all audits but the last run at SNAPSHOT. Threads:
// one.
#pragma once

#include "sim/workloads/txn/cross_shard_workload.h"

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {

class BankWorkload : public CrossShardWorkload {
 public:
  BankWorkload(World& world, CrossShardOptions options)
      : BankWorkload(world, "account", std::move(options)) {}

 protected:
  BankWorkload(World& world, std::string kind, CrossShardOptions options)
      : CrossShardWorkload(world, std::move(kind), std::move(options)) {}

  [[nodiscard]] bool is_open() const { return is_open_; }
  // Opens the accounts, or transfers between two of them.
  void move_money(std::size_t at);
  // `was_open`: whether the accounts existed when the audit began.
  void check_total(const std::vector<Reply>& accounts, bool was_open);

 private:
  void act(std::size_t at) override;
  void read_all(std::size_t at) override;
  void open_accounts(std::size_t at);
  void transfer(std::size_t at);
  void audit_snapshot(std::size_t at);

  bool is_open_ = false;
};

}  // namespace ostraka::sim::internal
