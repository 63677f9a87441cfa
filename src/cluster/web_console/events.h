// The console's event timeline: the changes of the cluster that this node has seen since it
// started. Events come from comparing successive states, so a short-lived state may be missed.
//
// Threads: one reactor. Memory: kEventsMax events, the keyspaces, and the shards' replicas.
#pragma once

#include "base/time.h"
#include "model/directory.h"
#include "model/ids.h"

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::web_console {

inline constexpr std::size_t kEventsMax = 500;
// Of one comparison, so that a rebalancing does not push all other events out.
inline constexpr std::size_t kShardEventsMax = 10;

using NameOfNode = std::function<std::string(model::NodeId)>;

struct Event {
  base::WallTime at;
  std::string kind;  // node, leader, keyspace, shard or backup
  std::string text;
  bool is_warning = false;
};

struct Membership {
  std::string leader;                     // of the meta shard; empty: none
  std::map<std::string, bool> connected;  // by member name
};

class EventLog {
 public:
  void add(Event event);
  // The first call of each overload only sets the state to compare with.
  void observe(base::WallTime now, const Membership& members);
  void observe(base::WallTime now, const model::Directory& directory, const NameOfNode& name_of);
  // Oldest first.
  [[nodiscard]] const std::deque<Event>& events() const { return events_; }

 private:
  struct Shard {
    model::KeyspaceId keyspace;
    std::vector<model::ReplicaNode> replicas;
  };
  struct Layout {
    std::map<model::KeyspaceId, model::KeyspaceRecord> keyspaces;
    std::map<model::ShardId, Shard> shards;
    std::set<model::NodeId> draining;
  };

  [[nodiscard]] static Layout layout_of(const model::Directory& directory);
  [[nodiscard]] static std::string end_of(const model::KeyspaceRecord& old, const Layout& after);
  [[nodiscard]] static std::string change_of(const model::KeyspaceRecord& keyspace,
                                             const Layout& before,
                                             const model::Directory& directory);
  [[nodiscard]] static std::vector<std::string> shard_changes(const Layout& before,
                                                              const Layout& after,
                                                              const NameOfNode& name_of);

  std::deque<Event> events_;
  std::optional<Membership> members_;
  std::optional<Layout> layout_;
};

}  // namespace ostraka::web_console
