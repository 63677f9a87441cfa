#include "backup/restore_plan.h"

#include "codec/cluster/position.h"
#include "model/replication_descriptor.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace ostraka::backup {
namespace {

// More come by themselves where the data needs them.
constexpr std::size_t kCutsMax = 255;
constexpr std::size_t kCutBytesMax = 128;

// Cuts travel as JSON, and any place near the old one is as good.
std::string plain_cut(base::ByteView lower) {
  lower = lower.substr(0, kCutBytesMax);
  const auto odd = std::ranges::find_if(lower, [](char c) { return c < ' ' || c > '~'; });
  return std::string(
      codec::cut_before(model::Partition::range, base::ByteView(lower.begin(), odd)));
}

Restored as_it_was(const model::KeyspaceRecord& keyspace, const model::Directory& directory) {
  Restored restored{.database = keyspace.database, .keyspace = keyspace};
  std::set<std::string> cuts;
  for (const model::ShardRecord& shard : directory.shards) {
    if (shard.bounds.keyspace == keyspace.id && !shard.expected && !shard.merged) {
      ++restored.shards;
      if (keyspace.partition == model::Partition::range) {
        cuts.insert(plain_cut(shard.bounds.lower));
      }
    }
  }
  cuts.erase("");
  const std::size_t step = (cuts.size() + kCutsMax - 1) / kCutsMax;
  for (std::size_t i = 0; const std::string& cut : cuts) {
    if (++i % step == 0) {
      restored.cuts.push_back(cut);
    }
  }
  return restored;
}

using ByDatabase = std::map<std::uint32_t, Restored>;

base::Result<ByDatabase> choose_databases(ByDatabase all, const Wish& wish) {
  if (wish.is_for_all()) {
    return all;
  }
  ByDatabase chosen;
  for (const std::uint32_t database : wish.databases) {
    const auto at = all.find(database);
    if (at == all.end()) {
      return base::fail(base::ErrorCode::not_found,
                        fmt::format("database {} did not exist at that time", database));
    }
    chosen.insert(*at);
  }
  for (const std::string& name : wish.keyspaces) {
    const auto at = std::ranges::find_if(all, [&name](const auto& each) {
      return each.second.keyspace.has_value() && each.second.keyspace->name == name;
    });
    if (at == all.end()) {
      return base::fail(base::ErrorCode::not_found,
                        fmt::format("keyspace '{}' did not exist at that time", name));
    }
    chosen.insert(*at);
  }
  return chosen;
}

// Empty: it can be had.
std::string lack_of(const Restored& restored, const Manifest& point, const Wish& wish) {
  const Part* const part = point.find(restored.keyspace ? restored.keyspace->id : kHome);
  if (part == nullptr) {
    return fmt::format(
        "\n  {}: dropped before the next restore point, so only earlier points contain it",
        name_of(*restored.keyspace));
  }
  // Not even the time of the point: it has later writes as well.
  if (!model::descriptor_of(part->keyspace.replication).has_timestamps && wish.at_ms.has_value()) {
    return fmt::format(
        "\n"
        "  {}: leaderless keyspaces do not support point-in-time restore; restore it without --at",
        name_of(part->keyspace));
  }
  if (part->since <= moment_of(point, wish)) {
    return {};
  }
  const std::string window =
      part->since / codec::kMomentsPerMs == point.moment / codec::kMomentsPerMs
          ? "only at"
          : fmt::format("from {} to", text_of_moment(part->since));
  return fmt::format("\n  {}: {} {}", name_of(part->keyspace), window,
                     text_of_moment(point.moment));
}

}  // namespace

base::Result<std::uint32_t> choose_point(const Folder& folder, const Wish& wish) {
  if (folder.latest() == 0) {
    return base::fail(base::ErrorCode::not_found, "the directory has no completed backup");
  }
  if (wish.point != 0 || !wish.at_ms.has_value()) {
    return wish.point != 0 ? wish.point : folder.latest();
  }
  // No window reaches back beyond the point before.
  for (const auto& [number, point] : folder.points) {
    if (point.moment / codec::kMomentsPerMs >= *wish.at_ms) {
      return number;
    }
  }
  if (folder.damaged.contains(folder.latest())) {
    return folder.latest();
  }
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("{} is later than the latest restore point, which was taken at {}",
                                text_of_moment(codec::last_moment_of(*wish.at_ms)),
                                text_of_moment(folder.points.rbegin()->second.moment)));
}

codec::Moment moment_of(const Manifest& point, const Wish& wish) {
  return wish.at_ms.has_value() ? std::min(codec::last_moment_of(*wish.at_ms), point.moment)
                                : point.moment;
}

codec::Moment home_moment_of(const Manifest& point, const Wish& wish) {
  const codec::Moment moment = moment_of(point, wish);
  return point.parts.front().since <= moment ? moment : point.moment;
}

base::Result<std::vector<Restored>> plan_restore(const Manifest& point,
                                                 const model::Directory& directory,
                                                 const Wish& wish) {
  if (wish.at_ms.value_or(0) > point.moment / codec::kMomentsPerMs) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("{} is later than point {}, which was taken at {}",
                                  text_of_moment(codec::last_moment_of(*wish.at_ms)), point.number,
                                  text_of_moment(point.moment)));
  }
  ByDatabase all;
  for (std::uint32_t database = 0; database < kHomeDatabases; ++database) {
    all[database] = {.database = database};
  }
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (has_the_keys(keyspace)) {
      all[keyspace.database] = as_it_was(keyspace, directory);
    }
  }
  OSTRAKA_ASSIGN(ByDatabase chosen, choose_databases(std::move(all), wish));
  const codec::Moment moment = moment_of(point, wish);
  std::vector<Restored> plan;
  std::set<std::string> lacks;
  for (auto& [database, restored] : chosen) {
    lacks.insert(lack_of(restored, point, wish));
    plan.push_back(std::move(restored));
  }
  lacks.erase("");
  if (!lacks.empty()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("point {} cannot restore all data as of {}:{}\n"
                                  "choose another time, or use --keyspace and --db to select the "
                                  "data that covers this time",
                                  point.number, text_of_moment(moment), fmt::join(lacks, "")));
  }
  return plan;
}

}  // namespace ostraka::backup
