// The hash function for checksums and hashing: 64-bit XXH3. It is stable across platforms and
// versions, and is not cryptographic.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <memory>

namespace ostraka::base {

[[nodiscard]] std::uint64_t hash64(ByteView bytes, std::uint64_t seed = 0);

// Computes the same hash incrementally: reset(seed), update() for each piece, then digest(). A
// Hasher is reusable and allocates its state once.
class Hasher {
 public:
  Hasher();
  ~Hasher();
  Hasher(const Hasher&) = delete;
  Hasher& operator=(const Hasher&) = delete;
  void reset(std::uint64_t seed);
  void update(ByteView bytes);
  [[nodiscard]] std::uint64_t digest() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace ostraka::base
