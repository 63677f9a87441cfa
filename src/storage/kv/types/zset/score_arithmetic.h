// Deterministic score arithmetic for apply: every replica must compute the same bits.
//
// IEEE 754 defines the sum and the product of two doubles exactly, so only those are used: no
// library functions, text conversion, excess precision or fused multiply-add. Threads: pure
// functions.
#pragma once

#include <cfloat>
#include <limits>

namespace ostraka::kv {

static_assert(std::numeric_limits<double>::is_iec559 && FLT_EVAL_METHOD == 0,
              "every replica rounds each result to a double");

[[nodiscard]] inline bool is_nan(double score) { return score != score; }

// `volatile` keeps the compiler from fusing consecutive operations.
[[nodiscard]] inline double add_scores(double a, double b) {
  const volatile double sum = a + b;
  return sum;
}
[[nodiscard]] inline double apply_weight(double score, double weight) {
  const volatile double product = score * weight;
  return product;
}

}  // namespace ostraka::kv
