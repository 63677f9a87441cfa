// Attributes the values in blob files to key ranges, which RocksDB does not do. Otherwise one
// keyspace's large values would count towards the size of the others.
//
// Each table gets a property with samples: a key, and the bytes of the blobs from there up to the
// next sample. No sample spans two keyspaces. Format: docs/formats/engine.md.
// Threads: any.
#pragma once

#include "port/engine.h"

#include <rocksdb/db.h>
#include <rocksdb/table_properties.h>

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::engine_rocksdb {

// Of one column family.
class BlobSizes final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  struct Estimate {
    std::uint64_t in_range = 0;
    std::uint64_t unattributed = 0;  // of the whole family, in tables that have no samples
  };

  [[nodiscard]] const char* Name() const override { return "ostraka.BlobSizes"; }
  [[nodiscard]] rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(
      Context context) override;

  // Blocking. Reads the samples of new tables.
  void refresh(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);
  // As of the last refresh().
  [[nodiscard]] Estimate estimate(const port::FamilyRange& range);

 private:
  using Samples = std::vector<std::pair<std::string, std::uint64_t>>;

  std::mutex refreshing_;                    // guards tables_
  std::map<std::uint64_t, Samples> tables_;  // by file number
  std::mutex mutex_;                         // guards everything below
  Samples totals_;  // sorted; each has the bytes up to and including its own
  std::uint64_t unattributed_ = 0;
};

}  // namespace ostraka::engine_rocksdb
