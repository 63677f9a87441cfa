// Turns the rows of a backed-up store into batches for the `load` command. Threads: one.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/etcd/internal_messages.h"

#include <cstdint>
#include <memory>

namespace ostraka::etcd {

// The rows that hold the current keys and values lie in this range, in the order of the keys.
inline constexpr base::ByteView kValueRowsBegin = "V";
inline constexpr base::ByteView kValueRowsEnd = "W";

// Follows the header row. Only a store that has reached cluster version 6 has it.
inline constexpr base::ByteView kExtensionRowKey = "I";

// Whether a restore needs the row. The other rows are history and indexes, which a backup may omit.
[[nodiscard]] bool is_restored_row(base::ByteView key);

struct BackedUpHeader;

// Give it the rows in ascending key order: the header row comes first, and leases precede keys.
class BackupRowDecoder {
 public:
  // Adds the row's key, lease or auth row to `batch`, or sets the batch's revision and generation.
  // Ignores the rows that a restore does not need, and those of deleted keys and leases. Errors:
  // corruption (also for a row before the header row), format_unknown, invalid_argument (the backup
  // was taken during a load).
  [[nodiscard]] base::Status add(base::ByteView key, base::ByteView value, LoadRequest& batch);

 private:
  std::shared_ptr<const BackedUpHeader> known_;  // null before the header row
};

}  // namespace ostraka::etcd
