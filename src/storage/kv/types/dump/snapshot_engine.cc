#include "storage/kv/types/dump/snapshot_engine.h"

#include <utility>

namespace ostraka::kv {

class SnapshotEngine::Iterator final : public port::EngineIterator {
 public:
  Iterator(SnapshotEngine& owner, port::FamilyRange range)
      : owner_(owner),
        range_(std::move(range)),
        rows_(owner.engine().iterate(range_, owner.then_.get())) {
    owner_.open_.push_back(this);
  }
  ~Iterator() override { std::erase(owner_.open_, this); }

  void seek(base::ByteView key) override { rows_->seek(key); }
  void seek_first() override { rows_->seek_first(); }
  void seek_last() override { rows_->seek_last(); }
  void next() override { rows_->next(); }
  void prev() override { rows_->prev(); }
  [[nodiscard]] bool valid() const override { return rows_->valid(); }
  [[nodiscard]] base::ByteView key() const override { return rows_->key(); }
  [[nodiscard]] base::ByteView value() const override { return rows_->value(); }
  [[nodiscard]] bool is_in_tombstone_run() const override { return rows_->is_in_tombstone_run(); }
  [[nodiscard]] base::Status status() const override { return rows_->status(); }

  [[nodiscard]] const port::FamilyRange& range() const { return range_; }

 private:
  SnapshotEngine& owner_;
  const port::FamilyRange range_;
  const std::unique_ptr<port::EngineIterator> rows_;
};

std::unique_ptr<port::EngineIterator> SnapshotEngine::iterate(
    const port::FamilyRange& range, const port::EngineSnapshot* /*snapshot*/) {
  return std::make_unique<Iterator>(*this, range);
}

void SnapshotEngine::read_ahead(port::Family family, std::size_t rows_max, std::size_t bytes_max) {
  for (const Iterator* const open : open_) {
    if (open->range().family != family || !open->valid()) {
      continue;
    }
    const auto ahead = engine().iterate(
        {.family = family, .lower = std::string(open->key()), .upper = open->range().upper},
        then_.get());
    std::size_t rows = 0;
    std::size_t bytes = 0;
    // The owner meets any error itself.
    for (ahead->seek_first(); ahead->valid() && rows < rows_max && bytes < bytes_max;
         ahead->next(), ++rows) {
      bytes += ahead->value().size();
    }
  }
}

}  // namespace ostraka::kv
