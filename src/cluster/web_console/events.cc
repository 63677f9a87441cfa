#include "cluster/web_console/events.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::web_console {

void EventLog::add(Event event) {
  if (events_.size() == kEventsMax) {
    events_.pop_front();
  }
  events_.push_back(std::move(event));
}

void EventLog::observe(base::WallTime now, const Membership& members) {
  const std::optional<Membership> before = std::exchange(members_, members);
  if (!before.has_value()) {
    return;
  }
  for (const auto& [name, is_connected] : members.connected) {
    const auto known = before->connected.find(name);
    if (known == before->connected.end()) {
      add({now, "node", name + " was added to the cluster"});
    } else if (known->second != is_connected) {
      add({now, "node", name + (is_connected ? " is reachable" : " is unreachable"),
           !is_connected});
    }
  }
  for (const auto& [name, unused] : before->connected) {
    if (!members.connected.contains(name)) {
      add({now, "node", name + " was removed from the cluster"});
    }
  }
  if (members.leader != before->leader) {
    const bool is_lost = members.leader.empty();
    add({now, "leader",
         is_lost ? "The meta shard has no leader" : members.leader + " leads the meta shard",
         is_lost});
  }
}

EventLog::Layout EventLog::layout_of(const model::Directory& directory) {
  Layout layout;
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    layout.keyspaces[keyspace.id] = keyspace.name;
  }
  for (const model::ShardRecord& shard : directory.shards) {
    if (!shard.expected && !shard.merged) {
      layout.shards[shard.id] = {shard.bounds.keyspace, shard.replica_nodes};
    }
  }
  for (const model::NodeRecord& node : directory.nodes) {
    if (node.draining) {
      layout.draining.insert(node.id);
    }
  }
  return layout;
}

// The shards of a created or dropped keyspace are left out, because the keyspace has an event.
std::vector<std::string> EventLog::shard_changes(const Layout& before, const Layout& after,
                                                 const NameOfNode& name_of) {
  std::vector<std::string> texts;
  const auto note = [&](model::ShardId id, const Shard& shard, const std::string& what) {
    if (before.keyspaces.contains(shard.keyspace) && after.keyspaces.contains(shard.keyspace)) {
      texts.push_back(
          fmt::format("Shard {} of {} {}", id.value(), after.keyspaces.at(shard.keyspace), what));
    }
  };
  const auto note_missing = [&](model::ShardId id, const Shard& from, const Shard& in,
                                const char* what) {
    for (const model::ReplicaNode& replica : from.replicas) {
      if (std::ranges::find(in.replicas, replica) == in.replicas.end()) {
        note(id, from, what + name_of(replica.node));
      }
    }
  };
  for (const auto& [id, shard] : after.shards) {
    if (const auto old = before.shards.find(id); old == before.shards.end()) {
      note(id, shard, "was created by a split or a recovery");
    } else {
      note_missing(id, shard, old->second, "gets a replica on ");
      note_missing(id, old->second, shard, "no longer has a replica on ");
    }
  }
  for (const auto& [id, shard] : before.shards) {
    if (!after.shards.contains(id)) {
      note(id, shard, "was replaced by a merge or a recovery");
    }
  }
  return texts;
}

void EventLog::observe(base::WallTime now, const model::Directory& directory,
                       const NameOfNode& name_of) {
  Layout after = layout_of(directory);
  const Layout& before = layout_.has_value() ? *layout_ : after;
  for (const auto& [id, name] : before.keyspaces) {
    if (!after.keyspaces.contains(id)) {
      add({now, "keyspace", fmt::format("Keyspace {} was dropped", name)});
    }
  }
  for (const auto& [id, name] : after.keyspaces) {
    if (!before.keyspaces.contains(id)) {
      add({now, "keyspace", fmt::format("Keyspace {} was created", name)});
    }
  }
  for (const model::NodeRecord& node : directory.nodes) {
    if (node.draining != before.draining.contains(node.id)) {
      add({now, "node",
           name_of(node.id) + (node.draining ? " is draining" : " is no longer draining")});
    }
  }
  const std::vector<std::string> texts = shard_changes(before, after, name_of);
  for (std::size_t i = 0; i < std::min(texts.size(), kShardEventsMax); ++i) {
    add({now, "shard", texts[i]});
  }
  if (texts.size() > kShardEventsMax) {
    add({now, "shard", fmt::format("{} more changes of shards", texts.size() - kShardEventsMax)});
  }
  layout_ = std::move(after);
}

}  // namespace ostraka::web_console
