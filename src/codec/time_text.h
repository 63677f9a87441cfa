// Parses and formats human-readable times and durations.
//
// Threads: pure functions.
#pragma once

#include "base/time.h"

#include <optional>
#include <string>
#include <string_view>

namespace ostraka::codec {

// The forms that parse_time() accepts, for error messages and help.
inline constexpr std::string_view kTimeForms =
    "milliseconds since 1970, milliseconds before now as -5000, or a time with its zone as "
    "2026-03-01T14:30:00Z or 2026-03-01T15:30:00.250+01:00";

// nullopt for other text, and outside the years 1970 to 9999. Fractions of a millisecond are
// ignored.
[[nodiscard]] std::optional<base::WallTime> parse_time(std::string_view text, base::WallTime now);
// Formats as "2026-03-01T14:30:00.250Z". Times outside those years are clamped.
[[nodiscard]] std::string time_text(base::WallTime time);

// An integer followed by ms, s, m, h or d. nullopt for other text, and above a hundred years.
[[nodiscard]] std::optional<base::Duration> parse_span(std::string_view text);
// Uses the largest of these units that divides the duration.
[[nodiscard]] std::string span_text(base::Duration span);

}  // namespace ostraka::codec
