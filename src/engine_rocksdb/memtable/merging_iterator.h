// Walks several sorted runs of a memory table as one.
//
// Threads: the one that made it.
#pragma once

#include <rocksdb/memtablerep.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace ostraka::engine_rocksdb {

// Entries as RocksDB encodes them, in the order of its comparator. No two compare equal.
using Run = std::vector<const char*>;

constexpr std::size_t kSequenceBytes = 8;  // behind the key, in RocksDB's internal keys

class MergingIterator : public rocksdb::MemTableRep::Iterator {
 public:
  // `compare`, which orders user keys by their bytes, and the entries outlive the iterator.
  MergingIterator(const rocksdb::MemTableRep::KeyComparator& compare,
                  std::vector<std::shared_ptr<const Run>> runs);

  [[nodiscard]] bool Valid() const override { return live_ != 0; }
  [[nodiscard]] const char* key() const override;
  void Next() override;
  void Prev() override;
  void Seek(const rocksdb::Slice& internal_key, const char* memtable_key) override;
  void SeekForPrev(const rocksdb::Slice& internal_key, const char* memtable_key) override;
  void SeekToFirst() override;
  void SeekToLast() override;

 private:
  enum class Direction : std::uint8_t { forward, backward };

  // What lies before `at` is behind the walk when it goes forward, and before it when it goes back.
  struct Cursor {
    const Run* run;
    std::size_t at;
    std::string_view user_key = {};  // of the entry it stands at, when there is one
  };

  [[nodiscard]] const char* entry(const Cursor& cursor) const {
    return (*cursor.run)[direction_ == Direction::forward ? cursor.at : cursor.at - 1];
  }
  [[nodiscard]] bool exhausted(const Cursor& cursor) const {
    return cursor.at == (direction_ == Direction::forward ? cursor.run->size() : 0);
  }
  // Entries before `key`, or up to and with it, of each run.
  template <typename Key>
  void place(const Key& key, bool with_key);
  // Makes the heap after the cursors were placed.
  void start(Direction direction);
  // The entry on top has been left.
  void settle_top();
  void read_key(Cursor& cursor) const;
  [[nodiscard]] bool comes_later(const Cursor& a, const Cursor& b) const;

  const rocksdb::MemTableRep::KeyComparator& compare_;
  const std::vector<std::shared_ptr<const Run>> runs_;
  std::vector<Cursor> cursors_;  // the first live_ are a heap, the next entry on top
  std::size_t live_ = 0;
  Direction direction_ = Direction::forward;
};

}  // namespace ostraka::engine_rocksdb
