// Scores of sorted sets as clients write and read them: doubles, with 17 digits.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <optional>
#include <string>

namespace ostraka::gateway::resp {

// What ZADD takes; never a NaN.
[[nodiscard]] std::optional<double> parse_score(base::ByteView text);

struct ScoreBound {
  double score = 0;
  bool exclusive = false;
};
// What ZRANGEBYSCORE takes as a bound: "(" excludes it; blanks in front and nothing at all are
// taken, too.
[[nodiscard]] std::optional<ScoreBound> parse_score_bound(base::ByteView text);

[[nodiscard]] std::string print_score(double score);

}  // namespace ostraka::gateway::resp
