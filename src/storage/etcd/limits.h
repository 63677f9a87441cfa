// Bounds on the work of one command, so that no command stalls its shard.
//
// They affect results, so all replicas of a shard must use the same values for a log entry.
// Threads: values.
#pragma once

#include <algorithm>
#include <cstdint>

namespace ostraka::etcd {

// An amount of work. It is checked before each row, so the last row may exceed it.
struct Budget {
  std::uint64_t rows = 0;
  std::uint64_t bytes = 0;

  [[nodiscard]] bool is_spent() const { return rows == 0 || bytes == 0; }
  void spend(std::uint64_t row_count, std::uint64_t byte_count) {
    rows -= std::min(rows, row_count);
    bytes -= std::min(bytes, byte_count);
  }
};

// What starting a scan, and removing a key or a change, count as in Budget::rows.
inline constexpr std::uint64_t kRowsPerScan = 100;
inline constexpr std::uint64_t kRowsPerRemoval = 5;

// The defaults apply before cluster version 6.
struct Limits {
  // One step of a range, of the changes or of the list of leases. It ends with a continuation.
  Budget step = {.rows = 4096, .bytes = std::uint64_t{1} << 20};
  // What one put, delete or transaction may examine. Above it: Error::limit_exceeded.
  Budget command = {.rows = 100'000, .bytes = std::uint64_t{64} << 20};
  // The keys and values that one such command may return. Sessions store the replies of writes.
  std::uint64_t result_bytes = std::uint64_t{16} << 20;
  // The keys of one lease, and their bytes with their values. Its end deletes them in one revision.
  std::uint64_t lease_keys = 100'000;
  std::uint64_t lease_bytes = std::uint64_t{64} << 20;
  // One tick may spend this on each of: expired leases, pending deletions and compacted history.
  // With `is_extended`, it also bounds what a command deletes at once.
  Budget tick = {.rows = 25'000, .bytes = std::uint64_t{8} << 20};
  std::int64_t txn_operations = 128;
  bool is_extended = false;  // the store uses the header's extension (internal/extension.h)
};

// From cluster version 6. A command only counts the keys of a large deletion, so it may cover as
// many bytes as etcd's default quota. Front ends have a lower, configurable limit on operations.
inline constexpr Limits kExtendedLimits = {
    .command = {.rows = 1'000'000, .bytes = std::uint64_t{2} << 30},
    .result_bytes = std::uint64_t{96} << 20,
    .lease_keys = 1'000'000,
    .lease_bytes = std::uint64_t{2} << 30,
    .txn_operations = 10'000,
    .is_extended = true};

// As in etcd.
inline constexpr std::int64_t kLeaseTtlMin = 2;  // seconds
inline constexpr std::int64_t kLeaseTtlMax = 9'000'000'000;

// The leader proposes a tick if the lease clock has stood for this long.
inline constexpr std::int64_t kTickIntervalMs = 250;
// One command advances the lease clock by at most this much. In a longer gap the shard took no
// writes, so clients could not renew their leases.
inline constexpr std::int64_t kLeaseClockStepMaxMs = 500;

}  // namespace ostraka::etcd
