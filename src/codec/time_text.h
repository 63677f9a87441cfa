// Times and spans of time as people write them.
//
// Threads: pure functions.
#pragma once

#include "base/time.h"

#include <optional>
#include <string>
#include <string_view>

namespace ostraka::codec {

// What parse_time() takes, for errors and help.
inline constexpr std::string_view kTimeForms =
    "milliseconds since 1970, milliseconds before now as -5000, or a time with its zone as "
    "2026-03-01T14:30:00Z or 2026-03-01T15:30:00.250+01:00";

// None when it is something else, or not of the years 1970 to 9999. Digits of a second behind the
// third do not count.
[[nodiscard]] std::optional<base::WallTime> parse_time(std::string_view text, base::WallTime now);
// "2026-03-01T14:30:00.250Z"; of what is outside those years, their first or last millisecond.
[[nodiscard]] std::string time_text(base::WallTime time);

// A whole number and one of ms, s, m, h, d. None also beyond a hundred years.
[[nodiscard]] std::optional<base::Duration> parse_span(std::string_view text);
// In the largest of these units that it is a multiple of.
[[nodiscard]] std::string span_text(base::Duration span);

}  // namespace ostraka::codec
