// `ostraka check` for transaction isolation levels: reads the history and prints the verdict.
#pragma once

#include "cli/lab/check_command.h"
#include "sim/check/transactions.h"

#include <optional>
#include <string_view>

namespace ostraka::cli {

[[nodiscard]] std::optional<check::Isolation> isolation_named(std::string_view level);

// The exit codes of run_check().
[[nodiscard]] int check_transactions(check::Isolation level, const CheckArguments& arguments);

}  // namespace ostraka::cli
