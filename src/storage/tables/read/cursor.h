// Ordered access to rows, including tombstones, and the merging of several sources.
//
// A cursor is limited to a key range. After an error it must not be used again.
// Threads: one at a time.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/tables/format/block.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::tables {

class Cursor {
 public:
  Cursor() = default;
  Cursor(const Cursor&) = delete;
  Cursor& operator=(const Cursor&) = delete;
  virtual ~Cursor() = default;

  // To the first row at or after `key`.
  [[nodiscard]] virtual base::Status seek(base::ByteView key) = 0;
  // To the last row before `key`.
  [[nodiscard]] virtual base::Status seek_before(base::ByteView key) = 0;
  // These two require a row.
  [[nodiscard]] virtual base::Status next() = 0;
  [[nodiscard]] virtual base::Status prev() = 0;
  // None past either end. Valid until the cursor moves.
  [[nodiscard]] const std::optional<Row>& row() const { return row_; }

 protected:
  void set_row(std::optional<Row> row) { row_ = row; }

 private:
  std::optional<Row> row_;
};

// Of the rows with equal keys, only that of the first source is visible.
class MergingCursor final : public Cursor {
 public:
  explicit MergingCursor(std::vector<std::unique_ptr<Cursor>> sources)
      : sources_(std::move(sources)) {}

  [[nodiscard]] base::Status seek(base::ByteView key) override;
  [[nodiscard]] base::Status seek_before(base::ByteView key) override;
  [[nodiscard]] base::Status next() override;
  [[nodiscard]] base::Status prev() override;

 private:
  template <typename Move>
  [[nodiscard]] base::Status move_all(bool is_forward, Move move);

  std::vector<std::unique_ptr<Cursor>> sources_;
  bool is_forward_ = true;
  std::string key_;  // a copy, because moving a source invalidates its row
};

}  // namespace ostraka::tables
