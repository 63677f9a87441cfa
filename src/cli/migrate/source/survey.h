// Validates a whole source before anything is written, and records what it contains.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/migrate/load/target_databases.h"
#include "cli/migrate/source/source.h"
#include "codec/rdb/file.h"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::migrate {

struct Survey {
  std::uint64_t keys = 0;      // in snapshots, including those that have expired
  std::uint64_t commands = 0;  // in append-only files
  std::set<std::string> libraries;
  // The target databases that get keys, that get unexpired keys, and that commands write to.
  std::set<std::uint64_t> databases;
  std::set<std::uint64_t> live_databases;
  std::set<std::uint64_t> command_databases;
  // For each snapshot: the source's database that its replication stream starts in.
  std::vector<std::uint64_t> stream_databases;
  // The number of keys whose values belong to a module, by type, and descriptions of the first.
  std::map<std::string, std::uint64_t> module_values;
  std::vector<std::string> first_module_keys;
  std::set<std::string> modules_with_data;  // auxiliary data, which belongs to no key
  // The keys other than hashes whose members have TTLs in KeyDB, and a description of the first.
  std::uint64_t with_member_ttls = 0;
  std::string first_with_member_ttls;
};

[[nodiscard]] bool has_expired(const rdb::FileItem& piece);

// Sets `commands_at` of each part. Errors name the part and the position.
[[nodiscard]] base::Result<Survey> survey_source(SourceParts& parts, const TargetDatabases& target);

}  // namespace ostraka::migrate
