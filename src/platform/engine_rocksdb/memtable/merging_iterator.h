// Iterates over several sorted runs of a memtable as one sequence.
//
// Threads: the thread that created it.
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

constexpr std::size_t kSequenceBytes = 8;  // after the user key, in RocksDB's internal keys

class MergingIterator : public rocksdb::MemTableRep::Iterator {
 public:
  // `compare` must order user keys bytewise. It and the entries must outlive the iterator.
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

  // Going forward, the entries before `at` are consumed; going backward, they are still to come.
  struct Cursor {
    const Run* run;
    std::size_t at;
    std::string_view user_key = {};  // of the current entry, if any
  };

  [[nodiscard]] const char* entry(const Cursor& cursor) const {
    return (*cursor.run)[direction_ == Direction::forward ? cursor.at : cursor.at - 1];
  }
  [[nodiscard]] bool exhausted(const Cursor& cursor) const {
    return cursor.at == (direction_ == Direction::forward ? cursor.run->size() : 0);
  }
  // Places each cursor after the entries before `key`, or with `with_key` also after `key`.
  template <typename Key>
  void place(const Key& key, bool with_key);
  // Builds the heap after the cursors were placed.
  void start(Direction direction);
  // Restores the heap after the top cursor has moved.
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
