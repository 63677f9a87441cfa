// One page of a backup: the merged records of several nodes for a range of positions.
//
// Each node may stop early. The page ends at the earliest stop, because beyond it not all nodes
// have replied. Threads: a value type.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/result_value.h"
#include "codec/leaderless/backup_rows.h"
#include "model/replication.h"
#include "routing/leaderless/record.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::leaderless {

class MergedPage {
 public:
  // `position` and `cursor` come from the previous page, or are empty. Errors: invalid_argument.
  [[nodiscard]] static base::Result<MergedPage> at(base::ByteView position, base::ByteView cursor,
                                                   model::ConflictRule rule);

  [[nodiscard]] const std::string& begin() const { return begin_; }
  // Empty: the end of the keyspace.
  [[nodiscard]] const std::string& end() const { return end_; }
  [[nodiscard]] std::uint32_t first_partition() const;
  [[nodiscard]] std::uint32_t partitions() const { return partitions_; }

  // `pairs` has the positions and records of one node up to `stopped`, or up to the end of the page
  // if `stopped` is empty. Errors: malformed, format_unknown.
  [[nodiscard]] base::Status add(base::ByteView pairs, base::ByteView stopped, std::int64_t now_ms);
  // Omits tombstones.
  void write(std::vector<std::string> absent, codec::ResultWriter& results) const;

 private:
  std::string begin_;
  std::string end_;
  std::uint32_t partitions_ = 0;  // before any truncation
  bool is_truncated_ = false;
  model::ConflictRule rule_ = model::ConflictRule::siblings;
  std::map<std::string, Record> records_;  // by position
};

}  // namespace ostraka::leaderless
