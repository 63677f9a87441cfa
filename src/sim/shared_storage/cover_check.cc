#include "sim/shared_storage/cover_check.h"

#include "cluster/shared_storage/checkpoint.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::sim {
namespace {

// Does not use the product's selection, which it checks.
bool covers_all_keys(const std::multimap<std::string, std::string>& ranges) {
  std::string reached;
  for (const auto& [lower, upper] : ranges) {
    if (lower > reached || upper.empty()) {
      return lower <= reached;
    }
    reached = std::max(reached, upper);
  }
  return false;
}

}  // namespace

std::string CoverCheck::check(const std::map<std::string, std::string>& objects,
                              const model::Directory& directory) {
  std::erase_if(checkpoints_, [&](const auto& each) { return !objects.contains(each.first); });
  for (const auto& [key, data] : objects) {
    const std::size_t folder_end = key.find("checkpoints/");
    if (folder_end == std::string::npos || checkpoints_.contains(key)) {
      continue;
    }
    const base::Result<cluster::Checkpoint> read = cluster::decode_checkpoint(data);
    if (!read.has_value()) {
      return key + " cannot be decoded";
    }
    Decoded& decoded = checkpoints_[key] = {.bounds = read->bounds, .table_keys = {}};
    for (const tables::TableId& table : read->tables) {
      decoded.table_keys.push_back(fmt::format("{}{}/{}", key.substr(0, folder_end),
                                               read->bounds.keyspace.value(), name_of(table)));
    }
  }
  std::map<model::KeyspaceId, std::multimap<std::string, std::string>> ranges;
  for (const auto& [key, decoded] : checkpoints_) {
    if (std::ranges::all_of(decoded.table_keys,
                            [&](const auto& table) { return objects.contains(table); })) {
      ranges[decoded.bounds.keyspace].emplace(decoded.bounds.lower, decoded.bounds.upper);
    }
  }
  // A dropped keyspace is forgotten, because a new leader may list it again for a moment.
  const std::set<model::KeyspaceId> before = std::exchange(covered_, {});
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (covers_all_keys(ranges[keyspace.id])) {
      covered_.insert(keyspace.id);
    } else if (before.contains(keyspace.id)) {
      return fmt::format("the store alone can no longer recover keyspace '{}'", keyspace.name);
    }
  }
  return {};
}

}  // namespace ostraka::sim
