// The header's extension: effects on many keys or leases that their rows do not show yet.
//
// A large deletion takes effect at once, in one revision, but ticks remove its rows and log its
// changes in bounded steps. Invariant: no command sees a record that a pending deletion covers at
// or after the deletion's revision, and no reader of the change log gets a part of that revision.
//
// It is a separate row because a standby copies the rows, and may run a release that knows only the
// header. The other rows are a valid store at every step. Threads: values.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/etcd/internal/layout.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::etcd {

// With this many, further large deletions wait. Each adds a comparison to every key that is read.
inline constexpr std::size_t kPendingDeletionsMax = 16;

struct PendingDeletion {
  ChangePosition position = {};     // it covers only records that were written before
  std::uint32_t next_sequence = 0;  // the number of logged changes of its revision
  std::int64_t lease = 0;           // it covers this lease's keys; 0: a range
  std::string key = {};             // where the removal resumes
  std::string range_end = {};
  std::uint64_t keys_left = 0;
  std::uint64_t bytes_left = 0;

  [[nodiscard]] KeyRange range() const { return {.key = key, .range_end = range_end}; }
  friend bool operator==(const PendingDeletion&, const PendingDeletion&) = default;
};

struct Extension {
  // On the lease clock. Every lease counts as renewed at this time.
  std::optional<std::int64_t> leases_restarted_ms = {};
  std::vector<PendingDeletion> deletions = {};  // oldest first

  // The deletion that has deleted the record; null if it is live.
  [[nodiscard]] const PendingDeletion* deletion_of(base::ByteView key, const Record& record) const;
  // Whether the lease's row remains only until its keys are removed.
  [[nodiscard]] bool has_ended(std::int64_t lease) const;
  friend bool operator==(const Extension&, const Extension&) = default;
};

// While deletions are pending, every write command must store the row again.
[[nodiscard]] std::string encode_extension(const Extension& extension, const Header& header);
// Errors: corruption, format_unknown.
[[nodiscard]] base::Result<Extension> decode_extension(base::ByteView encoded,
                                                       const Header& header);

}  // namespace ostraka::etcd
