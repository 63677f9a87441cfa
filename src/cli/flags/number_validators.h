// Checks of flags that take a number; what is wrong is said in a few words.
#pragma once

#include <CLI/CLI.hpp>

namespace ostraka::cli {

// A finite number above zero.
[[nodiscard]] CLI::Validator positive_number();
// A finite number, zero or more.
[[nodiscard]] CLI::Validator non_negative_number();

}  // namespace ostraka::cli
