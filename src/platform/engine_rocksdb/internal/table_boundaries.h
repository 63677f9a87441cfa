// The first and last keys of the live tables, cached. An iteration that loses a table misses these
// keys, so they are the samples against which checked_iterator.h checks it. Any key is a valid
// sample, so an outdated list does no harm.
//
// Threads: any.
#pragma once

#include "port/engine.h"

#include <rocksdb/db.h>

#include <array>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace ostraka::engine_rocksdb {

class TableBoundaries {
 public:
  using Keys = std::shared_ptr<const std::vector<std::string>>;  // sorted, unique

  // `version` changes whenever the set of tables does.
  [[nodiscard]] Keys of(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                        std::uint64_t version);

 private:
  struct Cached {
    std::uint64_t version = 0;
    Keys keys;
  };
  std::mutex mutex_;
  std::array<Cached, port::kFamilyCount> cached_;
};

}  // namespace ostraka::engine_rocksdb
