// Writes sorted rows into tables, uploads them, and returns the references to them.
//
// A reference never extends beyond one of the shard's ranges, so the runs of two shards can be
// merged. Errors: those of TableCache::upload(). Threads: one at a time; calls block.
#pragma once

#include "base/result.h"
#include "storage/tables/format/table_builder.h"
#include "storage/tables/manifest.h"
#include "storage/tables/table_cache.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::tables {

class RunWriter {
 public:
  // `ranges` are sorted, and have every key. Further tables count up from `first.random`.
  RunWriter(std::shared_ptr<TableCache> tables, Location location, const TableId& first,
            std::vector<KeyRange> ranges)
      : tables_(std::move(tables)),
        location_(std::move(location)),
        next_table_(first),
        ranges_(std::move(ranges)) {}

  // Keys must increase.
  [[nodiscard]] base::Status add(const Row& row);
  // Uploads the last table. No reference reaches beyond `end`, which is after the last key.
  [[nodiscard]] base::Result<Run> finish(base::ByteView end);
  [[nodiscard]] std::uint64_t uploaded_bytes() const { return uploaded_bytes_; }
  // Only for tables:commit_before_upload.
  void upload_postponed();

 private:
  void begin_ref(base::ByteView key);
  void end_ref(base::ByteView end);
  [[nodiscard]] base::Status upload();

  const std::shared_ptr<TableCache> tables_;
  const Location location_;
  TableId next_table_;
  const std::vector<KeyRange> ranges_;
  std::size_t range_ = 0;
  std::optional<TableBuilder> builder_;
  Run run_;
  bool is_ref_open_ = false;  // the last of run_
  std::string last_key_;
  std::uint64_t uploaded_bytes_ = 0;
  std::vector<BuiltTable> postponed_;
};

}  // namespace ostraka::tables
