#include "platform/engine_rocksdb/compaction/blob_sizes.h"

#include "base/bytes.h"
#include "platform/engine_rocksdb/internal/batch.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <tuple>

namespace ostraka::engine_rocksdb {
namespace {

constexpr const char* kBlobProperty = "ostraka.blob-sizes";
constexpr std::size_t kKeyspacePrefixBytes = 8;
constexpr std::size_t kSampledKeyBytesMax = 128;
// A sample covers at most about this fraction of its table's blobs.
constexpr std::uint64_t kSampleParts = 64;

// RocksDB's blob index (db/blob/blob_index.h): a type, the file number, the offset and the size.
std::uint64_t size_in_blob_index(base::ByteView index) {
  base::Reader in(index);
  std::ignore = in.u8();
  std::ignore = in.varint();
  std::ignore = in.varint();
  return in.varint();
}

class BlobSampler final : public rocksdb::TablePropertiesCollector {
 public:
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber /*sequence*/,
                             std::uint64_t /*file_bytes*/) override {
    if (type == rocksdb::kEntryBlobIndex) {
      if (bytes_ >= total_ / kSampleParts ||
          !key_.starts_with(view(key).substr(0, kKeyspacePrefixBytes))) {
        end_sample();
        key_ = view(key).substr(0, kSampledKeyBytesMax);
      }
      const std::uint64_t size = size_in_blob_index(view(value));
      bytes_ += size;
      total_ += size;
    }
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    end_sample();
    if (total_ > 0) {
      properties->emplace(kBlobProperty, samples_);
    }
    return rocksdb::Status::OK();
  }
  [[nodiscard]] rocksdb::UserCollectedProperties GetReadableProperties() const override {
    return {};
  }
  [[nodiscard]] const char* Name() const override { return kBlobProperty; }

 private:
  void end_sample() {
    if (bytes_ > 0) {
      base::Writer out(samples_);
      out.bytes(key_);
      out.varint(std::exchange(bytes_, 0));
    }
  }

  std::string samples_;
  std::string key_;
  std::uint64_t bytes_ = 0;
  std::uint64_t total_ = 0;
};

// Empty if the table has no samples, or is gone.
std::string blob_property_of(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                             const rocksdb::SstFileMetaData& table) {
  const rocksdb::Range range(table.smallestkey, table.smallestkey);
  rocksdb::TablePropertiesCollection overlapping;
  std::ignore = db.GetPropertiesOfTablesInRange(family, &range, 1, &overlapping);
  for (const auto& [path, properties] : overlapping) {
    if (const auto found = properties->user_collected_properties.find(kBlobProperty);
        path.ends_with(table.name) && found != properties->user_collected_properties.end()) {
      return found->second;
    }
  }
  return {};
}

}  // namespace

rocksdb::TablePropertiesCollector* BlobSizes::CreateTablePropertiesCollector(Context /*context*/) {
  return std::make_unique<BlobSampler>().release();
}

void BlobSizes::refresh(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  const std::scoped_lock refreshing(refreshing_);
  rocksdb::ColumnFamilyMetaData files;
  db.GetColumnFamilyMetaData(family, &files);
  auto known = std::exchange(tables_, {});
  Samples totals;
  bool is_complete = true;
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& table : level.files) {
      if (table.oldest_blob_file_number == 0) {
        continue;
      }
      Samples& samples = tables_[table.file_number];
      if (const auto before = known.find(table.file_number); before != known.end()) {
        samples = std::move(before->second);
      } else {
        const std::string property = blob_property_of(db, family, table);
        for (base::Reader in(property); in.remaining() > 0;) {
          std::string key(in.bytes());
          samples.emplace_back(std::move(key), in.varint());
        }
      }
      is_complete = is_complete && !samples.empty();
      totals.insert(totals.end(), samples.begin(), samples.end());
    }
  }
  std::ranges::sort(totals);
  std::uint64_t sum = 0;
  for (auto& [key, bytes] : totals) {
    bytes = sum += bytes;
  }
  std::uint64_t all = 0;
  for (const rocksdb::BlobMetaData& file : files.blob_files) {
    all += file.total_blob_bytes - file.garbage_blob_bytes;
  }
  const std::scoped_lock lock(mutex_);
  totals_.swap(totals);
  unattributed_ = is_complete ? 0 : all - std::min(all, sum);
}

BlobSizes::Estimate BlobSizes::estimate(const port::FamilyRange& range) {
  const std::scoped_lock lock(mutex_);
  const auto bytes_before = [this](Samples::const_iterator at) {
    return at == totals_.begin() ? 0 : std::prev(at)->second;
  };
  const auto find = [this](const std::string& key) {
    return std::ranges::lower_bound(totals_, key, {}, &Samples::value_type::first);
  };
  const auto begin = find(range.lower);
  const auto end = range.upper.empty() ? totals_.end() : std::max(begin, find(range.upper));
  return {.in_range = bytes_before(end) - bytes_before(begin), .unattributed = unattributed_};
}

}  // namespace ostraka::engine_rocksdb
