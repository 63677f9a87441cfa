#include "cluster/shared_storage/recovery/store_searches.h"

#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::size_t kStoreSearchesMax = 8;
// Short, because the checkpoints that a search has found are superseded and deleted over time.
constexpr base::Duration kSearchResultKept = base::Duration::seconds(10);

}  // namespace

std::optional<base::Result<StoreSurvey>> StoreSearches::poll(const std::string& key,
                                                             const Job& job) {
  if (const auto known = searches_.find(key); known != searches_.end()) {
    return known->second.result;
  }
  if (searches_.size() < kStoreSearchesMax) {
    tasks_.spawn(parts_.run_blocking(kStoreSearchLane, job),
                 [this, &search = searches_[key]](base::Result<StoreSurvey> result) {
                   search = {std::move(result), parts_.executor.now() + kSearchResultKept};
                 });
  }
  return std::nullopt;
}

void StoreSearches::forget(const std::string& key) {
  if (const auto known = searches_.find(key);
      known != searches_.end() && known->second.result.has_value()) {
    searches_.erase(known);
  }
}

void StoreSearches::tick() {
  std::erase_if(searches_, [this](const auto& each) {
    return parts_.executor.now() >= each.second.kept_until;
  });
}

}  // namespace ostraka::cluster
