// Reads a recorded history in JSON Lines format, as described by `ostraka check --help`.
#pragma once

#include "base/result.h"
#include "sim/check/history.h"

#include <string>
#include <vector>

namespace ostraka::cli {

struct RecordedHistory {
  std::vector<check::Operation> operations;  // without definite failures
  std::vector<std::string> values;           // by check::ValueId; 0 = null
  std::size_t lines = 0;
  bool has_times = true;  // false: an event has no time, and uses its line number
};

// Errors: invalid_argument with the line number; io_error when the file cannot be read.
[[nodiscard]] base::Result<RecordedHistory> read_history(const std::string& path,
                                                         check::Model model);
// Like read_history(), from a string.
[[nodiscard]] base::Result<RecordedHistory> parse_history(const std::string& text,
                                                          check::Model model);

}  // namespace ostraka::cli
