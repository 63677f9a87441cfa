// Plans a restore: chooses the restore point and the source of each database. With a time in the
// request, this is a point-in-time restore.
//
// Threads: pure functions. Errors: invalid_argument and not_found; the text says what is available.
#pragma once

#include "storage/backup/directory.h"
#include "storage/backup/manifest.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::backup {

struct RestoreRequest {
  std::uint32_t point = 0;                  // 0: the latest point, or the point that covers `at_ms`
  std::optional<std::int64_t> at_ms = {};   // none: the timestamp of the point
  std::vector<std::string> keyspaces = {};  // selected by name
  std::vector<std::uint32_t> databases = {};  // selected by number; both empty: all
  bool skips_unreadable = false;              // leaves out the keyspaces that the point has omitted

  [[nodiscard]] bool is_for_all() const { return keyspaces.empty() && databases.empty(); }
};

struct RestoredDatabase {
  std::uint32_t database = 0;
  std::optional<model::KeyspaceRecord> keyspace = {};  // none: the database is in the meta shard
  // For a range-sharded keyspace: its split points, approximated by printable text.
  std::vector<std::string> split_points = {};
  std::size_t shards = 0;  // at the time of the backup
  // For a database in the meta shard: the retention of its change stream. See settings.h.
  std::uint64_t changes_ms = 0;
  model::CacheLimit size_limit = {};
};

[[nodiscard]] base::Result<std::uint32_t> choose_point(const Folder& folder,
                                                       const RestoreRequest& restore_request);
[[nodiscard]] codec::Timestamp timestamp_of(const Manifest& point,
                                            const RestoreRequest& restore_request);
// The timestamp at which the meta shard is read: the requested time, if its history covers that.
[[nodiscard]] codec::Timestamp meta_shard_timestamp_of(const Manifest& point,
                                                       const RestoreRequest& restore_request);
// `directory` has the keyspaces and shards as of meta_shard_timestamp_of(). The result is ordered
// by database number.
[[nodiscard]] base::Result<std::vector<RestoredDatabase>> plan_restore(
    const Manifest& point, const model::Directory& directory,
    const RestoreRequest& restore_request);

}  // namespace ostraka::backup
