// Reclaims the space of large deleted ranges without waiting for other writes.
//
// To RocksDB the deletion of ten million keys is one small range tombstone, which compactions carry
// down as slowly as any other entry. Tables that contain such a tombstone are marked for compaction
// as they are written, and so are the resulting tables, down to the last level.
// Threads: any.
#pragma once

#include "port/engine.h"

#include <rocksdb/table_properties.h>

#include <deque>
#include <mutex>

namespace ostraka::engine_rocksdb {

class RemovedRanges final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  // Only the newest ranges are remembered.
  void add(port::FamilyRange range);

  [[nodiscard]] const char* Name() const override { return "ostraka.RemovedRanges"; }
  [[nodiscard]] rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(
      Context context) override;

 private:
  class Marker;

  std::mutex mutex_;
  std::deque<port::FamilyRange> ranges_;
};

}  // namespace ostraka::engine_rocksdb
