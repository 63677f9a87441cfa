// Finds the watched key ranges that contain a key, in logarithmic time per range found.
//
// An interval tree (Cormen et al., section 14.3), balanced as a treap. Ranges of a single key are
// in a plain map, which needs a quarter of the comparisons. Threads: one reactor.
#pragma once

#include "base/prng.h"
#include "gateway/etcd/watch/watcher.h"

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::etcd_api::watch {

class RangeIndex {
 public:
  RangeIndex();
  RangeIndex(const RangeIndex&) = delete;
  RangeIndex& operator=(const RangeIndex&) = delete;
  ~RangeIndex();

  // Adds the group if it is absent. Its address is stable until erase().
  [[nodiscard]] WatcherGroup& group_of(KeyRange range);
  void erase(const WatcherGroup& group);
  // Both append to `found`, in the order of the ranges.
  void find(const std::string& key, std::vector<WatcherGroup*>& found) const;
  void list(std::vector<WatcherGroup*>& found) const;

 private:
  struct Node;
  // Each key points into its group. Not a hash table, whose keys a client could make collide.
  std::map<std::string_view, std::unique_ptr<WatcherGroup>> single_keys_;
  std::unique_ptr<Node> root_;
  base::Prng priorities_{1};  // independent of the keys, which clients choose
};

}  // namespace ostraka::gateway::etcd_api::watch
