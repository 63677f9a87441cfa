#include "storage/backup/part_engine.h"

#include "base/assert.h"
#include "storage/backup/format/merging_iterator.h"

#include <string>
#include <utility>
#include <vector>

namespace ostraka::backup {
namespace {

// Several blocks of each run of the longest chain.
constexpr std::size_t kPartCacheBytes = std::size_t{128} << 20;

// The code that reads a shard creates a write batch, but never writes to it.
class NoBatch final : public port::WriteBatch {
 public:
  void put(port::Family, base::ByteView, base::ByteView) override { never(); }
  void remove(port::Family, base::ByteView) override { never(); }
  void remove_range(port::Family, base::ByteView, base::ByteView) override { never(); }
  void clear() override {}
  std::size_t bytes() const override { return 0; }
  bool empty() const override { return true; }

  [[noreturn]] static void never() { OSTRAKA_UNREACHABLE("a backup is read-only"); }
};

class PartEngine final : public port::Engine {
 public:
  PartEngine(port::FileSystem& files, std::span<const Manifest> chain, model::KeyspaceId keyspace)
      : blocks_(files, kPartCacheBytes) {
    for (std::size_t number = 0; number < kRowKinds; ++number) {
      const auto kind = static_cast<codec::RowKind>(number);
      for (Run& run : runs_of(chain, keyspace, kind)) {
        (kind == codec::RowKind::record ? data_ : history_).push_back(std::move(run));
      }
    }
  }

  base::Result<bool> get(port::Family family, base::ByteView key, std::string& value,
                         const port::EngineSnapshot*) override {
    for (const Run& run : runs(family)) {
      RunCursor cursor(run, blocks_);
      OSTRAKA_TRY(cursor.seek(key));
      if (cursor.valid() && cursor.row().key == key) {
        value = cursor.row().value.value_or(base::ByteView());
        return cursor.row().value.has_value();
      }
    }
    return false;
  }
  std::unique_ptr<port::EngineIterator> iterate(const port::FamilyRange& range,
                                                const port::EngineSnapshot*) override {
    return std::make_unique<MergedRows>(runs(range.family), blocks_, range.lower, range.upper);
  }
  std::unique_ptr<port::EngineSnapshot> snapshot() override {
    return std::make_unique<port::EngineSnapshot>();
  }
  std::unique_ptr<port::WriteBatch> new_batch() override { return std::make_unique<NoBatch>(); }
  port::EngineStats stats() override { return {}; }
  std::uint64_t epoch() const override { return 1; }

  base::Status write(port::WriteBatch&) override { NoBatch::never(); }
  std::unique_ptr<port::EngineWrite> begin_write(port::WriteBatch&) override { NoBatch::never(); }
  void flush(OnFlushed) override { NoBatch::never(); }
  base::Result<std::vector<port::TableFile>> export_ranges(const port::EngineSnapshot&,
                                                           const std::vector<port::FamilyRange>&,
                                                           const std::string&) override {
    NoBatch::never();
  }
  base::Status ingest_replacing(const std::vector<port::FamilyRange>&,
                                const std::vector<port::TableFile>&, port::WriteBatch&) override {
    NoBatch::never();
  }
  void replace_all(std::vector<port::FamilyRange>, std::vector<port::TableFile>,
                   OnFlushed) override {
    NoBatch::never();
  }
  base::Result<port::VerifyProgress> verify(const port::EnginePosition&, std::uint64_t) override {
    NoBatch::never();
  }

 private:
  [[nodiscard]] std::span<const Run> runs(port::Family family) const {
    if (family == port::Family::data) {
      return data_;
    }
    return family == port::Family::history ? history_ : std::span<const Run>();
  }

  BlockCache blocks_;
  std::vector<Run> data_;
  std::vector<Run> history_;  // rows of different kinds never have the same key
};

}  // namespace

std::unique_ptr<port::Engine> open_part(port::FileSystem& files, std::span<const Manifest> chain,
                                        model::KeyspaceId keyspace) {
  return std::make_unique<PartEngine>(files, chain, keyspace);
}

}  // namespace ostraka::backup
