// A RocksDB write batch, with the epoch of the engine that created it.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "port/engine.h"

#include <rocksdb/write_batch.h>

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::engine_rocksdb {

[[nodiscard]] inline rocksdb::Slice slice(base::ByteView bytes) {
  return {bytes.data(), bytes.size()};
}
[[nodiscard]] inline base::ByteView view(const rocksdb::Slice& bytes) {
  return {bytes.data(), bytes.size()};
}

// The exclusive bound that means "to the end". RocksDB's range deletions need such a bound, and
// keys at or after it are rejected.
[[nodiscard]] const std::string& end_of_keys();

class Batch final : public port::WriteBatch {
 public:
  explicit Batch(std::uint64_t epoch) : epoch_(epoch) {}
  void put(port::Family family, base::ByteView key, base::ByteView value) override;
  void remove(port::Family family, base::ByteView key) override;
  void remove_range(port::Family family, base::ByteView lower, base::ByteView upper) override;
  void clear() override;
  [[nodiscard]] std::size_t bytes() const override;
  [[nodiscard]] bool empty() const override { return batch_.Count() == 0; }

  [[nodiscard]] std::uint64_t epoch() const { return epoch_; }
  [[nodiscard]] bool removes() const { return batch_.HasDelete() || batch_.HasDeleteRange(); }
  // The removed ranges of keys, collection elements and expiry entries.
  [[nodiscard]] const std::vector<port::FamilyRange>& removed_ranges() const { return removed_; }
  // Any error from filling the batch: invalid_argument for a key at or after end_of_keys().
  [[nodiscard]] base::Status fill_status() const;
  [[nodiscard]] rocksdb::WriteBatch& native() { return batch_; }

 private:
  rocksdb::WriteBatch batch_;
  std::uint64_t epoch_;
  std::vector<port::FamilyRange> removed_;
  bool refused_ = false;
};

// A batch's net effect on one family: removed ranges first, then a value or a deletion per key.
struct FamilyChange {
  std::vector<std::pair<std::string, std::string>> removed_ranges;
  std::map<std::string, std::optional<std::string>, std::less<>> keys;
};
using Changes = std::array<FamilyChange, port::kFamilyCount>;

[[nodiscard]] base::Result<Changes> net_changes(Batch& batch);

}  // namespace ostraka::engine_rocksdb
