// Deterministic score arithmetic for apply: every replica must compute the same bits.
//
// IEEE 754 defines the sum and the product of two doubles exactly, so only those are used: no
// library functions, text conversion, excess precision or fused multiply-add. Threads: pure
// functions.
#pragma once

#include "codec/types/collection.h"

#include <cfloat>
#include <cstdint>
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

[[nodiscard]] inline double zero_if_nan(double score) { return is_nan(score) ? 0.0 : score; }

// `flags` are those of sorted_combine.
[[nodiscard]] inline double aggregate_scores(std::uint32_t flags, double a, double b) {
  if ((flags & codec::kCombineMin) != 0) {
    return b < a ? b : a;
  }
  if ((flags & codec::kCombineMax) != 0) {
    return b > a ? b : a;
  }
  return zero_if_nan(add_scores(a, b));
}

}  // namespace ostraka::kv
