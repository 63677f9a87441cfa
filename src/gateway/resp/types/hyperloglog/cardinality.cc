#include "gateway/resp/types/hyperloglog/cardinality.h"

#include <bit>
#include <cmath>
#include <cstring>
#include <limits>

namespace ostraka::gateway::resp {
namespace {

constexpr unsigned kIndexBits = 14;
static_assert(codec::kHllRegisters == std::size_t{1} << kIndexBits);
constexpr std::size_t kRankMax = 64 - kIndexBits + 1;
constexpr std::uint64_t kSeed = 0xadc83b19;

// MurmurHash64A.
std::uint64_t hash_of(base::ByteView bytes) {
  constexpr std::uint64_t kMultiplier = 0xc6a4a7935bd1e995;
  constexpr unsigned kShift = 47;
  std::uint64_t hash = kSeed ^ (bytes.size() * kMultiplier);
  while (bytes.size() >= sizeof(std::uint64_t)) {
    std::uint64_t word = 0;
    std::memcpy(&word, bytes.data(), sizeof word);
    bytes.remove_prefix(sizeof word);
    word *= kMultiplier;
    word ^= word >> kShift;
    hash = (hash ^ word * kMultiplier) * kMultiplier;
  }
  if (!bytes.empty()) {
    std::uint64_t rest = 0;
    std::memcpy(&rest, bytes.data(), bytes.size());
    hash = (hash ^ rest) * kMultiplier;
  }
  hash = (hash ^ hash >> kShift) * kMultiplier;
  return hash ^ hash >> kShift;
}

// Sigma and tau from Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches",
// arXiv:1702.01284. The series are summed to the precision of a double.
double sigma(double x) {
  if (x == 1) {
    return std::numeric_limits<double>::infinity();
  }
  double factor = 1;
  double sum = x;
  for (double before = -1; before != sum;) {
    before = sum;
    x *= x;
    sum += x * factor;
    factor += factor;
  }
  return sum;
}

double tau(double x) {
  if (x == 0 || x == 1) {
    return 0;
  }
  double factor = 1;
  double sum = 1 - x;
  for (double before = -1; before != sum;) {
    before = sum;
    x = std::sqrt(x);
    factor *= 0.5;
    sum -= (1 - x) * (1 - x) * factor;
  }
  return sum / 3;
}

}  // namespace

codec::HllUpdate hll_update_of(base::ByteView element) {
  const std::uint64_t hash = hash_of(element);
  // A sentinel bit caps the rank if the remaining bits of the hash are all zero.
  const std::uint64_t rest = hash >> kIndexBits | std::uint64_t{1} << (kRankMax - 1);
  return {.index = static_cast<std::uint16_t>(hash % codec::kHllRegisters),
          .rank = static_cast<std::uint8_t>(std::countr_zero(rest) + 1)};
}

std::int64_t estimate_cardinality(const RegisterHistogram& counts) {
  constexpr double kAlpha = 0.721347520444481703680;  // 1 / (2 ln 2)
  constexpr auto kCount = static_cast<double>(codec::kHllRegisters);
  double sum = kCount * tau((kCount - static_cast<double>(counts[kRankMax])) / kCount);
  for (std::size_t rank = kRankMax - 1; rank > 0; --rank) {
    sum += static_cast<double>(counts[rank]);
    sum *= 0.5;
  }
  sum += kCount * sigma(static_cast<double>(counts[0]) / kCount);
  return std::llround(kAlpha * kCount * kCount / sum);
}

}  // namespace ostraka::gateway::resp
