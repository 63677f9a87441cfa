#include "platform/engine_rocksdb/compaction/removed_ranges.h"

#include "platform/engine_rocksdb/internal/batch.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

constexpr std::size_t kRangesKept = 256;

}  // namespace

class RemovedRanges::Marker final : public rocksdb::TablePropertiesCollector {
 public:
  Marker(RemovedRanges& removed, std::uint32_t family) : removed_(removed), family_(family) {}

  rocksdb::Status AddUserKey(const rocksdb::Slice& lower, const rocksdb::Slice& upper,
                             rocksdb::EntryType type, rocksdb::SequenceNumber /*sequence*/,
                             std::uint64_t /*file_bytes*/) override {
    if (type == rocksdb::kEntryRangeDeletion && !marks_) {
      const std::scoped_lock lock(removed_.mutex_);
      marks_ = std::ranges::any_of(removed_.ranges_, [&](const port::FamilyRange& range) {
        return static_cast<std::uint32_t>(range.family) == family_ && view(lower) < range.upper &&
               view(upper) > range.lower;
      });
    }
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* /*properties*/) override {
    return rocksdb::Status::OK();
  }
  [[nodiscard]] rocksdb::UserCollectedProperties GetReadableProperties() const override {
    return {};
  }
  [[nodiscard]] const char* Name() const override { return removed_.Name(); }
  [[nodiscard]] bool NeedCompact() const override { return marks_; }

 private:
  RemovedRanges& removed_;
  std::uint32_t family_;
  bool marks_ = false;
};

void RemovedRanges::add(port::FamilyRange range) {
  const std::scoped_lock lock(mutex_);
  ranges_.push_back(std::move(range));
  if (ranges_.size() > kRangesKept) {
    ranges_.pop_front();
  }
}

rocksdb::TablePropertiesCollector* RemovedRanges::CreateTablePropertiesCollector(Context context) {
  return std::make_unique<Marker>(*this, context.column_family_id).release();
}

}  // namespace ostraka::engine_rocksdb
