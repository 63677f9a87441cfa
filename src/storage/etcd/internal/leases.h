// Leases, the keys attached to them, and their deadlines on the lease clock.
//
// The lease clock is replicated state. Each write command advances it by the log time that has
// passed, but by at most kLeaseClockStepMaxMs. It never runs faster than the log time, so no lease
// ends early, and it stands still without a leader, so an election neither ends nor restarts a
// lease. Threads: that of the rows.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/etcd/internal_messages.h"
#include "storage/etcd/internal/context.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::etcd {

struct Lease {
  std::int64_t id = 0;
  std::int64_t ttl = 0;          // seconds
  std::int64_t deadline_ms = 0;  // on the lease clock
  std::uint64_t key_count = 0;
  std::uint64_t bytes = 0;  // of those keys and their values
};

// Errors: corruption.
[[nodiscard]] base::Result<Lease> decode_lease_row(base::ByteView key, base::ByteView value);
[[nodiscard]] LeaseRecord lease_record_of(const Lease& lease, const Header& header,
                                          const Extension& extension);

// Brings the header's lease clock to the log time `now_ms`.
void advance_lease_clock(Header& header, std::int64_t now_ms);

class Leases {
 public:
  explicit Leases(Context& context) : context_(context) {}

  // None if the lease has ended, even if its keys are still being removed.
  [[nodiscard]] base::Result<std::optional<Lease>> find(std::int64_t id);
  // For a lease whose row must exist, whether or not it has ended.
  [[nodiscard]] base::Result<Lease> stored(std::int64_t id);
  // Visits the lease's stored keys from `first` on, in key order, each with its encoded record.
  [[nodiscard]] base::Status scan_keys(std::int64_t id, base::ByteView first, VisitRow visit);
  // Whether its end needs a pending deletion.
  [[nodiscard]] bool is_large(const Lease& lease) const;
  // Refuses the command if there is no such lease.
  [[nodiscard]] base::Result<Lease> require(std::int64_t id);
  // Creates the lease, or gives it a new TTL and deadline.
  [[nodiscard]] base::Status start(const LeaseRecord& record);
  // Requires that its keys are removed.
  void erase(const Lease& lease);

  // `bytes`: of the key and its value. add_key() refuses the command if the lease is absent or
  // full.
  [[nodiscard]] base::Status add_key(std::int64_t id, base::ByteView key, std::uint64_t bytes);
  [[nodiscard]] base::Status remove_key(std::int64_t id, base::ByteView key, std::uint64_t bytes);

  // The leases whose deadline has passed, earliest first, as many as one tick may end. The caller
  // must erase them all. Starts no scan before Header::next_deadline_ms, and advances that bound.
  [[nodiscard]] base::Result<std::vector<std::int64_t>> take_expired();

  [[nodiscard]] base::Result<LeaseStepResponse> list(std::int64_t first_id);

 private:
  [[nodiscard]] base::Result<std::optional<Lease>> read(std::int64_t id);
  void write(const Lease& lease);

  Context& context_;
};

}  // namespace ostraka::etcd
