// Parsing and printing of sorted set scores: doubles with 17 digits.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <optional>
#include <string>

namespace ostraka::gateway::resp {

// Parses a score as ZADD does; NaN is rejected.
[[nodiscard]] std::optional<double> parse_score(base::ByteView text);

struct ScoreBound {
  double score = 0;
  bool exclusive = false;
};
// Parses a bound as ZRANGEBYSCORE does: "(" makes it exclusive, and leading spaces and an empty
// text are accepted.
[[nodiscard]] std::optional<ScoreBound> parse_score_bound(base::ByteView text);

[[nodiscard]] std::string print_score(double score);

}  // namespace ostraka::gateway::resp
