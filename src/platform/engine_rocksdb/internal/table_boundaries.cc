#include "platform/engine_rocksdb/internal/table_boundaries.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <utility>

namespace ostraka::engine_rocksdb {

TableBoundaries::Keys TableBoundaries::of(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                                          std::uint64_t version) {
  const std::scoped_lock lock(mutex_);
  Cached& cached = cached_.at(family->GetID());
  if (cached.keys != nullptr && cached.version == version) {
    return cached.keys;
  }
  rocksdb::ColumnFamilyMetaData metadata;
  db.GetColumnFamilyMetaData(family, &metadata);
  std::vector<std::string> keys;
  for (const rocksdb::LevelMetaData& level : metadata.levels) {
    for (const rocksdb::SstFileMetaData& table : level.files) {
      keys.push_back(table.smallestkey);
      keys.push_back(table.largestkey);
    }
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  cached = {version, std::make_shared<const std::vector<std::string>>(std::move(keys))};
  return cached.keys;
}

}  // namespace ostraka::engine_rocksdb
