#include "cli/backup/restore_caches.h"

#include "codec/cluster/directory.h"
#include "codec/command/cache_text.h"
#include "model/cache_lookup.h"
#include "model/shard.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace ostraka::cli {

base::Status read_size_limits(kv::Dump& meta_shard, std::span<backup::RestoredDatabase> plan) {
  for (backup::RestoredDatabase& restored : plan) {
    const std::string key = codec::directory_key(
        restored.keyspace.has_value() ? model::cache_id_of(*restored.keyspace)
                                      : model::cache_id_of_database(restored.database));
    OSTRAKA_ASSIGN(const auto records, meta_shard.strings(model::kDirectoryKeyspace, key));
    for (const std::string& record : records) {
      model::Directory directory;
      OSTRAKA_TRY(codec::decode_directory_record(key, record, directory));
      restored.size_limit = directory.caches.front().limit;
    }
  }
  return {};
}

// The backup's own limit is allowed, because an interrupted restore may have set it already.
base::Status check_size_limits(BackupClient& client,
                               std::span<const backup::RestoredDatabase> plan) {
  OSTRAKA_ASSIGN(const auto there, client.keyspaces(0));
  for (const backup::RestoredDatabase& restored : plan) {
    if (restored.database >= model::kDatabasesWithOwnLimit &&
        std::ranges::find(there, restored.database, &model::KeyspaceRecord::database) ==
            there.end()) {
      continue;
    }
    // A user who may restore need not be allowed to run CONFIG.
    const auto reply = client.call({"CONFIG", "GET", "maxmemory"}, restored.database);
    const std::uint64_t bytes = reply.has_value() && reply->items.size() == 2
                                    ? codec::parse_memory_value(reply->items[1].text).value_or(0)
                                    : 0;
    if (bytes != 0 && bytes != restored.size_limit.bytes) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("database {} has a size limit, which could evict or refuse "
                                    "restored keys: remove it with CONFIG SET maxmemory 0",
                                    restored.database));
    }
  }
  return {};
}

}  // namespace ostraka::cli
