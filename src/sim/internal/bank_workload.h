// Money goes from account to account, over shards and databases; every audit finds all of it.
//
// Transfers are DECRBY and INCRBY in MULTI, or look at watched accounts and set them. Threads: one.
#pragma once

#include "sim/internal/spread_workload.h"

#include <cstddef>
#include <utility>

namespace ostraka::sim::internal {

class BankWorkload final : public SpreadWorkload {
 public:
  BankWorkload(World& world, SpreadOptions options)
      : SpreadWorkload(world, "account", std::move(options)) {}

 private:
  void act(std::size_t at) override;
  void read_all(std::size_t at) override;
  void open_accounts(std::size_t at);
  void transfer(std::size_t at);

  bool is_open_ = false;
};

}  // namespace ostraka::sim::internal
