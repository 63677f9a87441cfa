#include "cluster/web_console/events.h"

#include "cluster/migration/migration_records.h"
#include "cluster/web_console/directory_views.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::web_console {
namespace {

constexpr const char* kCancelled = "stays as it was, because its change was cancelled";

using Records = std::map<model::KeyspaceId, model::KeyspaceRecord>;

// Null unless clients can select the keyspace.
const model::KeyspaceRecord* served(const Records& records, model::KeyspaceId id) {
  const auto found = records.find(id);
  return found == records.end() || is_hidden(found->second) ? nullptr : &found->second;
}

// The record that serves the same database as `keyspace`, or null.
const model::KeyspaceRecord* same_database(const Records& records,
                                           const model::KeyspaceRecord& keyspace) {
  const auto found = std::ranges::find_if(records, [&keyspace](const auto& each) {
    return !is_hidden(each.second) && origin_of(each.second) == origin_of(keyspace);
  });
  return found == records.end() ? nullptr : &found->second;
}

}  // namespace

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
    layout.keyspaces[keyspace.id] = keyspace;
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

// What became of a keyspace that clients can no longer select.
std::string EventLog::end_of(const model::KeyspaceRecord& old, const Layout& after) {
  if (const model::KeyspaceRecord* const next = same_database(after.keyspaces, old)) {
    return lineage_of(*next) == lineage_of(old) ? "was converted to " + conversion_text(old, *next)
                                                : "was replaced";
  }
  const auto hidden = after.keyspaces.find(old.id);
  if (hidden != after.keyspaces.end() && database_of(hidden->second) != old.database) {
    return "is replacing another keyspace";
  }
  if (hidden != after.keyspaces.end() ||
      (cluster::is_source(old.phase) && !cluster::is_converting(old))) {
    return std::string("was converted to ") + kUnshardedText;
  }
  return is_migrating(old) && !cluster::is_source(old.phase) ? kCancelled : "was dropped";
}

// What is new about a keyspace that clients can select. Empty if nothing is.
std::string EventLog::change_of(const model::KeyspaceRecord& keyspace, const Layout& before,
                                const model::Directory& directory) {
  const model::KeyspaceRecord* const old = served(before.keyspaces, keyspace.id);
  const bool was_migrating = old != nullptr && is_migrating(*old);
  if (is_migrating(keyspace)) {
    return was_migrating ? "" : "is being converted to " + conversion_text(directory, keyspace);
  }
  if (was_migrating) {
    // A source that serves again has not switched. Any other was filled from the meta shard.
    return cluster::is_source(old->phase)
               ? kCancelled
               : "was converted to " + conversion_text(directory, keyspace);
  }
  const bool is_new = !before.keyspaces.contains(keyspace.id) &&
                      same_database(before.keyspaces, keyspace) == nullptr;
  return is_new ? "was created" : "";
}

// The shards of a created, converted or dropped keyspace are left out, because it has an event.
std::vector<std::string> EventLog::shard_changes(const Layout& before, const Layout& after,
                                                 const NameOfNode& name_of) {
  std::vector<std::string> texts;
  const auto note = [&](model::ShardId id, const Shard& shard, const std::string& what) {
    const model::KeyspaceRecord* const keyspace = served(after.keyspaces, shard.keyspace);
    if (keyspace != nullptr && served(before.keyspaces, shard.keyspace) != nullptr) {
      texts.push_back(fmt::format("Shard {} of {} {}", id.value(), keyspace->name, what));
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
  for (const auto& [id, old] : before.keyspaces) {
    if (!is_hidden(old) && served(after.keyspaces, id) == nullptr) {
      add({now, "keyspace", fmt::format("Keyspace {} {}", old.name, end_of(old, after))});
    } else if (old.phase == model::MigrationPhase::replaced && !after.keyspaces.contains(id)) {
      add({now, "keyspace",
           fmt::format("The replaced data of {} was dropped", as_served(old).name)});
    }
  }
  for (const auto& [id, keyspace] : after.keyspaces) {
    if (const std::string text = is_hidden(keyspace) ? "" : change_of(keyspace, before, directory);
        !text.empty()) {
      add({now, "keyspace", fmt::format("Keyspace {} {}", keyspace.name, text)});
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
