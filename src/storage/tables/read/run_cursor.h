// Reads the rows of tables: a cursor over one run, and the lookup of a key in a manifest.
//
// Errors: those of TableCache::read(). Threads: one at a time.
#pragma once

#include "storage/tables/manifest.h"
#include "storage/tables/read/cursor.h"
#include "storage/tables/table_cache.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::tables {

// Returns true and fills `value` if the newest row of `key` is not a tombstone.
[[nodiscard]] base::Result<bool> find_in_tables(TableCache& tables, const Manifest& manifest,
                                                base::ByteView key, std::string& value);

enum class ReadPath : std::uint8_t {
  cached,  // TableCache::read()
  once,    // TableCache::read_once(), which blocks
};

class RunCursor final : public Cursor {
 public:
  // All arguments outlive the cursor.
  RunCursor(TableCache& tables, const Location& location, const Run& run, const KeyRange& range,
            ReadPath path)
      : tables_(tables), location_(location), run_(run), range_(range), path_(path) {}

  [[nodiscard]] base::Status seek(base::ByteView key) override;
  [[nodiscard]] base::Status seek_before(base::ByteView key) override;
  [[nodiscard]] base::Status next() override;
  [[nodiscard]] base::Status prev() override;

 private:
  // The part of the current reference that lies in the cursor's range.
  [[nodiscard]] base::ByteView lower() const;
  [[nodiscard]] base::ByteView upper() const;
  // These two leave the cursor without a row if the current reference has none.
  [[nodiscard]] base::Status seek_in_table(base::ByteView key);
  [[nodiscard]] base::Status seek_before_in_table(base::ByteView key);
  [[nodiscard]] base::Status settle_forward();
  [[nodiscard]] base::Status step_back();
  [[nodiscard]] base::Status load_index();
  [[nodiscard]] base::Status load_block(std::size_t number, bool is_sequential);

  TableCache& tables_;
  const Location& location_;
  const Run& run_;
  const KeyRange& range_;
  const ReadPath path_;
  const TableRef* ref_ = nullptr;
  TableId indexed_;  // the table of index_ and ahead_
  std::shared_ptr<const Block> index_;
  std::shared_ptr<const Block> block_;
  std::size_t block_number_ = 0;
  std::size_t row_number_ = 0;
  Blocks ahead_;  // of ReadPath::once
  std::size_t ahead_number_ = 0;
};

}  // namespace ostraka::tables
