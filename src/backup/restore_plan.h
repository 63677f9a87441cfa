// What a restore takes from where: pure decisions.
//
// Threads: pure functions. Errors: invalid_argument and not_found, with what can be had instead.
#pragma once

#include "backup/directory.h"
#include "backup/manifest.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::backup {

struct RestoreRequest {
  std::uint32_t point = 0;                    // 0: the latest, or the one that has `at_ms`
  std::optional<std::int64_t> at_ms = {};     // none: the moment of the point
  std::vector<std::string> keyspaces = {};    // these
  std::vector<std::uint32_t> databases = {};  // and these; with neither: all

  [[nodiscard]] bool is_for_all() const { return keyspaces.empty() && databases.empty(); }
};

struct RestoredDatabase {
  std::uint32_t database = 0;
  std::optional<model::KeyspaceRecord> keyspace = {};  // none: it lies in the home shard
  // Of a range: where it was cut, as far as that can be said in plain letters.
  std::vector<std::string> split_points = {};
  std::size_t shards = 0;  // that it had
};

[[nodiscard]] base::Result<std::uint32_t> choose_point(const Folder& folder,
                                                       const RestoreRequest& restore_request);
[[nodiscard]] codec::Timestamp timestamp_of(const Manifest& point,
                                            const RestoreRequest& restore_request);
// As of when the home shard is read: at that moment, if it reaches back so far.
[[nodiscard]] codec::Timestamp meta_shard_timestamp_of(const Manifest& point,
                                                       const RestoreRequest& restore_request);
// `directory`: keyspaces and shards as of meta_shard_timestamp_of(). In the order of the databases.
[[nodiscard]] base::Result<std::vector<RestoredDatabase>> plan_restore(
    const Manifest& point, const model::Directory& directory,
    const RestoreRequest& restore_request);

}  // namespace ostraka::backup
