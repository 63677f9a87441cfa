// Gives the space of large removed ranges back without waiting for other writes.
//
// To RocksDB the removal of ten million keys is one small entry, which merges carry down as slowly
// as any other. Tables that hold such a removal are marked here as they are written, and are merged
// next; so are those that come of it, down to the last level. Threads: any.
#pragma once

#include "port/engine.h"

#include <rocksdb/table_properties.h>

#include <deque>
#include <mutex>

namespace ostraka::engine_rocksdb {

class RemovedRanges final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  // The newest ones are kept.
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
