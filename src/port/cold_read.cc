#include "port/cold_read.h"

#include "base/hash.h"

#include <algorithm>
#include <cstddef>
#include <set>

namespace ostraka::port {
namespace {

// Each attempt starts from the beginning, so the work grows with the square of their number.
constexpr std::uint16_t kFetchesMax = 256;
// Data that is gone again before the next attempts does not fit in memory. Further attempts would
// each read much of it again, and might never find all of it.
constexpr std::uint8_t kRepeatsMax = 3;
// A run that pauses keeps its progress. This bound ends a read whose progress is always undone.
constexpr std::uint16_t kPausesMax = 4096;
// The limits for blocks of an object store, which even a blocking run cannot read.
constexpr std::uint16_t kTableFetchesMax = 4096;
constexpr std::uint8_t kTableRepeatsMax = 16;
// The misses that a read remembers, to notice that.
constexpr std::size_t kRememberedMissesMax = 4 * kEngineMissesMax;
// The read-ahead starts at one block and quadruples up to 16 MiB, so that the failed attempts to
// read a long range cost about as much as the last attempt.
constexpr std::size_t kReadAheadBytesFirst = 4096;
constexpr std::uint8_t kReadAheadStepsMax = 6;
// More than the lookup of one element needs, even in a large sorted set.
constexpr std::uint16_t kFetchesOfLargeRead = 12;

std::uint64_t hash_of(const EngineMiss& miss) {
  const auto kind = static_cast<std::uint64_t>(miss.kind) * kFamilyCount +
                    static_cast<std::uint64_t>(miss.family);
  return (base::hash64(miss.lower) * 31 + base::hash64(miss.upper)) * 31 + kind;
}

std::uint64_t hash_of(const EngineMisses& misses) {
  std::uint64_t hash = 0;
  for (const EngineMiss& miss : misses) {
    hash = hash * 31 + hash_of(miss);
  }
  return hash;
}

using MissHashes = std::set<std::uint64_t>;

// A read's second or later fetch, with the misses since the second. Most reads need only one fetch,
// and do not pay for the set.
struct LaterFetch final : EngineFetch {
  LaterFetch(std::unique_ptr<EngineFetch> started, MissHashes hashes)
      : fetch(std::move(started)), missed(std::move(hashes)) {}
  [[nodiscard]] Outcome outcome() const override { return fetch->outcome(); }

  std::unique_ptr<EngineFetch> fetch;
  MissHashes missed;
};

// Adds the misses, and returns whether any was there before.
bool remember(MissHashes& missed, const EngineMisses& misses) {
  const bool is_repeat = std::ranges::any_of(
      misses, [&missed](const EngineMiss& miss) { return missed.contains(hash_of(miss)); });
  for (const EngineMiss& miss : misses) {
    if (missed.size() < kRememberedMissesMax) {
      missed.insert(hash_of(miss));
    }
  }
  return is_repeat;
}

bool is_of_range(const EngineMiss& miss) { return miss.kind != EngineMiss::Kind::key; }
bool is_of_table(const EngineMiss& miss) { return miss.kind == EngineMiss::Kind::table_block; }

}  // namespace

bool ColdRead::must_block() const {
  const EngineFetch::Outcome outcome = fetch_->outcome();
  return outcome == EngineFetch::Outcome::failed ||
         (outcome == EngineFetch::Outcome::fetched &&
          (fetches_ >= kFetchesMax || repeats_ >= kRepeatsMax || pauses_ >= kPausesMax));
}

bool ColdRead::must_end() const {
  return fetch_->outcome() == EngineFetch::Outcome::failed || fetches_ >= kTableFetchesMax ||
         repeats_ >= kTableRepeatsMax;
}

void ColdRead::fetch(EngineCache& cache, EngineMisses misses, Closure retry) {
  const std::uint64_t hash = hash_of(misses);
  MissHashes missed;
  if (fetch_ == nullptr) {
    fetches_ = 0;
    range_fetches_ = 0;
    repeats_ = 0;
    pauses_ = 0;
  } else if (std::ranges::any_of(misses, &EngineMiss::is_pause)) {
    ++pauses_;
  } else if (!is_waiting()) {  // a fetch that is replaced says nothing about progress
    ++fetches_;
    if (auto* const later = dynamic_cast<LaterFetch*>(fetch_.get()); later != nullptr) {
      missed.swap(later->missed);
    }
    if (remember(missed, misses) || hash == misses_hash_) {
      ++repeats_;
    }
  }
  misses_hash_ = hash;
  // The ranges of one fetch share the read-ahead, so that a fetch is bounded in bytes.
  const auto ranges = static_cast<std::size_t>(std::ranges::count_if(misses, is_of_range));
  const std::size_t read_ahead =
      fetches_ >= kFetchesOfLargeRead && std::ranges::all_of(misses, is_of_table)
          ? kReadAheadUnlimited
          : (kReadAheadBytesFirst << (2U * range_fetches_)) / std::max<std::size_t>(ranges, 1);
  if (ranges > 0 && range_fetches_ < kReadAheadStepsMax) {
    ++range_fetches_;
  }
  fetch_ = cache.fetch(std::move(misses), read_ahead, std::move(retry));
  if (!missed.empty()) {
    fetch_ = std::make_unique<LaterFetch>(std::move(fetch_), std::move(missed));
  }
}

}  // namespace ostraka::port
