#include "storage/kv/types/collection/row_cache.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::kv {
namespace {

// The size of one load: about twenty rows, which cost the engine as much as the initial seek.
constexpr std::size_t kLoadedBytes = 1024;
// If rows are larger, a load still takes a few of them, up to the byte limit.
constexpr std::size_t kLoadedRowsMin = 8;
constexpr std::size_t kLoadedBytesMax = std::size_t{16} << 10;
// A larger value is not cached: the lookup is cheap compared with copying its bytes.
constexpr std::size_t kCachedValueBytesMax = 4096;
// Adjacent pages that fit in this size are joined; a page of twice this size is split.
constexpr std::size_t kPageBytes = 2048;
// The overhead of the map node and the page.
constexpr std::size_t kCachedRangeBytes = 224;
// A longer scan bypasses the cache, or it would evict the pages that short scans reuse.
constexpr std::size_t kLoadsPerScan = 8;
constexpr std::size_t kEvictionScanMax = 1024;

std::optional<base::ByteView> cached_value_of(base::ByteView value) {
  return value.size() <= kCachedValueBytesMax ? std::optional(value) : std::nullopt;
}

}  // namespace

class RowCache::Scan final : public RowIterator {
 public:
  Scan(RowCache& cache, RowRange range) : cache_(cache), rest_(std::move(range)) { settle(); }

  [[nodiscard]] bool valid() const override { return source_ ? source_->valid() : begin_ < end_; }
  void step() override {
    if (source_ != nullptr) {
      source_->step();
      return;
    }
    rest_.forward ? ++begin_ : --end_;
    settle();
  }
  [[nodiscard]] base::ByteView key() const override {
    return source_ ? source_->key() : page_->key(at());
  }
  [[nodiscard]] base::ByteView value() const override {
    if (source_ != nullptr) {
      return source_->value();
    }
    return page_->is_out_of_line(at()) ? base::ByteView(out_of_line_value_) : page_->value(at());
  }
  [[nodiscard]] base::Status status() const override {
    return source_ ? source_->status() : status_;
  }

 private:
  [[nodiscard]] std::size_t at() const { return rest_.forward ? begin_ : end_ - 1; }

  void settle() {
    while (status_.has_value() && source_ == nullptr && begin_ == end_ &&
           rest_.lower < rest_.upper) {
      status_ = next_page();
    }
    if (begin_ < end_ && page_->is_out_of_line(at())) {
      status_ = fetch_value();
      end_ = status_.has_value() ? end_ : begin_;
    }
  }

  [[nodiscard]] base::Status fetch_value() {
    OSTRAKA_ASSIGN(const bool present,
                   cache_.source_.get_applied(page_->key(at()), out_of_line_value_));
    return present ? base::Status() : base::fail(base::ErrorCode::corruption, "a row is missing");
  }

  [[nodiscard]] base::Status next_page() {
    auto place = rest_.forward ? cache_.holding(rest_.lower) : cache_.reaching(rest_.upper);
    if (place != cache_.cached_ranges_.end()) {
      place->second.used = true;
    } else if (++loads_ > kLoadsPerScan || !cache_.has_room()) {
      source_ = cache_.source_.scan_applied(rest_);
      return {};
    } else {
      OSTRAKA_ASSIGN(place, cache_.load(rest_));
    }
    const auto& [lower, key_range] = *place;
    page_ = key_range.page;
    begin_ = rest_.lower <= lower ? 0 : page_->count_before(rest_.lower);
    end_ = rest_.upper >= key_range.upper ? page_->size() : page_->count_before(rest_.upper);
    (rest_.forward ? rest_.lower : rest_.upper) = rest_.forward ? key_range.upper : lower;
    return {};
  }

  RowCache& cache_;
  RowRange rest_;  // the range after the current page
  std::size_t loads_ = 0;
  std::shared_ptr<const RowPage> page_;
  std::size_t begin_ = 0;  // the unvisited rows of the page
  std::size_t end_ = 0;
  std::string out_of_line_value_;
  std::unique_ptr<RowIterator> source_;  // set once the scan bypasses the cache
  base::Status status_;
};

std::unique_ptr<RowIterator> RowCache::iter(RowRange range) {
  return std::make_unique<Scan>(*this, std::move(range));
}

RowCache::Place RowCache::holding(base::ByteView row) {
  auto place = cached_ranges_.upper_bound(row);
  return place != cached_ranges_.begin() && row < (--place)->second.upper ? place
                                                                          : cached_ranges_.end();
}

RowCache::Place RowCache::reaching(base::ByteView upper) {
  auto place = cached_ranges_.lower_bound(upper);
  return place != cached_ranges_.begin() && upper <= (--place)->second.upper ? place
                                                                             : cached_ranges_.end();
}

RowCache::Known RowCache::find(base::ByteView row, std::string& value) {
  const auto place = holding(row);
  if (place == cached_ranges_.end()) {
    return Known::nothing;
  }
  const RowPage& page = *place->second.page;
  const std::size_t at = page.count_before(row);
  if (!page.has_at(at, row)) {
    return Known::absent;
  }
  value.assign(page.value(at));
  return page.is_out_of_line(at) ? Known::nothing : Known::present;
}

bool RowCache::written(base::ByteView row, std::optional<base::ByteView> value) {
  const auto place = holding(row);
  if (place == cached_ranges_.end()) {
    return false;
  }
  // Copy on write: an iterator uses the page, and `row` or `value` may point into it.
  if (place->second.page.use_count() > 1) {
    place->second.page = std::make_shared<RowPage>(*place->second.page);
  }
  RowPage& page = *place->second.page;
  const std::size_t at = page.count_before(row);
  const bool was_there = page.has_at(at, row);
  if (was_there) {
    value.has_value() ? page.set_value(at, cached_value_of(*value)) : page.erase(at);
  } else if (value.has_value()) {
    page.insert(at, row, cached_value_of(*value));
  }
  count(place);
  if (page.bytes() > 2 * kPageBytes && page.size() > 1) {
    halve(place);
  } else if (!value.has_value()) {
    join_neighbours(place);  // or the head of a queue would accumulate empty pages
  }
  shrink_to_budget();
  return !was_there;
}

base::Result<RowCache::Place> RowCache::load(RowRange range) {
  auto& [lower, upper, forward] = range;
  const auto behind = cached_ranges_.lower_bound(forward ? lower : upper);
  if (forward && behind != cached_ranges_.end() && behind->first < upper) {
    upper = behind->first;
  } else if (!forward && behind != cached_ranges_.begin() &&
             std::prev(behind)->second.upper > lower) {
    lower = std::prev(behind)->second.upper;
  }
  auto page = std::make_shared<RowPage>();
  const auto rows = source_.scan_applied(range);
  for (std::size_t bytes = 0;
       rows->valid() && bytes < (page->size() < kLoadedRowsMin ? kLoadedBytesMax : kLoadedBytes);
       rows->step()) {
    page->insert(forward ? page->size() : 0, rows->key(), cached_value_of(rows->value()));
    bytes += rows->key().size() + rows->value().size();
  }
  OSTRAKA_TRY(rows->status());
  if (rows->valid() && forward) {
    upper = rows->key();
  } else if (rows->valid()) {
    lower = page->key(0);
  }
  const auto place = cached_ranges_.emplace_hint(
      behind, std::move(lower), KeyRange{.upper = std::move(upper), .page = std::move(page)});
  count(place);
  return join_neighbours(place);
}

RowCache::Place RowCache::join_neighbours(Place place) {
  join_next(place);
  if (place == cached_ranges_.begin()) {
    return place;
  }
  const auto before = std::prev(place);
  return join_next(before) ? before : place;
}

bool RowCache::join_next(Place place) {
  const auto next = std::next(place);
  if (next == cached_ranges_.end() || next->first != place->second.upper) {
    return false;
  }
  const RowPage& first = *place->second.page;
  const RowPage& second = *next->second.page;
  if (first.bytes() + second.bytes() > kPageBytes) {
    return false;
  }
  auto both = std::make_shared<RowPage>(first);  // an iterator may be using either page
  both->append(second, 0, second.size());
  place->second.page = std::move(both);
  place->second.upper = std::move(next->second.upper);
  place->second.used = place->second.used || next->second.used;
  erase(next);
  count(place);
  return true;
}

void RowCache::halve(Place place) {
  KeyRange& first = place->second;
  const auto whole = std::exchange(first.page, std::make_shared<RowPage>());
  const std::size_t middle = whole->size() / 2;
  KeyRange second{.upper = std::exchange(first.upper, std::string(whole->key(middle))),
                  .page = std::make_shared<RowPage>()};
  first.page->append(*whole, 0, middle);
  second.page->append(*whole, middle, whole->size());
  count(place);
  count(cached_ranges_.emplace(first.upper, std::move(second)).first);
}

void RowCache::count(Place place) {
  KeyRange& key_range = place->second;
  const std::size_t now =
      kCachedRangeBytes + place->first.size() + key_range.upper.size() + key_range.page->memory();
  bytes_ += now - std::exchange(key_range.counted_bytes, now);
}

RowCache::Place RowCache::erase(Place place) {
  bytes_ -= place->second.counted_bytes;
  return cached_ranges_.erase(place);
}

std::size_t RowCache::limit() const {
  return share_.has_value() ? std::min(bytes_max_, share_->allowance()) : 0;
}

bool RowCache::has_room() {
  if (!share_.has_value()) {
    share_.emplace(budget_);
  }
  shrink_to_budget();
  return limit() >= std::max(bytes_, 2 * kPageBytes);
}

void RowCache::shrink_to_budget() {
  if (const std::size_t most = limit(); bytes_ > most) {
    auto place = cached_ranges_.lower_bound(clock_hand_);
    for (std::size_t looks = 0; bytes_ > most && looks < kEvictionScanMax; ++looks) {
      place = place == cached_ranges_.end() ? cached_ranges_.begin() : place;
      place = std::exchange(place->second.used, false) ? std::next(place) : erase(place);
    }
    clock_hand_ = place == cached_ranges_.end() ? base::ByteView() : place->first;
  }
  if (share_.has_value()) {
    share_->hold(bytes_);
  }
}

void RowCache::clear() {
  cached_ranges_.clear();
  bytes_ = 0;
  share_.reset();
}

}  // namespace ostraka::kv
