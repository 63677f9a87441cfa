#include "storage/kv/types/collection/row_iterator.h"

#include <iterator>
#include <utility>

namespace ostraka::kv {
namespace {

class EngineRows final : public RowIterator {
 public:
  EngineRows(std::unique_ptr<port::EngineIterator> rows, bool forward)
      : rows_(std::move(rows)), forward_(forward) {
    forward_ ? rows_->seek_first() : rows_->seek_last();
  }

  [[nodiscard]] bool valid() const override { return rows_->valid(); }
  void step() override { forward_ ? rows_->next() : rows_->prev(); }
  [[nodiscard]] base::ByteView key() const override { return rows_->key(); }
  [[nodiscard]] base::ByteView value() const override { return rows_->value(); }
  [[nodiscard]] base::Status status() const override { return rows_->status(); }

 private:
  std::unique_ptr<port::EngineIterator> rows_;
  bool forward_;
};

class LayeredRows final : public RowIterator {
 public:
  LayeredRows(RowWrites::const_iterator begin, RowWrites::const_iterator end, const RowRange& range,
              std::unique_ptr<RowIterator> below, std::size_t& scans)
      : begin_(begin), end_(end), forward_(range.forward), below_(std::move(below)), scans_(scans) {
    ++scans_;
    settle();
  }
  LayeredRows(const LayeredRows&) = delete;
  LayeredRows& operator=(const LayeredRows&) = delete;
  ~LayeredRows() override { --scans_; }

  [[nodiscard]] bool valid() const override { return on_ != nullptr || below_->valid(); }
  void step() override {
    pass();
    settle();
  }
  [[nodiscard]] base::ByteView key() const override {
    return on_ != nullptr ? base::ByteView(on_->first) : below_->key();
  }
  [[nodiscard]] base::ByteView value() const override {
    return on_ != nullptr ? base::ByteView(on_->second.value) : below_->value();
  }
  [[nodiscard]] base::Status status() const override { return below_->status(); }

 private:
  // For equal keys, the layer's row wins.
  void choose() {
    on_ = nullptr;
    // After a read error, continuing with this layer would skip the remaining rows below.
    if (begin_ == end_ || (!below_->valid() && !below_->status().has_value())) {
      return;
    }
    const auto& next = forward_ ? *begin_ : *std::prev(end_);
    if (!below_->valid() ||
        (forward_ ? next.first <= below_->key() : next.first >= below_->key())) {
      on_ = &next;
    }
  }
  void pass() {
    if (on_ == nullptr || (below_->valid() && below_->key() == on_->first)) {
      below_->step();
    }
    if (on_ != nullptr) {
      forward_ ? ++begin_ : --end_;
    }
  }
  // Skips deleted rows.
  void settle() {
    for (choose(); on_ != nullptr && !on_->second.present; choose()) {
      pass();
    }
  }

  RowWrites::const_iterator begin_;  // the unvisited part of the layer
  RowWrites::const_iterator end_;
  const RowWrites::value_type* on_ = nullptr;  // null: the current row comes from below
  bool forward_;
  std::unique_ptr<RowIterator> below_;
  std::size_t& scans_;
};

}  // namespace

std::unique_ptr<RowIterator> scan_engine(port::Engine& engine, port::Family family,
                                         const RowRange& range) {
  return std::make_unique<EngineRows>(
      engine.iterate({.family = family, .lower = range.lower, .upper = range.upper}),
      range.forward);
}

std::unique_ptr<RowIterator> scan_layer(const RowWrites& writes, const RowRange& range,
                                        std::unique_ptr<RowIterator> below, std::size_t& scans) {
  const auto begin = writes.lower_bound(range.lower);
  if (begin == writes.end() || begin->first >= range.upper) {
    return below;
  }
  return std::make_unique<LayeredRows>(begin, writes.lower_bound(range.upper), range,
                                       std::move(below), scans);
}

}  // namespace ostraka::kv
