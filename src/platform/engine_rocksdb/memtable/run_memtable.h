// The memtable of the `data` family.
//
// Batches arrive in key order, so a new entry almost always follows the previous entry. The
// memtable is therefore a list of sorted runs, and an insert is an append, whereas RocksDB's skip
// list would chase pointers through uncached memory. A hash table serves point lookups; iterators,
// including the flush, merge the runs.
//
// Threads: one writer and any number of concurrent readers. RocksDB hides entries newer than a
// reader's snapshot, so it does not matter whether a reader sees an entry that is being inserted.
#pragma once

#include <rocksdb/memtablerep.h>

#include <cstddef>

namespace ostraka::engine_rocksdb {

class RunMemtableFactory final : public rocksdb::MemTableRepFactory {
 public:
  // `table_bytes` is the size at which a memtable is flushed; it sizes the hash table.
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
