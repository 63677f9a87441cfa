#include "storage/kv/mvcc/size_estimate.h"

#include "codec/scan/scan_token.h"
#include "storage/versioned/key.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

// Keys that share a longer prefix are not told apart.
constexpr std::size_t kBisectedBitsMax = std::size_t{64} * 8;
// Clients wait meanwhile, so a step ends at the first sample after this many estimates.
constexpr std::size_t kEstimatesPerStep = 256;

// All positions that begin with the first `bits` bits of `lower`.
struct BitPrefixRange {
  std::string lower = {};
  std::size_t bits = 0;
  std::string upper = {};
  std::uint64_t bytes_to_upper = 0;  // from the step's position
};

std::string middle_of(const BitPrefixRange& range) {
  std::string middle = range.lower;
  middle.resize((range.bits / 8) + 1);
  middle.back() =
      static_cast<char>(static_cast<std::uint8_t>(middle.back()) | (0x80U >> (range.bits % 8)));
  return middle;
}

std::uint64_t estimated_bytes(port::Engine& engine, versioned::KeyPrefix prefix,
                              base::ByteView lower, base::ByteView upper) {
  if (!upper.empty() && upper <= lower) {
    return 0;
  }
  port::FamilyRange range{.family = port::Family::data, .lower = {}, .upper = {}};
  versioned::append_key(range.lower, prefix, lower);
  if (upper.empty()) {
    versioned::append_prefix_end(range.upper, prefix);
  } else {
    versioned::append_key(range.upper, prefix, upper);
  }
  return engine.approximate_bytes(range);
}

}  // namespace

std::optional<std::string> estimate_sizes(MvccView& view, const codec::ScanStep& step,
                                          std::string& samples) {
  const versioned::KeyPrefix prefix = view.state.prefix(step.keyspace);
  const auto [lower, upper] = view.state.meta.extent.clamp(step.position, step.upper);
  const std::uint64_t total = estimated_bytes(view.real_engine, prefix, lower, upper);
  std::vector<BitPrefixRange> ranges = {{.bytes_to_upper = total}};  // the lowest is at the back
  std::uint64_t passed = 0;
  std::uint64_t sampled = 0;
  for (std::size_t estimates = 0; passed < total;) {
    BitPrefixRange range = std::move(ranges.back());
    ranges.pop_back();
    if (range.bytes_to_upper - passed > step.limit && range.bits < kBisectedBitsMax) {
      const std::string middle = middle_of(range);
      const std::uint64_t bytes = !upper.empty() && middle >= upper
                                      ? total
                                      : estimated_bytes(view.real_engine, prefix, lower, middle);
      ++estimates;
      ranges.push_back({middle, range.bits + 1, range.upper, range.bytes_to_upper});
      // The engine's estimates need not be monotonic.
      ranges.push_back(
          {range.lower, range.bits + 1, middle, std::clamp(bytes, passed, range.bytes_to_upper)});
      continue;
    }
    passed = range.bytes_to_upper;
    if (passed - sampled >= step.limit && passed < total) {
      codec::append_scan_sample(samples, {.end = range.upper, .bytes = passed - sampled});
      sampled = passed;
      if (estimates >= kEstimatesPerStep) {
        return range.upper;
      }
    }
  }
  codec::append_scan_sample(
      samples, {.end = upper.substr(0, codec::kScanBoundBytesMax), .bytes = total - sampled});
  return std::nullopt;
}

}  // namespace ostraka::kv
