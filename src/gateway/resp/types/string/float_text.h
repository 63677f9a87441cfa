// Floating-point text as INCRBYFLOAT parses and prints it: extended precision, 17 decimal places,
// no trailing zeros.
//
// Only the gateway does this arithmetic; the log carries the resulting text.
#pragma once

#include "base/bytes.h"

#include <optional>
#include <string>

namespace ostraka::gateway::resp {

[[nodiscard]] std::optional<long double> parse_float(base::ByteView text);
[[nodiscard]] std::string print_float(long double value);

// The text of base + increment, or nullopt if the sum is not finite.
[[nodiscard]] std::optional<std::string> add_floats(long double base, long double increment);

}  // namespace ostraka::gateway::resp
