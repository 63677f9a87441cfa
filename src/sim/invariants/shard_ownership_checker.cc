#include "sim/invariants/shard_ownership_checker.h"

#include <algorithm>
#include <vector>

namespace ostraka::sim {
namespace {

using model::ShardBounds;

bool ends_by(const std::string& upper, const std::string& limit) {
  return limit.empty() || (!upper.empty() && upper <= limit);
}

bool covers(const ShardBounds& all, const ShardBounds& part) {
  return all.keyspace == part.keyspace && all.lower <= part.lower && ends_by(part.upper, all.upper);
}

std::string position_text(model::Partition partition, const std::string& position) {
  if (partition != model::Partition::slots || position.size() < 2) {
    return position;
  }
  const auto byte = [&position](std::size_t at) {
    return static_cast<unsigned>(static_cast<unsigned char>(position[at]));
  };
  return std::to_string(byte(0) << 8U | byte(1));
}

std::string name(model::ShardId shard) { return std::to_string(shard.value()); }

}  // namespace

std::string interval_text(const ShardBounds& bounds) {
  return "[" + position_text(bounds.partition, bounds.lower) + ", " +
         position_text(bounds.partition, bounds.upper) + ")";
}

std::optional<std::string> ShardOwnershipChecker::inspect(const ReplicaRange& copy,
                                                          const Others& others) {
  ShardBounds& seen = seen_[{copy.shard, copy.node}];
  if (seen != *copy.bounds) {
    seen = *copy.bounds;
    const auto known = held_.find(copy.shard);
    if (known == held_.end() || seen != known->second) {
      if (auto broken = take(copy.shard, seen)) {
        return "node " + std::to_string(copy.node.value()) + ": " + *broken;
      }
    }
  }
  const std::optional<ReplicaRange> rival =
      copy.serves ? conflicting_replica(copy, others) : std::nullopt;
  if (!rival.has_value()) {
    return std::nullopt;
  }
  return "I-G1: nodes " + std::to_string(copy.node.value()) + " and " +
         std::to_string(rival->node.value()) + " serve the same keys by their leases: shard " +
         name(copy.shard) + " " + interval_text(*copy.bounds) + ", shard " + name(rival->shard) +
         " " + interval_text(*rival->bounds);
}

std::optional<ShardOwnershipChecker::ReplicaRange> ShardOwnershipChecker::conflicting_replica(
    const ReplicaRange& copy, const Others& others) const {
  for (const auto& [where, bounds] : seen_) {
    if (where.first == copy.shard || !overlap(bounds, *copy.bounds)) {
      continue;
    }
    const std::optional<ReplicaRange> other = others(where.first, where.second);
    if (other.has_value() && other->serves && overlap(*other->bounds, *copy.bounds)) {
      return other;
    }
  }
  return std::nullopt;
}

std::optional<std::string> ShardOwnershipChecker::take(model::ShardId shard,
                                                       const ShardBounds& bounds) {
  const auto known = held_.find(shard);
  if (ended_.contains(shard) || (known != held_.end() && bounds.epoch < known->second.epoch)) {
    return std::nullopt;  // a lagging replica
  }
  if (known != held_.end() && bounds.epoch == known->second.epoch) {
    return "I-G1: shard " + name(shard) + " holds " + interval_text(bounds) + " and " +
           interval_text(known->second) + " at epoch " + std::to_string(bounds.epoch.value());
  }
  for (auto other = held_.begin(); other != held_.end();) {
    if (other->first == shard || !overlap(other->second, bounds)) {
      ++other;
      continue;
    }
    // `shard recover` continues a shard under a new ID, in the next epoch.
    const bool is_successor = known == held_.end() && covers(other->second, bounds) &&
                              bounds.epoch == other->second.epoch.next();
    const bool has_grown = known != held_.end() && !covers(known->second, bounds);
    const bool is_recovered = known == held_.end() && written_off_.contains(other->first);
    // A shard that takes over another shard's keys must take all of them.
    if (!is_recovered && (!covers(bounds, other->second) || !(is_successor || has_grown))) {
      return "I-G1: shard " + name(shard) + " holds " + interval_text(bounds) + ", shard " +
             name(other->first) + " " + interval_text(other->second);
    }
    ended_.insert(other->first);
    other = held_.erase(other);
  }
  held_[shard] = bounds;
  return std::nullopt;
}

void ShardOwnershipChecker::write_off(model::NodeId node) {
  for (const auto& [where, bounds] : seen_) {
    if (where.second == node) {
      written_off_.insert(where.first);
    }
  }
}

std::string ShardOwnershipChecker::gap_in(model::KeyspaceId keyspace) const {
  std::vector<const ShardBounds*> intervals;
  for (const auto& [shard, bounds] : held_) {
    if (bounds.keyspace == keyspace) {
      intervals.push_back(&bounds);
    }
  }
  std::ranges::sort(intervals, {}, &ShardBounds::lower);
  std::string next;
  for (const ShardBounds* piece : intervals) {
    if (piece->lower != next) {
      return "from '" + next + "' to '" + piece->lower + "'";
    }
    next = piece->upper;
  }
  return intervals.empty() || !next.empty() ? "from '" + next + "' on" : std::string();
}

}  // namespace ostraka::sim
