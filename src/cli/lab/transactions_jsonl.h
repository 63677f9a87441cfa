// Reads a recorded history of transactions: one JSON object a line (docs/formats/history.md).
#pragma once

#include "base/result.h"
#include "check/transactions.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cli {

inline constexpr std::size_t kTransactionsFileBytesMax = std::size_t{512} << 20;
// A parsed line takes many times its bytes.
inline constexpr std::size_t kTransactionsLineBytesMax = std::size_t{16} << 20;

struct RecordedTransactions {
  std::vector<check::Transaction> transactions;  // in the order of their invocations
  check::Spelling spelling;                      // as JSON
};

// Errors: invalid_argument with the line number; io_error when the file cannot be read or is too
// large. What is accepted keeps the rules of check/transactions.h.
[[nodiscard]] base::Result<RecordedTransactions> read_transactions(const std::string& path);
// The same from text.
[[nodiscard]] base::Result<RecordedTransactions> parse_transactions(std::string_view text);

}  // namespace ostraka::cli
