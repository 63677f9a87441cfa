#include "kv/internal/row_cache.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::kv {
namespace {

// Read at once: some twenty rows, which cost the engine as much again as to find the first.
constexpr std::size_t kLoadedBytes = 1024;
// Neighbours that fit into it become one; a page of twice as much becomes two.
constexpr std::size_t kPageBytes = 2048;
// Nodes of the map and of the page.
constexpr std::size_t kStretchBytes = 224;
// A longer walk goes on in the engine: it would push out what short ones come back to.
constexpr std::size_t kLoadsOfWalk = 8;
constexpr std::size_t kLooksAtOnce = 1024;

}  // namespace

RowCache::Place RowCache::holding(base::ByteView row) {
  auto place = stretches_.upper_bound(row);
  return place != stretches_.begin() && row < (--place)->second.upper ? place : stretches_.end();
}

RowCache::Place RowCache::reaching(base::ByteView upper) {
  auto place = stretches_.lower_bound(upper);
  return place != stretches_.begin() && upper <= (--place)->second.upper ? place : stretches_.end();
}

bool RowCache::is_known_absent(base::ByteView row) {
  const auto place = holding(row);
  if (place == stretches_.end()) {
    return false;
  }
  const RowPage& page = *place->second.page;
  return !page.has_at(page.count_before(row), row);
}

void RowCache::written(base::ByteView row, std::optional<base::ByteView> value) {
  const auto place = holding(row);
  if (place == stretches_.end()) {
    return;
  }
  RowPage& page = *place->second.page;
  const std::size_t at = page.count_before(row);
  if (page.has_at(at, row)) {
    value.has_value() ? page.set_value(at, *value) : page.erase(at);
  } else if (value.has_value()) {
    page.insert(at, row, *value);
  }
  count(place);
  if (page.bytes() > 2 * kPageBytes && page.size() > 1) {
    halve(place);
  } else if (!value.has_value()) {
    join_neighbours(place);  // else the front of a queue would be a long row of empty pages
  }
  give_back();
}

base::Result<RowCache::Place> RowCache::load(std::string lower, std::string upper, bool forward) {
  const auto behind = stretches_.lower_bound(forward ? lower : upper);
  if (forward && behind != stretches_.end() && behind->first < upper) {
    upper = behind->first;
  } else if (!forward && behind != stretches_.begin() && std::prev(behind)->second.upper > lower) {
    lower = std::prev(behind)->second.upper;
  }
  auto page = std::make_shared<RowPage>();
  const auto rows = engine_.iterate({.family = family_, .lower = lower, .upper = upper});
  forward ? rows->seek_first() : rows->seek_last();
  while (rows->valid() && page->bytes() < kLoadedBytes) {
    page->insert(forward ? page->size() : 0, rows->key(), rows->value());
    forward ? rows->next() : rows->prev();
  }
  OSTRAKA_TRY(rows->status());
  if (rows->valid() && forward) {
    upper = rows->key();
  } else if (rows->valid()) {
    lower = page->key(0);
  }
  const auto place = stretches_.emplace_hint(
      behind, std::move(lower), Stretch{.upper = std::move(upper), .page = std::move(page)});
  count(place);
  return join_neighbours(place);
}

RowCache::Place RowCache::join_neighbours(Place place) {
  join_next(place);
  if (place == stretches_.begin()) {
    return place;
  }
  const auto before = std::prev(place);
  return join_next(before) ? before : place;
}

bool RowCache::join_next(Place place) {
  const auto next = std::next(place);
  if (next == stretches_.end() || next->first != place->second.upper) {
    return false;
  }
  const RowPage& first = *place->second.page;
  const RowPage& second = *next->second.page;
  if (first.bytes() + second.bytes() > kPageBytes) {
    return false;
  }
  auto both = std::make_shared<RowPage>(first);  // a walk may stand on either
  both->append(second, 0, second.size());
  place->second.page = std::move(both);
  place->second.upper = std::move(next->second.upper);
  place->second.used = place->second.used || next->second.used;
  erase(next);
  count(place);
  return true;
}

void RowCache::halve(Place place) {
  Stretch& first = place->second;
  const auto whole = std::exchange(first.page, std::make_shared<RowPage>());
  const std::size_t middle = whole->size() / 2;
  Stretch second{.upper = std::exchange(first.upper, std::string(whole->key(middle))),
                 .page = std::make_shared<RowPage>()};
  first.page->append(*whole, 0, middle);
  second.page->append(*whole, middle, whole->size());
  count(place);
  count(stretches_.emplace(first.upper, std::move(second)).first);
}

void RowCache::count(Place place) {
  Stretch& stretch = place->second;
  const std::size_t now =
      kStretchBytes + place->first.size() + stretch.upper.size() + stretch.page->memory();
  bytes_ += now - std::exchange(stretch.counted_bytes, now);
}

RowCache::Place RowCache::erase(Place place) {
  bytes_ -= place->second.counted_bytes;
  return stretches_.erase(place);
}

std::size_t RowCache::limit() const {
  return share_.has_value() ? std::min(bytes_max_, share_->allowance()) : 0;
}

bool RowCache::has_room() {
  if (!share_.has_value()) {
    share_.emplace(budget_);
  }
  give_back();
  return limit() >= std::max(bytes_, 2 * kPageBytes);
}

void RowCache::give_back() {
  if (const std::size_t most = limit(); bytes_ > most) {
    auto place = stretches_.lower_bound(hand_);
    for (std::size_t looks = 0; bytes_ > most && looks < kLooksAtOnce; ++looks) {
      place = place == stretches_.end() ? stretches_.begin() : place;
      place = std::exchange(place->second.used, false) ? std::next(place) : erase(place);
    }
    hand_ = place == stretches_.end() ? base::ByteView() : place->first;
  }
  if (share_.has_value()) {
    share_->hold(bytes_);
  }
}

void RowCache::clear() {
  stretches_.clear();
  bytes_ = 0;
  share_.reset();
}

StoredRows::StoredRows(RowCache& cache, std::string lower, std::string upper, bool forward,
                       bool keeps)
    : cache_(cache), lower_(std::move(lower)), upper_(std::move(upper)), forward_(forward) {
  keeps && !upper_.empty() ? turn_page() : go_on_in_engine();
}

void StoredRows::step() {
  if (engine_ != nullptr) {
    forward_ ? engine_->next() : engine_->prev();
    return;
  }
  forward_ ? ++begin_ : --end_;
  turn_page();
}

void StoredRows::turn_page() {
  while (begin_ == end_ && lower_ < upper_) {
    auto place = forward_ ? cache_.holding(lower_) : cache_.reaching(upper_);
    if (place != cache_.stretches_.end()) {
      place->second.used = true;
    } else if (++loads_ > kLoadsOfWalk || !cache_.has_room()) {
      go_on_in_engine();
      return;
    } else if (const auto loaded = cache_.load(lower_, upper_, forward_); loaded.has_value()) {
      place = *loaded;
    } else {
      status_ = std::unexpected(loaded.error());
      return;
    }
    const auto& [lower, stretch] = *place;
    page_ = stretch.page;
    begin_ = lower_ <= lower ? 0 : page_->count_before(lower_);
    end_ = upper_ >= stretch.upper ? page_->size() : page_->count_before(upper_);
    (forward_ ? lower_ : upper_) = forward_ ? stretch.upper : lower;
  }
}

void StoredRows::go_on_in_engine() {
  engine_ = cache_.engine_.iterate(
      {.family = cache_.family_, .lower = std::move(lower_), .upper = std::move(upper_)});
  forward_ ? engine_->seek_first() : engine_->seek_last();
}

}  // namespace ostraka::kv
