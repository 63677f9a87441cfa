#include "gateway/etcd/kv/count_cache.h"

#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

std::size_t entry_bytes(const CountedRange& range) {
  constexpr std::size_t kOverheadBytes = 128;
  return range.key.size() + range.range_end.size() + kOverheadBytes;
}

}  // namespace

void CountCache::add(CountedRange range, std::int64_t count) {
  const auto [entry, is_new] = counts_.emplace(std::move(range), count);
  if (!is_new) {
    return;
  }
  bytes_ += entry_bytes(entry->first);
  by_age_.push_back(entry);
  while (bytes_ > bytes_max_) {
    bytes_ -= entry_bytes(by_age_.front()->first);
    counts_.erase(by_age_.front());
    by_age_.pop_front();
  }
}

std::optional<KnownCount> CountCache::find(const CountedRange& range) const {
  auto entry = counts_.upper_bound(range);
  if (entry == counts_.begin()) {
    return std::nullopt;
  }
  --entry;
  if (entry->first.revision != range.revision || entry->first.range_end != range.range_end) {
    return std::nullopt;
  }
  return KnownCount{.key = entry->first.key, .count = entry->second};
}

}  // namespace ostraka::gateway::etcd_api
