// Workload `scanned_bank`: a BankWorkload in one database, whose audits are parallel scans. The
// parts must return every account once and with the right total, however slowly and through
// whichever nodes they are read. A part that is read again must return the same accounts.
//
// Threads: one.
#pragma once

#include "sim/workloads/txn/bank_workload.h"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {

class ScannedBankWorkload final : public BankWorkload {
 public:
  ScannedBankWorkload(World& world, CrossShardOptions options)
      : BankWorkload(world, "scanned", std::move(options)) {}

 private:
  using Pairs = std::vector<std::pair<std::string, std::string>>;  // keys and their string values
  struct Audit {
    bool was_open = false;
    std::vector<std::string> tokens = {};  // in reading order; the last repeats the first
    std::vector<Pairs> parts = {{}};       // the last is being read
    std::string cursor = "0";
  };

  void act(std::size_t at) override;
  void read_all(std::size_t at) override;
  void read_page(std::size_t at, const std::shared_ptr<Audit>& audit);
  void on_page(std::size_t at, const std::shared_ptr<Audit>& audit, const Reply& page);
  void check(const Audit& audit);
  [[nodiscard]] bool may_expire() const;
};

}  // namespace ostraka::sim::internal
