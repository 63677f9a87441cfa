#include "storage/tables/read/layered_iterator.h"

#include "storage/tables/local_row.h"
#include "storage/tables/read/cursor.h"
#include "storage/tables/read/run_cursor.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::tables {
namespace {

constexpr std::size_t kTombstonesPerStep = 1000;

class LocalCursor final : public Cursor {
 public:
  LocalCursor(std::unique_ptr<port::EngineIterator> rows, port::Family family,
              const KeyRange& range)
      : rows_(std::move(rows)), family_(family), range_(range) {}

  base::Status seek(base::ByteView key) override {
    if (key >= range_.upper) {
      set_row(std::nullopt);
      return {};
    }
    rows_->seek(std::max<base::ByteView>(key, range_.lower).substr(1));
    return take_row();
  }

  base::Status seek_before(base::ByteView key) override {
    OSTRAKA_TRY(seek(key));
    row().has_value() ? rows_->prev() : rows_->seek_last();
    return take_row();
  }

  base::Status next() override {
    rows_->next();
    return take_row();
  }

  base::Status prev() override {
    rows_->prev();
    return take_row();
  }

 private:
  base::Status take_row() {
    set_row(std::nullopt);
    if (!rows_->valid()) {
      return rows_->status();
    }
    OSTRAKA_ASSIGN(const LocalRow local, decode_local_row(rows_->value()));
    make_table_key(family_, rows_->key(), key_);
    set_row(Row{.key = key_, .value = local.value, .is_tombstone = local.is_tombstone});
    return {};
  }

  const std::unique_ptr<port::EngineIterator> rows_;
  const port::Family family_;
  const KeyRange& range_;
  std::string key_;
};

class LayeredIterator final : public port::EngineIterator {
 public:
  LayeredIterator(std::unique_ptr<port::EngineIterator> local, TableCache& tables,
                  std::shared_ptr<const Manifest> manifest, const port::FamilyRange& range,
                  std::function<void(const base::Error&)> on_error)
      : manifest_(std::move(manifest)),
        family_(range.family),
        range_(key_range_of(range)),
        yields_(range.yields_at_tombstones),
        on_error_(std::move(on_error)),
        rows_(sources(std::move(local), tables)) {}

  void seek(base::ByteView key) override {
    make_table_key(family_, key, sought_);
    move(true, [this] { return rows_.seek(sought_); });
  }
  void seek_first() override {
    move(true, [this] { return rows_.seek(range_.lower); });
  }
  void seek_last() override {
    move(false, [this] { return rows_.seek_before(range_.upper); });
  }
  void next() override {
    move(true, [this] { return rows_.next(); });
  }
  void prev() override {
    move(false, [this] { return rows_.prev(); });
  }
  [[nodiscard]] bool valid() const override {
    return status_.has_value() && rows_.row().has_value();
  }
  [[nodiscard]] base::ByteView key() const override { return rows_.row()->key.substr(1); }
  [[nodiscard]] base::ByteView value() const override { return rows_.row()->value; }
  [[nodiscard]] bool is_in_tombstone_run() const override {
    return valid() && rows_.row()->is_tombstone;
  }
  [[nodiscard]] base::Status status() const override { return status_; }

 private:
  std::vector<std::unique_ptr<Cursor>> sources(std::unique_ptr<port::EngineIterator> local,
                                               TableCache& tables) const {
    std::vector<std::unique_ptr<Cursor>> all;
    all.push_back(std::make_unique<LocalCursor>(std::move(local), family_, range_));
    for (const Run& run : manifest_->runs) {
      if (const auto ref = first_ending_after(run, range_.lower);
          ref != run.end() && ref->keys.lower < range_.upper) {
        all.push_back(std::make_unique<RunCursor>(tables, manifest_->location, run, range_,
                                                  ReadPath::cached));
      }
    }
    return all;
  }

  template <typename Move>
  void move(bool is_forward, Move first_step) {
    if (!status_.has_value()) {
      return;
    }
    status_ = first_step();
    for (std::size_t skipped = 0;
         is_in_tombstone_run() && !(yields_ && skipped == kTombstonesPerStep); ++skipped) {
      status_ = is_forward ? rows_.next() : rows_.prev();
    }
    if (!status_.has_value()) {
      on_error_(status_.error());
    }
  }

  const std::shared_ptr<const Manifest> manifest_;
  const port::Family family_;
  const KeyRange range_;
  const bool yields_;
  const std::function<void(const base::Error&)> on_error_;
  MergingCursor rows_;
  std::string sought_;
  base::Status status_;
};

}  // namespace

std::unique_ptr<port::EngineIterator> make_layered_iterator(
    std::unique_ptr<port::EngineIterator> local, TableCache& tables,
    std::shared_ptr<const Manifest> manifest, const port::FamilyRange& range,
    std::function<void(const base::Error&)> on_error) {
  return std::make_unique<LayeredIterator>(std::move(local), tables, std::move(manifest), range,
                                           std::move(on_error));
}

}  // namespace ostraka::tables
