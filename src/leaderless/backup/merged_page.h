// One page of a backup: what several nodes have of a range of positions, merged.
//
// Each node ends where it likes; the page ends where the first of them has, since behind that not
// all have been heard. Threads: a value.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/result_value.h"
#include "codec/leaderless/backup_rows.h"
#include "leaderless/record.h"
#include "model/replication.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::leaderless {

class MergedPage {
 public:
  // Both as the page before gave them; empty at first. Errors: invalid_argument.
  [[nodiscard]] static base::Result<MergedPage> at(base::ByteView position, base::ByteView cursor,
                                                   model::ConflictRule rule);

  [[nodiscard]] const std::string& begin() const { return begin_; }
  // Empty: that of the keyspace.
  [[nodiscard]] const std::string& end() const { return end_; }
  [[nodiscard]] std::uint32_t first_partition() const;
  [[nodiscard]] std::uint32_t partitions() const { return partitions_; }

  // `pairs`: positions and records, all that a node was asked for up to `stopped`; empty: up to the
  // end. Errors: malformed, format_unknown.
  [[nodiscard]] base::Status add(base::ByteView pairs, base::ByteView stopped, std::int64_t now_ms);
  // Tombstones are left out.
  void write(std::vector<std::string> absent, codec::ResultWriter& results) const;

 private:
  std::string begin_;
  std::string end_;
  std::uint32_t partitions_ = 0;  // as it was begun
  bool is_truncated_ = false;
  model::ConflictRule rule_ = model::ConflictRule::siblings;
  std::map<std::string, Record> records_;  // by position
};

}  // namespace ostraka::leaderless
