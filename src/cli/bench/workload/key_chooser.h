// Key distributions (uniform, sequential and Zipfian), and the bytes of keys and values.
#pragma once

#include "base/prng.h"
#include "cli/bench/load.h"

#include <cstdint>
#include <string>

namespace ostraka::bench::internal {

class KeyChooser {
 public:
  KeyChooser(Distribution distribution, std::uint64_t keys, std::uint64_t seed);
  [[nodiscard]] std::uint64_t next();
  // The popularity rank of a key, from 0 for the most popular. Requires the Zipfian distribution.
  [[nodiscard]] std::uint64_t zipfian_rank();

 private:
  Distribution distribution_;
  std::uint64_t keys_;
  base::Prng prng_;
  std::uint64_t sequence_ = 0;
  // Gray et al., "Quickly generating billion-record synthetic databases" (1994), theta 0.99 as YCSB
  // uses it.
  double zeta_ = 0;
  double alpha_ = 0;
  double eta_ = 0;
};

// 16 bytes: "k" and fifteen digits.
void format_key(std::uint64_t number, char (&out)[16]);
// Replaces every byte of the value.
void fill_randomly(std::string& value, base::Prng& prng);

}  // namespace ostraka::bench::internal
