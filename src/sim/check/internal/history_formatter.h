// Formats the parts of a transaction history for reports. See sim/check/transactions.h.
#pragma once

#include "sim/check/transactions.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>

namespace ostraka::check::internal {

// The history and the spelling must outlive the formatter.
class HistoryFormatter {
 public:
  HistoryFormatter(std::span<const Transaction> history, const Spelling& spelling)
      : history_(history), spelling_(spelling) {}

  [[nodiscard]] std::string name(std::size_t transaction) const;  // T3
  [[nodiscard]] std::string key(std::uint64_t which) const;       // key 7
  [[nodiscard]] std::string value(std::uint64_t which) const;
  // [1 2] for a list; 2 or null for a register.
  [[nodiscard]] std::string state(std::uint64_t of_key, std::span<const std::uint64_t> seen) const;
  // T3 read key 7 as [1 2]
  [[nodiscard]] std::string read(std::size_t transaction, std::uint64_t of_key,
                                 std::span<const std::uint64_t> seen) const;
  // T3 appended 2 to key 7; T3 wrote 2 to key 7
  [[nodiscard]] std::string wrote(std::size_t transaction, std::uint64_t to_key,
                                  std::uint64_t what) const;
  [[nodiscard]] std::string whole(std::size_t transaction) const;

 private:
  [[nodiscard]] bool is_register(std::uint64_t which) const;

  std::span<const Transaction> history_;
  const Spelling& spelling_;
  // Built lazily: a valid history needs no report.
  mutable std::optional<std::set<std::uint64_t>> registers_;
};

}  // namespace ostraka::check::internal
