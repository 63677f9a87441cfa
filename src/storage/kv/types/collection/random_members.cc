// Implements sample_members(): deterministic random sampling of a collection's members.
#include "base/prng.h"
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

void add(const MemberIterator& iter, std::vector<SampledMember>& out) {
  out.push_back({.name = std::string(iter.key()), .value = std::string(iter.value())});
}

// Selection sampling: every subset of `count` out of the `left` members is equally likely.
base::Status select_members(LiveMembers& members, std::uint64_t left, std::uint64_t count,
                            base::Prng& prng, std::vector<SampledMember>& out) {
  MemberIterator iter(members);
  for (; iter.valid() && count > 0 && left > 0; iter.next()) {
    if (!iter.has_expired() && prng.below(left--) < count) {
      add(iter, out);
      --count;
    }
  }
  return iter.status();
}

// Requires kNeighbours members.
base::Status sample_one(LiveMembers& members, base::Prng& prng, SampledMember& drawn) {
  std::vector<SampledMember> neighbours;
  for (std::uint64_t place = prng.next(); neighbours.size() < kNeighbours; place = 0) {
    MemberIterator iter(members, place);
    for (; iter.valid() && neighbours.size() < kNeighbours; iter.next()) {
      if (!iter.has_expired()) {
        add(iter, neighbours);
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
  drawn = std::move(neighbours[prng.below(neighbours.size())]);
  return {};
}

}  // namespace

base::Result<bool> sample_members(LiveMembers& members, std::uint64_t count, bool repeats,
                                  std::uint64_t seed, std::vector<SampledMember>& out) {
  base::Prng prng(seed);
  OSTRAKA_ASSIGN(const std::uint64_t size, members.size());
  count = repeats ? count : std::min(count, size);
  if (count == 0 || size == 0) {
    return true;
  }
  const std::uint64_t stored = members.stored().size();
  const bool lists = repeats && size <= kListedMax;
  // Expired fields must be skipped, which counts as work.
  const std::uint64_t passed = (stored - size) / size * (lists ? size : count * kNeighbours);
  if (count > kElementsMax || (repeats ? passed : std::min(passed, stored)) > kElementsMax) {
    return false;
  }
  if (lists) {
    std::vector<SampledMember> all;
    OSTRAKA_TRY(select_members(members, size, size, prng, all));
    for (std::uint64_t i = 0; i < count && !all.empty(); ++i) {
      out.push_back(all[prng.below(all.size())]);
    }
    return true;
  }
  if (!repeats && size / kScannedShare <= count) {
    OSTRAKA_TRY(select_members(members, size, count, prng, out));
    return true;
  }
  std::set<std::string, std::less<>> names;
  while (out.size() < count) {
    SampledMember drawn;
    OSTRAKA_TRY(sample_one(members, prng, drawn));
    if (repeats || names.insert(drawn.name).second) {
      out.push_back(std::move(drawn));
    }
  }
  return true;
}

}  // namespace ostraka::kv
