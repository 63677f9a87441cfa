#include "storage/etcd/revision_clock.h"

#include <algorithm>

namespace ostraka::etcd {
namespace {

struct RevisionClock {
  std::int64_t epoch_ms;
  std::int64_t per_ms;

  [[nodiscard]] std::int64_t at(std::int64_t ms) const { return (ms - epoch_ms) * per_ms; }
};

constexpr RevisionClock kShortClock{.epoch_ms = 1'577'836'800'000, .per_ms = 100};  // 2020
constexpr RevisionClock kLongClock{.epoch_ms = 0, .per_ms = 1000};
constexpr std::int64_t kLongRevisionMin = 10 * kShortRevisionEnd;
// The first writes after a jump may be slightly ahead of the clock.
constexpr std::int64_t kLeadToleratedMs = 1000;
constexpr std::int64_t kMarginForWrongClock = 1'000'000'000;

}  // namespace

// A margin on every jump would put the revision ahead of the clock, and the next restore of an
// older backup would then lower it.
std::int64_t unseen_revision(const KnownRevision& known, std::int64_t now_ms) {
  const RevisionClock& clock =
      known.may_be_long || known.revision >= kLongRevisionMin ? kLongClock : kShortClock;
  const std::int64_t lead =
      std::max<std::int64_t>(known.revision + 1 - clock.at(std::min(known.at_ms, now_ms)), 0);
  const bool is_clock_suspect =
      lead > kLeadToleratedMs * clock.per_ms || (lead > 0 && now_ms < known.at_ms);
  return clock.at(now_ms) + lead + (is_clock_suspect ? kMarginForWrongClock : 0);
}

}  // namespace ostraka::etcd
