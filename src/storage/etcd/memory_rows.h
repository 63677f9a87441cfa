// Rows in a std::map, for tools, tests and fuzz targets. Threads: one.
#pragma once

#include "base/assert.h"
#include "storage/etcd/rows.h"

#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <string>

namespace ostraka::etcd {

class MemoryRows final : public Rows {
 public:
  using Map = std::map<std::string, std::string, std::less<>>;

  base::Result<bool> get(base::ByteView key, std::string& value) override {
    const auto found = rows_.find(key);
    if (found == rows_.end()) {
      ++misses_;
      return false;
    }
    value = found->second;
    return true;
  }

  base::Status scan(base::ByteView lower, base::ByteView upper, Direction direction,
                    Visit visit) override {
    OSTRAKA_ASSERT(!is_scanning_, "a scan within a scan");
    ++scans_;
    if (lower >= upper) {
      return {};
    }
    is_scanning_ = true;
    auto first = rows_.lower_bound(lower);
    auto end = rows_.lower_bound(upper);
    for (bool goes_on = true; goes_on && first != end; ++rows_scanned_) {
      const auto row = direction == Direction::forward ? first++ : --end;
      goes_on = visit(row->first, row->second);
      if (!goes_on) {
        (direction == Direction::forward ? upper : lower) = row->first;
      }
    }
    tombstones_passed_ += static_cast<std::uint64_t>(
        std::distance(removed_.lower_bound(lower), removed_.lower_bound(upper)));
    is_scanning_ = false;
    return {};
  }

  void put(base::ByteView key, base::ByteView value) override {
    OSTRAKA_ASSERT(!is_scanning_, "a write within a scan");
    rows_.insert_or_assign(std::string(key), std::string(value));
  }

  void remove(base::ByteView key) override {
    OSTRAKA_ASSERT(!is_scanning_, "a write within a scan");
    rows_.erase(std::string(key));
    removed_.emplace(key);
  }

  [[nodiscard]] const Map& all() const { return rows_; }
  // Totals since construction.
  [[nodiscard]] std::uint64_t misses() const { return misses_; }
  [[nodiscard]] std::uint64_t scans() const { return scans_; }
  [[nodiscard]] std::uint64_t rows_scanned() const { return rows_scanned_; }
  // The removed rows that scans would step over in a storage engine that has not compacted them.
  [[nodiscard]] std::uint64_t tombstones_passed() const { return tombstones_passed_; }

 private:
  Map rows_;
  std::set<std::string, std::less<>> removed_;
  std::uint64_t tombstones_passed_ = 0;
  std::uint64_t misses_ = 0;
  std::uint64_t scans_ = 0;
  std::uint64_t rows_scanned_ = 0;
  bool is_scanning_ = false;
};

}  // namespace ostraka::etcd
