#include "gateway/etcd/watch/recent_changes.h"

#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::etcd_api::watch {

void RecentChanges::restart(std::int64_t revision) {
  changes_.clear();
  bytes_ = 0;
  last_ = revision;
  first_ = revision + 1;
  first_with_prev_kv_ = first_;
}

void RecentChanges::append(Batch batch) {
  OSTRAKA_ASSERT(batch.revision >= last_, "batches arrive in order");
  for (Change& change : batch.changes) {
    OSTRAKA_ASSERT(change.revision > last_ && change.revision <= batch.revision,
                   "a batch has only its own revisions");
    bytes_ += change.memory();
    changes_.push_back(std::move(change));
  }
  last_ = batch.revision;
  if (!batch.has_prev_kv) {
    first_with_prev_kv_ = last_ + 1;
  }
  while (!changes_.empty() && (bytes_ > bytes_max_ || changes_.front().revision < first_)) {
    first_ = changes_.front().revision + 1;
    bytes_ -= changes_.front().memory();
    changes_.pop_front();
  }
}

bool RecentChanges::covers(const Watcher& watcher) const {
  return watcher.next >= first_ && (!watcher.filter.prev_kv || watcher.next >= first_with_prev_kv_);
}

Delivery RecentChanges::next_for(const Watcher& watcher, std::size_t bytes_max,
                                 std::size_t& examined) const {
  OSTRAKA_ASSERT(covers(watcher), "the watcher would miss changes");
  Delivery delivery{.revision = last_};
  const std::size_t limit = examined + bytes_max;
  std::int64_t revision = 0;
  for (auto change = std::ranges::lower_bound(changes_, watcher.next, {}, &Change::revision);
       change != changes_.end(); ++change) {
    if (examined > limit && change->revision != revision) {
      delivery.revision = revision;
      break;
    }
    revision = change->revision;
    const bool is_wanted =
        watcher.filter.passes(*change) && watcher.group->range.contains(change->key);
    examined += is_wanted ? change->memory() : sizeof(Change);
    if (is_wanted) {
      delivery.changes.push_back(&*change);
    }
  }
  return delivery;
}

}  // namespace ostraka::gateway::etcd_api::watch
