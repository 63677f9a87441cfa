// Searches a store for an administrative request. A slow store takes longer than a request may, so
// the request then fails with `busy` while the search goes on, and a repetition gets its result.
//
// Threads: one reactor. Limits: eight searches at a time.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/shared_storage/parts.h"
#include "cluster/shared_storage/recovery/store_survey.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <functional>
#include <map>
#include <optional>
#include <string>

namespace ostraka::cluster {

class StoreSearches {
 public:
  // Runs on a pool thread, and must own what it uses.
  using Job = std::function<base::Result<StoreSurvey>(tables::TableCache&)>;

  explicit StoreSearches(const SharedStorageParts& parts) : parts_(parts) {}

  // Starts the job unless a search with this key is known. None while it runs.
  [[nodiscard]] std::optional<base::Result<StoreSurvey>> poll(const std::string& key,
                                                              const Job& job);
  // The next poll() searches again.
  void forget(const std::string& key);
  void tick();
  void stop() { tasks_.cancel(); }

 private:
  struct Search {
    std::optional<base::Result<StoreSurvey>> result = {};
    base::Instant kept_until = base::Instant::never();
  };

  const SharedStorageParts& parts_;
  std::map<std::string, Search> searches_;
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
