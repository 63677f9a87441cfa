#include "cluster/shared_storage/checkpoint_cover.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <tuple>

namespace ostraka::cluster {

bool is_newer(const FoundCheckpoint& a, const FoundCheckpoint& b) {
  return std::tie(b.generation, a.name) > std::tie(a.generation, b.name);
}

std::vector<CoverPiece> select_cover(const std::vector<FoundCheckpoint>& found,
                                     const model::ShardBounds& wanted, MissingTables missing) {
  // Each entry extends to the next one.
  std::map<std::string, const FoundCheckpoint*> newest{{wanted.lower, nullptr}};
  for (const FoundCheckpoint& each : found) {
    for (const std::string& bound : {each.content.bounds.lower, each.content.bounds.upper}) {
      if (wanted.holds(bound)) {
        newest.emplace(bound, nullptr);
      }
    }
  }
  for (const FoundCheckpoint& each : found) {
    if (each.missing_table.has_value() && missing == MissingTables::excluded) {
      continue;
    }
    const model::ShardBounds& bounds = each.content.bounds;
    for (auto at = newest.lower_bound(bounds.lower); at != newest.end() && bounds.holds(at->first);
         ++at) {
      at->second = at->second == nullptr || is_newer(each, *at->second) ? &each : at->second;
    }
  }
  std::vector<CoverPiece> cover;
  for (const auto& [lower, source] : newest) {
    if (!cover.empty() && cover.back().source == source) {
      continue;
    }
    if (!cover.empty()) {
      cover.back().upper = lower;
    }
    cover.push_back({.lower = lower, .upper = wanted.upper, .source = source});
  }
  return cover;
}

bool has_gap(const std::vector<CoverPiece>& cover) {
  return std::ranges::count(cover, nullptr, &CoverPiece::source) > 0;
}

}  // namespace ostraka::cluster
