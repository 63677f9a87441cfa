#include "platform/engine_rocksdb/memtable/run_memtable.h"

#include "base/assert.h"
#include "base/hash.h"
#include "platform/engine_rocksdb/memtable/merging_iterator.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <mutex>
#include <new>
#include <utility>
#include <vector>

namespace ostraka::engine_rocksdb {
namespace {

constexpr std::size_t kBytesPerBucket = 256;
// Bounds what an iterator copies. Shorter runs are merged while no reader uses them.
constexpr std::size_t kRunMax = 4096;

struct Free {
  void operator()(const char** memory) const { std::free(static_cast<void*>(memory)); }
};

// A base class that frees the object's memory after the rest of the object is destroyed.
class OwnMemory {
 public:
  explicit OwnMemory(void* memory) : memory_(memory) {}
  OwnMemory(const OwnMemory&) = delete;
  OwnMemory& operator=(const OwnMemory&) = delete;

 protected:
  ~OwnMemory() { ::operator delete(memory_); }

 private:
  void* const memory_;
};

// An iterator requested with an arena. RocksDB destroys it in place and leaves its memory to the
// arena. No public header defines the arena, so this iterator owns its memory instead.
class PlacedMerge final : private OwnMemory, public MergingIterator {
 public:
  PlacedMerge(void* memory, const rocksdb::MemTableRep::KeyComparator& compare,
              std::vector<std::shared_ptr<const Run>> runs)
      : OwnMemory(memory), MergingIterator(compare, std::move(runs)) {}
  static PlacedMerge* make(const rocksdb::MemTableRep::KeyComparator& compare,
                           std::vector<std::shared_ptr<const Run>> runs) {
    void* const memory = ::operator new(sizeof(PlacedMerge));
    return std::construct_at(static_cast<PlacedMerge*>(memory), memory, compare, std::move(runs));
  }
};

class RunMemtable final : public rocksdb::MemTableRep {
 public:
  RunMemtable(const KeyComparator& compare, rocksdb::Allocator* allocator, std::size_t buckets)
      : rocksdb::MemTableRep(allocator),
        compare_(compare),
        // calloc's zero pages use no memory until they are touched.
        buckets_(static_cast<const char**>(std::calloc(buckets, sizeof(const char*)))),
        mask_(buckets - 1) {
    OSTRAKA_ASSERT(buckets_ != nullptr, "out of memory for a hash table");
  }

  // Each entry is preceded by a pointer to the previous head of its bucket.
  rocksdb::KeyHandle Allocate(std::size_t bytes, char** buffer) override {
    char* raw = nullptr;
    MemTableRep::Allocate(bytes + 2 * sizeof(const char*) - 1, &raw);
    const std::size_t misaligned = std::bit_cast<std::uintptr_t>(raw) % alignof(const char*);
    *buffer = raw + (misaligned == 0 ? 0 : alignof(const char*) - misaligned) + sizeof(const char*);
    return *buffer;
  }

  void Insert(rocksdb::KeyHandle handle) override {
    const auto* const entry = static_cast<const char*>(handle);
    const std::atomic_ref<const char*> first = bucket(UserKey(entry));
    const char* const next = first.load(std::memory_order_relaxed);
    std::memcpy(static_cast<char*>(handle) - sizeof next, static_cast<const void*>(&next),
                sizeof next);
    first.store(entry, std::memory_order_release);
    entries_.fetch_add(1, std::memory_order_relaxed);
    const std::scoped_lock lock(mutex_);
    if (!open_.empty() && (open_.size() == kRunMax || compare_(open_.back(), entry) > 0)) {
      seal();
    }
    open_.push_back(entry);
  }

  [[nodiscard]] bool Contains(const char* key) const override {
    const char* entry = first_of(UserKey(key));
    while (entry != nullptr && compare_(entry, key) != 0) {
      entry = next_of(entry);
    }
    return entry != nullptr;
  }

  [[nodiscard]] std::size_t ApproximateMemoryUsage() override {
    const std::size_t entries = entries_.load(std::memory_order_relaxed);
    return entries == 0 ? 0 : (entries + mask_ + 1) * sizeof(const char*);
  }

  [[nodiscard]] Iterator* GetIterator(rocksdb::Arena* arena) override {
    if (arena == nullptr) {
      return std::make_unique<MergingIterator>(compare_, runs()).release();
    }
    return PlacedMerge::make(compare_, runs());
  }

  // The key layout is private to RocksDB, so its own Get() does the reading. Get() requests an
  // iterator and, in 7.8.3 and 9.10, never deletes it. The iterator here is on the stack and owns
  // nothing, so it also works with a version that does delete it.
  void Get(const rocksdb::LookupKey& key, void* argument,
           bool (*callback)(void* argument, const char* entry)) override {
    alignas(Versions) std::array<std::byte, sizeof(Versions)> place;
    reading_ = std::construct_at(reinterpret_cast<Versions*>(place.data()), *this);
    MemTableRep::Get(key, argument, callback);
    reading_ = nullptr;
  }
  [[nodiscard]] Iterator* GetDynamicPrefixIterator(rocksdb::Arena* arena) override {
    return reading_ != nullptr ? reading_ : GetIterator(arena);
  }

 private:
  // The entries of one key, newest first.
  class Versions final : public Iterator {
   public:
    explicit Versions(const RunMemtable& table) : table_(table) {}
    static void operator delete(void* /*place*/) {}
    [[nodiscard]] bool Valid() const override { return entry_ != nullptr; }
    [[nodiscard]] const char* key() const override { return entry_; }
    void Next() override { find(table_.UserKey(entry_), table_.next_of(entry_)); }
    void Seek(const rocksdb::Slice& internal_key, const char* /*memtable_key*/) override {
      const rocksdb::Slice user_key(internal_key.data(), internal_key.size() - kSequenceBytes);
      find(user_key, table_.first_of(user_key));
      while (entry_ != nullptr && table_.compare_(entry_, internal_key) < 0) {
        Next();  // newer than the reader's snapshot
      }
    }
    void Prev() override { OSTRAKA_UNREACHABLE("the versions of a key are read forwards"); }
    void SeekForPrev(const rocksdb::Slice& /*key*/, const char* /*memtable_key*/) override {
      OSTRAKA_UNREACHABLE("the versions of a key are read forwards");
    }
    void SeekToFirst() override { OSTRAKA_UNREACHABLE("versions belong to a key"); }
    void SeekToLast() override { OSTRAKA_UNREACHABLE("versions belong to a key"); }

   private:
    void find(const rocksdb::Slice& user_key, const char* from) {
      entry_ = from;
      while (entry_ != nullptr && table_.UserKey(entry_) != user_key) {
        entry_ = table_.next_of(entry_);
      }
    }

    const RunMemtable& table_;
    const char* entry_ = nullptr;
  };

  [[nodiscard]] std::atomic_ref<const char*> bucket(const rocksdb::Slice& user_key) const {
    return std::atomic_ref(buckets_[base::hash64({user_key.data(), user_key.size()}) & mask_]);
  }
  [[nodiscard]] const char* first_of(const rocksdb::Slice& user_key) const {
    return bucket(user_key).load(std::memory_order_acquire);
  }
  [[nodiscard]] static const char* next_of(const char* entry) {
    const char* next = nullptr;
    std::memcpy(static_cast<void*>(&next), entry - sizeof next, sizeof next);
    return next;
  }

  // All runs, with a copy of the open run.
  [[nodiscard]] std::vector<std::shared_ptr<const Run>> runs() {
    const std::scoped_lock lock(mutex_);
    std::vector<std::shared_ptr<const Run>> all = sealed_;
    if (!open_.empty()) {
      all.push_back(std::make_shared<const Run>(open_));
    }
    return all;
  }

  // Requires the lock. Unordered entries produce runs of length one. Merging runs of similar size
  // moves each entry a logarithmic number of times, and leaves few runs for the iterators.
  void seal() {
    Run run = std::exchange(open_, {});
    while (!sealed_.empty() && sealed_.back()->size() <= 2 * run.size() &&
           sealed_.back()->size() + run.size() <= kRunMax) {
      Run merged(sealed_.back()->size() + run.size());
      std::ranges::merge(*sealed_.back(), run, merged.begin(),
                         [this](const char* a, const char* b) { return compare_(a, b) < 0; });
      run = std::move(merged);
      sealed_.pop_back();
    }
    sealed_.push_back(std::make_shared<const Run>(std::move(run)));
  }

  static thread_local Versions* reading_;  // of the Get() that runs on this thread

  const KeyComparator& compare_;
  const std::unique_ptr<const char*[], Free> buckets_;
  const std::size_t mask_;
  std::atomic<std::size_t> entries_ = 0;
  std::mutex mutex_;  // guards the two members below
  std::vector<std::shared_ptr<const Run>> sealed_;
  Run open_;
};

thread_local RunMemtable::Versions* RunMemtable::reading_ = nullptr;

}  // namespace

RunMemtableFactory::RunMemtableFactory(std::size_t table_bytes)
    : buckets_(std::bit_ceil(table_bytes / kBytesPerBucket + 1)) {}

rocksdb::MemTableRep* RunMemtableFactory::CreateMemTableRep(
    const rocksdb::MemTableRep::KeyComparator& compare, rocksdb::Allocator* allocator,
    const rocksdb::SliceTransform* /*transform*/, rocksdb::Logger* /*logger*/) {
  return std::make_unique<RunMemtable>(compare, allocator, buckets_).release();
}

}  // namespace ostraka::engine_rocksdb
