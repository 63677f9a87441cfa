// The newest whole revisions of the change log, within a limit in bytes. A watcher that is only a
// little behind catches up from here, without a read. Threads: one reactor.
#pragma once

#include "gateway/etcd/watch/reads.h"
#include "gateway/etcd/watch/watcher.h"

#include <cstddef>
#include <cstdint>
#include <deque>

namespace ostraka::gateway::etcd_api::watch {

class RecentChanges {
 public:
  explicit RecentChanges(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Drops all changes. The next batch starts after `revision`.
  void restart(std::int64_t revision);
  void append(Batch batch);

  // Whether it has all that the watcher needs, from its cursor to the last batch.
  [[nodiscard]] bool covers(const Watcher& watcher) const;
  // The next changes of a covered watcher. Examines about `bytes_max` bytes, and adds what it has
  // examined to `examined`. The delivery is valid until the next change of this object.
  [[nodiscard]] Delivery next_for(const Watcher& watcher, std::size_t bytes_max,
                                  std::size_t& examined) const;
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::deque<Change> changes_;
  std::int64_t first_ = 1;  // the revisions from `first_` to `last_` are complete
  std::int64_t last_ = 0;
  std::int64_t first_with_prev_kv_ = 1;
};

}  // namespace ostraka::gateway::etcd_api::watch
