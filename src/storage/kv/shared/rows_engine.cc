#include "storage/kv/shared/rows_engine.h"

#include "base/assert.h"

#include <algorithm>
#include <span>

namespace ostraka::kv {
namespace {

[[noreturn]] void only_reads() { OSTRAKA_UNREACHABLE("the rows of a checkpoint are only read"); }

class CollectingBatch final : public port::WriteBatch {
 public:
  explicit CollectingBatch(RowsEngine::Puts& puts) : puts_(puts) {}

  void put(port::Family family, base::ByteView key, base::ByteView value) override {
    puts_[{family, std::string(key)}] = value;
  }
  void remove(port::Family family, base::ByteView key) override {
    puts_.erase({family, std::string(key)});
  }
  void remove_range(port::Family /*family*/, base::ByteView /*lower*/,
                    base::ByteView /*upper*/) override {
    only_reads();
  }
  void clear() override {}
  [[nodiscard]] std::size_t bytes() const override { return 0; }
  [[nodiscard]] bool empty() const override { return puts_.empty(); }

 private:
  RowsEngine::Puts& puts_;
};

class CheckpointRowIterator final : public port::EngineIterator {
 public:
  explicit CheckpointRowIterator(std::span<const CheckpointRow> rows)
      : rows_(rows), at_(rows.size()) {}

  void seek(base::ByteView key) override {
    at_ = static_cast<std::size_t>(std::ranges::lower_bound(rows_, key, {}, &CheckpointRow::key) -
                                   rows_.begin());
  }
  void seek_first() override { at_ = 0; }
  void seek_last() override { at_ = rows_.size() - 1; }
  void next() override { ++at_; }
  void prev() override { --at_; }
  [[nodiscard]] bool valid() const override { return at_ < rows_.size(); }
  [[nodiscard]] base::ByteView key() const override { return rows_[at_].key; }
  [[nodiscard]] base::ByteView value() const override { return rows_[at_].value; }
  [[nodiscard]] base::Status status() const override { return {}; }

 private:
  std::span<const CheckpointRow> rows_;
  std::size_t at_;  // wraps around before the first row
};

}  // namespace

CheckpointRows::const_iterator first_row_from(const CheckpointRows& rows, port::Family family,
                                              base::ByteView key) {
  return std::ranges::lower_bound(rows, std::pair(family, key), {}, [](const CheckpointRow& row) {
    return std::pair(row.family, base::ByteView(row.key));
  });
}

std::unique_ptr<port::WriteBatch> RowsEngine::new_batch() {
  return std::make_unique<CollectingBatch>(puts_);
}

base::Result<bool> RowsEngine::get(port::Family family, base::ByteView key, std::string& value,
                                   const port::EngineSnapshot* /*snapshot*/) {
  const auto row = first_row_from(rows_, family, key);
  if (row == rows_.end() || row->family != family || row->key != key) {
    return false;
  }
  value = row->value;
  return true;
}

std::unique_ptr<port::EngineIterator> RowsEngine::iterate(
    const port::FamilyRange& range, const port::EngineSnapshot* /*snapshot*/) {
  const auto first = first_row_from(rows_, range.family, range.lower);
  const auto end = std::find_if(first, rows_.end(), [&range](const CheckpointRow& row) {
    return row.family != range.family || (!range.upper.empty() && row.key >= range.upper);
  });
  return std::make_unique<CheckpointRowIterator>(std::span(first, end));
}

base::Status RowsEngine::write(port::WriteBatch& /*batch*/) { only_reads(); }

std::unique_ptr<port::EngineWrite> RowsEngine::begin_write(port::WriteBatch& /*batch*/) {
  only_reads();
}

std::unique_ptr<port::EngineSnapshot> RowsEngine::snapshot() { only_reads(); }

void RowsEngine::flush(OnFlushed /*on_flushed*/) { only_reads(); }

base::Result<std::vector<port::TableFile>> RowsEngine::export_ranges(
    const port::EngineSnapshot& /*snapshot*/, const std::vector<port::FamilyRange>& /*ranges*/,
    const std::string& /*folder*/) {
  only_reads();
}

base::Status RowsEngine::ingest_replacing(const std::vector<port::FamilyRange>& /*ranges*/,
                                          const std::vector<port::TableFile>& /*tables*/,
                                          port::WriteBatch& /*extra*/) {
  only_reads();
}

void RowsEngine::replace_all(std::vector<port::FamilyRange> /*ranges*/,
                             std::vector<port::TableFile> /*tables*/, OnFlushed /*on_done*/) {
  only_reads();
}

base::Result<port::VerifyProgress> RowsEngine::verify(const port::EnginePosition& /*from*/,
                                                      std::uint64_t /*bytes_max*/) {
  only_reads();
}

}  // namespace ostraka::kv
