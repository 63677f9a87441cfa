#include "storage/backup/format/delta_writer.h"

#include "storage/backup/format/file_names.h"

#include <algorithm>
#include <utility>

namespace ostraka::backup {

KindWriter::KindWriter(Writing& writing, codec::RowKind kind,
                       std::span<const codec::RowRange> ranges)
    : writing_(writing),
      kind_(kind),
      part_(writing.point.parts[writing.point.unfinished->part]),
      last_key_(writing.point.unfinished->last_keys[static_cast<std::size_t>(kind)]),
      runs_(is_inherited(kind) ? runs_of(writing.chain, part_.keyspace.id, kind)
                               : std::vector<Run>()),
      before_(runs_, writing.blocks) {
  const std::string first = last_key_ + '\0';
  ranges_ = {std::ranges::partition_point(
                 ranges, [&first](const codec::RowRange& range) { return range.is_before(first); }),
             ranges.end()};
}

base::Status KindWriter::add(base::ByteView key, base::ByteView value) {
  if (key <= last_key_ || key.size() + value.size() > kBlockBytesMax * 3 / 4) {
    return base::fail(base::ErrorCode::malformed,
                      "the cluster sent a row that is out of order or too large");
  }
  OSTRAKA_TRY(write_tombstones_below(key));
  if (ranges_.empty() || key < ranges_.front().lower) {
    return base::fail(base::ErrorCode::malformed, "the cluster sent a row that was not requested");
  }
  last_key_ = key;
  ++part_.rows;
  bool is_same = false;
  if (ranges_.front().is_single) {
    ranges_ = ranges_.subspan(1);
  } else if (before_.valid() && before_.key() == key) {
    is_same = before_.value() == value;
    before_.next();
  }
  return is_same ? base::Status() : write({.key = key, .value = value});
}

base::Status KindWriter::write_tombstones_below(base::ByteView key) {
  for (; !ranges_.empty(); ranges_ = ranges_.subspan(1), is_in_range_ = false) {
    const codec::RowRange& range = ranges_.front();
    const bool is_passed = key.empty() || range.is_before(key);
    if (!range.is_single) {
      OSTRAKA_TRY(write_tombstones_in(range, key));
    } else if (is_passed) {
      OSTRAKA_TRY(write({.key = range.lower, .value = std::nullopt}));
    }
    if (!is_passed) {
      break;
    }
  }
  return {};
}

base::Status KindWriter::write_tombstones_in(const codec::RowRange& range, base::ByteView key) {
  if (!std::exchange(is_in_range_, true)) {
    before_.seek(std::max(range.lower, last_key_ + '\0'));
  }
  for (; before_.valid() && !range.is_before(before_.key()) && (key.empty() || before_.key() < key);
       before_.next()) {
    OSTRAKA_TRY(write({.key = before_.key(), .value = std::nullopt}));
    OSTRAKA_TRY(writing_.keep_lease());
  }
  return before_.status();
}

base::Status KindWriter::write(const Row& row) {
  if (file_ == nullptr) {
    const std::uint32_t number = ++writing_.last_file;
    OSTRAKA_ASSIGN(auto file, writing_.files.open(rows_path(writing_.point.number, number),
                                                  port::OpenMode::create_new));
    file_ = std::make_unique<RowsWriter>(std::move(file), RowsFile{.number = number, .kind = kind_},
                                         writing_.point.timestamp);
  }
  OSTRAKA_TRY(file_->add(row));
  // Twice the target size, so that files usually end at a checkpoint and leave no small remainder.
  return file_->bytes_added() >= 2 * writing_.file_bytes ? end_file() : base::Status();
}

base::Status KindWriter::end_file() {
  if (file_ != nullptr) {
    OSTRAKA_ASSIGN(RowsFile file, file_->finish());
    part_.files.push_back(std::move(file));
    file_.reset();
  }
  return {};
}

base::Status KindWriter::finish() {
  OSTRAKA_TRY(write_tombstones_below({}));
  return end_file();
}

}  // namespace ostraka::backup
