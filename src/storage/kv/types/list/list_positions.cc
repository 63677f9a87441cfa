#include "storage/kv/types/list/list_positions.h"

#include "base/assert.h"
#include "storage/versioned/version.h"

#include <algorithm>
#include <limits>

namespace ostraka::kv::list_positions {
namespace {

// A step leaves room on both sides: for further steps in the same direction, and for inserts
// between two stepped positions.
constexpr std::uint64_t kStepMax = std::uint64_t{1} << 20;

std::uint64_t last_number(base::ByteView place) {
  return versioned::get_u64_be(place.data() + place.size() - kNumberBytes);
}

std::string with_last(base::ByteView place, std::uint64_t number) {
  std::string out(place.substr(0, place.size() - kNumberBytes));
  return out + at(number);
}

// The distance from the last number of `place` to the corresponding number of `other` if they share
// the preceding numbers; otherwise to `limit`, the end of the number range.
std::uint64_t distance(base::ByteView place, base::ByteView other, std::uint64_t limit) {
  const base::ByteView shared = place.substr(0, place.size() - kNumberBytes);
  const std::uint64_t number = last_number(place);
  const bool meet = other.starts_with(shared) && other.size() > shared.size();
  const std::uint64_t end = meet ? versioned::get_u64_be(other.data() + shared.size()) : limit;
  return std::max(number, end) - std::min(number, end);
}

std::uint64_t step_in(std::uint64_t distance) { return std::min(distance / 2, kStepMax); }

}  // namespace

std::string at(std::uint64_t number) {
  std::string out(kNumberBytes, '\0');
  versioned::put_u64_be(out.data(), number);
  return out;
}

std::uint64_t number_of(base::ByteView place) { return versioned::get_u64_be(place.data()); }

std::optional<std::string> between(base::ByteView a, base::ByteView b) {
  OSTRAKA_ASSERT(a < b, "neighbours in order");
  std::string place;
  if (const auto up = step_in(distance(a, b, std::numeric_limits<std::uint64_t>::max())); up > 0) {
    place = with_last(a, last_number(a) + up);
  } else if (const auto down = step_in(distance(b, a, 0)); down > 0) {
    place = with_last(b, last_number(b) - down);
  } else {
    place = std::string(a) + at(kMiddle);
  }
  const bool fits = place.size() <= kListPositionBytesMax && a < place && place < b;
  return fits ? std::optional<std::string>(std::move(place)) : std::nullopt;
}

}  // namespace ostraka::kv::list_positions
