// Implements sample_members(): deterministic random sampling of a collection's members.
#include "base/prng.h"
#include "storage/kv/apply/long_work.h"
#include "storage/kv/apply/operations.h"
#include "storage/kv/types/collection/collection_operations.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

// A larger collection is not scanned in full to sample a few members.
constexpr std::uint64_t kScannedShare = 16;
constexpr std::uint64_t kListedMax = 4096;
// One member is drawn from this many after a random hash. The gaps between hashes vary, so always
// taking the first member would be biased.
constexpr std::size_t kNeighbours = 16;

// Names up to a limit in bytes.
struct SampledNames {
  void add(base::ByteView name) {
    bytes += names.emplace_back(name).size();
    LongWork::count_bytes(name.size());
  }
  [[nodiscard]] bool is_full() const { return bytes > bytes_max; }

  std::size_t bytes_max = 0;
  std::size_t bytes = 0;
  std::vector<std::string> names = {};
};

// Selection sampling: every subset of `count` out of the `left` members is equally likely.
base::Status select_members(LiveMembers& members, std::uint64_t left, std::uint64_t count,
                            base::Prng& prng, SampledNames& out) {
  MemberIterator iter(members);
  for (; iter.valid() && count > 0 && left > 0 && !out.is_full(); iter.next()) {
    if (!iter.has_expired() && prng.below(left--) < count) {
      out.add(iter.key());
      --count;
    }
  }
  return iter.status();
}

// Requires kNeighbours members.
base::Result<std::string> sample_one(LiveMembers& members, base::Prng& prng) {
  std::vector<std::string> neighbours;
  for (std::uint64_t place = prng.next(); neighbours.size() < kNeighbours; place = 0) {
    MemberIterator iter(members, place);
    for (; iter.valid() && neighbours.size() < kNeighbours; iter.next()) {
      if (!iter.has_expired()) {
        neighbours.emplace_back(iter.key());
      }
    }
    OSTRAKA_TRY(iter.status());
    if (place == 0) {
      break;
    }
  }
  if (neighbours.empty()) {
    return base::fail(base::ErrorCode::corruption, "a collection without its elements");
  }
  return std::move(neighbours[prng.below(neighbours.size())]);
}

}  // namespace

base::Result<Sampled> sample_members(LiveMembers& members, Sampling sampling,
                                     std::vector<std::string>& out) {
  base::Prng prng(sampling.seed);
  const bool repeats = sampling.repeats;
  OSTRAKA_ASSIGN(const std::uint64_t size, members.size());
  const std::uint64_t count = repeats ? sampling.count : std::min(sampling.count, size);
  if (count == 0 || size == 0) {
    return Sampled::done;
  }
  const std::uint64_t stored = members.stored().size();
  const bool lists = repeats && size <= kListedMax;
  // Expired fields must be skipped, which counts as work.
  const std::uint64_t passed = (stored - size) / size * (lists ? size : count * kNeighbours);
  if (count > kElementsMax || (repeats ? passed : std::min(passed, stored)) > kElementsMax) {
    return Sampled::too_many;
  }
  SampledNames drawn{.bytes_max = sampling.bytes_max};
  if (lists) {
    SampledNames all{.bytes_max = sampling.bytes_max};
    OSTRAKA_TRY(select_members(members, size, size, prng, all));
    if (all.is_full()) {
      return Sampled::too_large;
    }
    while (drawn.names.size() < count && !drawn.is_full() && !all.names.empty()) {
      drawn.add(all.names[prng.below(all.names.size())]);
    }
  } else if (!repeats && size / kScannedShare <= count) {
    OSTRAKA_TRY(select_members(members, size, count, prng, drawn));
  } else {
    std::set<std::string, std::less<>> names;
    while (drawn.names.size() < count && !drawn.is_full()) {
      OSTRAKA_ASSIGN(const std::string name, sample_one(members, prng));
      if (repeats || names.insert(name).second) {
        drawn.add(name);
      }
    }
  }
  out = std::move(drawn.names);
  return drawn.is_full() ? Sampled::too_large : Sampled::done;
}

}  // namespace ostraka::kv
