#include "cluster/standby/follow/settings_plan.h"

#include "base/hash.h"
#include "codec/cluster/access.h"
#include "model/cache_lookup.h"
#include "routing/changes/id_tag.h"

#include <fmt/format.h>

#include <map>
#include <set>
#include <string>
#include <utility>

namespace ostraka::standby {
namespace {

using Parameters = std::map<std::string, std::string>;

struct SettingDigests {
  std::set<std::uint64_t> before = {};
  std::set<std::uint64_t> after = {};
};

std::uint64_t user_digest(const std::string& name, const std::string& rules) {
  return base::hash64(fmt::format("user {} {}", name, rules));
}

std::uint64_t limit_digest(std::uint32_t database, model::CacheLimit limit) {
  return base::hash64(
      fmt::format("limit {} {} {}", database, limit.bytes, static_cast<int>(limit.policy)));
}

std::uint64_t parameter_digest(const std::string& name, const std::string& value) {
  return base::hash64(fmt::format("parameter {} {}", name, value));
}

// No command removes a parameter. Setting it to the primary's value makes it follow again.
void plan_parameters(const ClientSettings& settings, SettingDigests& digests, Parameters& own) {
  const auto is_copy = [&digests](const auto& parameter) {
    return digests.before.contains(parameter_digest(parameter.first, parameter.second));
  };
  for (const auto& [name, value] : settings.parameters.value_or(Parameters())) {
    const auto there = own.find(name);
    if (name != changes::kIdTagParameter &&
        (there == own.end() || there->second == value || is_copy(*there))) {
      own[name] = value;
      digests.after.insert(parameter_digest(name, value));
    }
  }
  for (const auto& parameter : own) {
    if (is_copy(parameter)) {
      digests.after.insert(parameter_digest(parameter.first, parameter.second));
    }
  }
}

base::Status plan_users(const model::Directory& directory, const ClientSettings& settings,
                        SettingDigests& digests, cluster::DirectoryChange& change) {
  OSTRAKA_ASSIGN(const codec::Access before, codec::access_of(directory));
  codec::Access access = before;
  std::erase_if(access.users, [&digests](const auto& user) {
    return digests.before.contains(user_digest(user.first, user.second));
  });
  std::erase_if(access.generations,
                [&access](const auto& each) { return !access.users.contains(each.first); });
  for (const auto& [name, rules] : settings.users) {
    if (access.users.try_emplace(name, rules).second) {
      digests.after.insert(user_digest(name, rules));
      if (const auto known = settings.generations.find(name); known != settings.generations.end()) {
        access.generations.insert(*known);
      }
    }
  }
  if (access != before) {
    change.put(codec::next_access_record(std::move(access)));
  }
  return {};
}

// By the primary's database numbers.
std::map<std::uint32_t, model::CacheId> local_caches(const Progress& progress,
                                                     const Catalog& catalog) {
  std::map<std::uint32_t, model::CacheId> caches;
  for (const FollowedKeyspace& source : catalog.keyspaces) {
    caches[source.record.database] = {progress.find_part(source.record.id)->local};
  }
  for (std::uint32_t database = 0; database < model::kDatabasesWithOwnLimit; ++database) {
    caches[database] = model::cache_id_of_database(database);
  }
  return caches;
}

}  // namespace

base::Status plan_settings(const model::Directory& directory, const Progress& progress,
                           const Catalog& catalog, std::vector<std::uint64_t>& copied,
                           cluster::DirectoryChange& change) {
  const ClientSettings& settings = *catalog.settings;
  SettingDigests digests{.before = {copied.begin(), copied.end()}};
  digests.before.insert(settings.copied.begin(), settings.copied.end());
  OSTRAKA_TRY(plan_users(directory, settings, digests, change));
  model::SettingsRecord own = directory.settings;
  plan_parameters(settings, digests, own.parameters);
  if (own != directory.settings) {
    change.put(own);
  }
  constexpr model::CacheLimit kNoLimit;
  for (const auto& [database, id] : local_caches(progress, catalog)) {
    const model::CacheRecord record = model::cache_record_of(directory, id);
    if (record.limit != kNoLimit &&
        !digests.before.contains(limit_digest(database, record.limit))) {
      continue;
    }
    const model::CacheLimit limit =
        settings.limits.contains(database) ? settings.limits.at(database) : kNoLimit;
    if (limit != kNoLimit) {
      digests.after.insert(limit_digest(database, limit));
    }
    if (limit != record.limit) {
      change.put(model::CacheRecord{.id = id, .version = record.version + 1, .limit = limit});
    }
  }
  copied.assign(digests.after.begin(), digests.after.end());
  return {};
}

bool plan_id_tag(const ClientSettings& primary, PairId pair, model::SettingsRecord& own) {
  // A primary that sends no parameters has no tag.
  if (changes::id_tag_in(own.parameters) !=
      changes::id_tag_in(primary.parameters.value_or(Parameters()))) {
    return false;
  }
  changes::renew_id_tag(own, base::hash64(fmt::format("{} {}", pair.id, pair.term)));
  return true;
}

}  // namespace ostraka::standby
