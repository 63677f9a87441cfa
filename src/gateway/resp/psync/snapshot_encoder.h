// Turns the export of one database (codec/standby/export_changes.h) into the keys of an RDB file.
//
// RDB puts a value's length before its elements, and an export does not announce it. A small value
// is therefore buffered. A larger value is read twice: once to count, and once to write. Both reads
// are at one timestamp, so they agree. Redis and Valkey store the TTLs of hash fields differently,
// so those become commands that follow the file.
//
// It does no I/O. Threads: one at a time.
#pragma once

#include "base/result.h"
#include "codec/changes/change.h"
#include "codec/rdb/file.h"
#include "codec/standby/export_changes.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {

struct SnapshotLimits {
  std::size_t buffered_bytes = std::size_t{4} << 20;  // a larger value is read twice
  // The groups, consumers and pending entries of one stream, which RDB needs in two orders.
  std::size_t group_bytes = std::size_t{128} << 20;
  // The commands for the TTLs of hash fields. 0: the replica has no such TTLs.
  std::size_t field_ttl_bytes = std::size_t{256} << 20;
};

class SnapshotEncoder {
 public:
  // Where a page starts.
  struct Place {
    std::string position;
    std::string cursor;
  };

  // `file` must outlive this object.
  SnapshotEncoder(rdb::KeySink& file, std::uint32_t database, SnapshotLimits limits = {});
  ~SnapshotEncoder();
  SnapshotEncoder(const SnapshotEncoder&) = delete;
  SnapshotEncoder& operator=(const SnapshotEncoder&) = delete;

  [[nodiscard]] bool is_done() const { return is_done_; }
  [[nodiscard]] const Place& wanted() const { return wanted_; }
  // Takes the page at wanted(). Errors: malformed, format_unknown, too_large, unsupported (the
  // replica has no field TTLs), and those of the sink.
  [[nodiscard]] base::Status add_page(const codec::ExportPage& page);
  // Whether the file ends with a whole key, so that another kind of record may follow.
  [[nodiscard]] bool is_between_keys() const { return pass_ != Pass::writing; }
  [[nodiscard]] std::size_t held_bytes() const;
  // For the selected database. Call it at the end.
  [[nodiscard]] std::string take_field_ttls() { return std::exchange(field_ttls_, {}); }

 private:
  class Value;
  enum class Pass : std::uint8_t { buffering, counting, writing };

  [[nodiscard]] base::Status add_change(const codec::Change& change);
  // Returns false if the value must be read again, from wanted().
  [[nodiscard]] base::Result<bool> end_value();

  rdb::KeySink& file_;
  const std::uint32_t database_;
  const SnapshotLimits limits_;
  Place wanted_;
  bool is_done_ = false;
  std::string field_ttls_;

  std::unique_ptr<Value> value_;  // null between keys
  Place value_start_;
  Pass pass_ = Pass::buffering;
  bool skips_to_value_ = false;  // the second read has not reached the key yet
  std::uint64_t announced_ = 0;  // the length that the file has for the value
};

}  // namespace ostraka::gateway::resp
