// Arithmetic with scores in apply, where every replica must come to the same bits.
//
// IEEE 754 says what the sum and the product of two numbers are, to the last bit, whatever computes
// them; so nothing else is used here: no library function, no text, no excess precision, and no
// product that is joined with a sum and rounded once. Threads: pure functions.
#pragma once

#include <cfloat>
#include <limits>

namespace ostraka::kv {

static_assert(std::numeric_limits<double>::is_iec559 && FLT_EVAL_METHOD == 0,
              "every replica rounds each result to a double");

[[nodiscard]] inline bool is_nan(double score) { return score != score; }

// Through memory, since a compiler may join operations that follow each other.
[[nodiscard]] inline double add_scores(double a, double b) {
  const volatile double sum = a + b;
  return sum;
}
[[nodiscard]] inline double apply_weight(double score, double weight) {
  const volatile double product = score * weight;
  return product;
}

}  // namespace ostraka::kv
