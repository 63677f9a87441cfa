// Reads a recorded transaction history in JSON Lines format (docs/formats/history.md).
#pragma once

#include "base/result.h"
#include "sim/check/transactions.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cli {

inline constexpr std::size_t kTransactionsFileBytesMax = std::size_t{512} << 20;
// A parsed line needs many times its size in memory.
inline constexpr std::size_t kTransactionsLineBytesMax = std::size_t{16} << 20;

struct RecordedTransactions {
  std::vector<check::Transaction> transactions;  // in the order of their invocations
  check::Spelling spelling;                      // the JSON text of keys and values
};

// Errors: invalid_argument with the line number; io_error if the file is unreadable or too large.
// An accepted history satisfies the preconditions of sim/check/transactions.h.
[[nodiscard]] base::Result<RecordedTransactions> read_transactions(const std::string& path);
// Like read_transactions(), from a string.
[[nodiscard]] base::Result<RecordedTransactions> parse_transactions(std::string_view text);

}  // namespace ostraka::cli
