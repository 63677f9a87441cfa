// Where RocksDB keeps what was written to the family `data` and is not flushed yet.
//
// Batches come in key order, so a new entry nearly always belongs behind the one before it. A table
// is therefore a list of sorted runs: an insert appends, where RocksDB's skip list walks through
// memory that is in no cache. A hash table over the keys serves reads of one key; iterators, the
// flush among them, merge the runs.
//
// Threads: one writer, any number of readers beside it. RocksDB hides from a reader whatever has a
// later sequence number than its snapshot, so it does not matter whether a reader meets an entry
// that is being inserted.
#pragma once

#include <rocksdb/memtablerep.h>

#include <cstddef>

namespace ostraka::engine_rocksdb {

class RunMemtableFactory final : public rocksdb::MemTableRepFactory {
 public:
  // `table_bytes`: when a table is flushed; the hash table is made for that.
  explicit RunMemtableFactory(std::size_t table_bytes);

  [[nodiscard]] const char* Name() const override { return "ostraka.RunTable"; }
  using rocksdb::MemTableRepFactory::CreateMemTableRep;
  [[nodiscard]] rocksdb::MemTableRep* CreateMemTableRep(
      const rocksdb::MemTableRep::KeyComparator& compare, rocksdb::Allocator* allocator,
      const rocksdb::SliceTransform* transform, rocksdb::Logger* logger) override;

 private:
  const std::size_t buckets_;
};

}  // namespace ostraka::engine_rocksdb
