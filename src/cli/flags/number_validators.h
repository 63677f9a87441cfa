// Validators for numeric flags, with short error messages.
#pragma once

#include <CLI/CLI.hpp>

namespace ostraka::cli {

// A finite number above zero.
[[nodiscard]] CLI::Validator positive_number();
// A finite number, zero or more.
[[nodiscard]] CLI::Validator non_negative_number();

}  // namespace ostraka::cli
