#include "storage/etcd/internal/leases.h"

#include "base/assert.h"
#include "base/planted_bug.h"

#include <algorithm>

namespace ostraka::etcd {
namespace {

constexpr std::size_t kIdBytes = 8;
// How far a search for the next deadline looks ahead. Every renewal leaves an engine tombstone
// among the later deadlines, and an unbounded search would pass them again and again.
constexpr std::int64_t kLookAheadMs = 1000;

std::string numbered_row_key(RowKind kind, std::int64_t number) {
  std::string key = row_key(kind);
  append_ordered(key, static_cast<std::uint64_t>(number));
  return key;
}

std::string deadline_row_key(const Lease& lease) {
  std::string key = numbered_row_key(RowKind::deadline, lease.deadline_ms);
  append_ordered(key, static_cast<std::uint64_t>(lease.id));
  return key;
}

std::string attachment_row_key(std::int64_t id, base::ByteView key) {
  return numbered_row_key(RowKind::attachment, id).append(key);
}

// The number at this offset behind the row's kind.
std::int64_t number_in(base::ByteView row, std::size_t offset) {
  return static_cast<std::int64_t>(read_ordered(row.substr(1 + offset, kIdBytes)));
}

}  // namespace

base::Result<Lease> decode_lease_row(base::ByteView key, base::ByteView value) {
  base::Reader in(value);
  Lease lease;
  lease.ttl = static_cast<std::int64_t>(in.varint());
  lease.deadline_ms = static_cast<std::int64_t>(in.varint());
  lease.key_count = in.varint();
  lease.bytes = in.varint();
  if (!in.finished() || key.size() != 1 + kIdBytes || lease.deadline_ms < 0) {
    return corrupt_row("a lease");
  }
  lease.id = number_in(key, 0);
  return lease;
}

LeaseRecord lease_record_of(const Lease& lease, const Header& header, const Extension& extension) {
  std::int64_t remaining_ms = std::max<std::int64_t>(lease.deadline_ms - header.lease_clock_ms, 0);
  if (extension.leases_restarted_ms.has_value()) {
    // The rows of a backup may hold any numbers.
    const std::int64_t ttl_ms = std::clamp<std::int64_t>(lease.ttl, 0, kLeaseTtlMax) * 1000;
    const std::int64_t used_ms =
        std::max<std::int64_t>(header.lease_clock_ms - *extension.leases_restarted_ms, 0);
    remaining_ms = std::max(remaining_ms, ttl_ms - used_ms);
  }
  return {.id = lease.id, .granted_ttl = lease.ttl, .remaining_ms = remaining_ms};
}

base::Status Leases::scan_keys(std::int64_t id, base::ByteView first, VisitRow visit) {
  // The ID after -1 is 0, which sorts first.
  const std::string upper =
      id == -1
          ? row_end(RowKind::attachment)
          : attachment_row_key(static_cast<std::int64_t>(static_cast<std::uint64_t>(id) + 1), {});
  std::string record;
  const auto visit_key = [&](base::ByteView row, base::ByteView) -> base::Result<bool> {
    const base::ByteView key = row.substr(1 + kIdBytes);
    OSTRAKA_ASSIGN(const bool is_present, context_.rows.get(row_key(RowKind::value, key), record));
    return is_present ? visit(key, record) : corrupt_row("a lease names a key that is absent");
  };
  return scan_rows(context_.rows, attachment_row_key(id, first), upper, visit_key);
}

bool Leases::is_large(const Lease& lease) const {
  const Limits& limits = context_.limits;
  return limits.is_extended &&
         (lease.key_count * kRowsPerRemoval > limits.tick.rows || lease.bytes > limits.tick.bytes);
}

void advance_lease_clock(Header& header, std::int64_t now_ms) {
  if (header.lease_count > 0 && !header.is_loading) {
    header.lease_clock_ms +=
        std::clamp<std::int64_t>(now_ms - header.advanced_at_ms, 0, kLeaseClockStepMaxMs);
  }
  header.advanced_at_ms = now_ms;
}

base::Result<std::optional<Lease>> Leases::find(std::int64_t id) {
  return context_.extension.has_ended(id) ? std::nullopt : read(id);
}

base::Result<Lease> Leases::stored(std::int64_t id) {
  OSTRAKA_ASSIGN(const std::optional<Lease> lease, read(id));
  if (!lease.has_value()) {
    return corrupt_row("a lease is missing");
  }
  return *lease;
}

base::Result<std::optional<Lease>> Leases::read(std::int64_t id) {
  const std::string key = numbered_row_key(RowKind::lease, id);
  std::string value;
  OSTRAKA_ASSIGN(const bool is_present, context_.rows.get(key, value));
  if (!is_present) {
    return std::nullopt;
  }
  return decode_lease_row(key, value);
}

base::Result<Lease> Leases::require(std::int64_t id) {
  OSTRAKA_ASSIGN(const std::optional<Lease> lease, find(id));
  if (!lease.has_value()) {
    return context_.refuse(Error::lease_not_found);
  }
  return *lease;
}

void Leases::write(const Lease& lease) {
  std::string value;
  base::Writer out(value);
  out.varint(static_cast<std::uint64_t>(lease.ttl));
  out.varint(static_cast<std::uint64_t>(lease.deadline_ms));
  out.varint(lease.key_count);
  out.varint(lease.bytes);
  context_.rows.put(numbered_row_key(RowKind::lease, lease.id), value);
}

base::Status Leases::start(const LeaseRecord& record) {
  Header& header = context_.header;
  OSTRAKA_ASSIGN(const std::optional<Lease> old, find(record.id));
  if (!old.has_value()) {
    ++header.lease_count;
  } else if (!planted(base::PlantedBug::etcd_stale_expiry)) {
    context_.rows.remove(deadline_row_key(*old));
  }
  Lease lease = old.value_or(Lease{.id = record.id});
  lease.ttl = record.granted_ttl;
  lease.deadline_ms = header.lease_clock_ms + record.remaining_ms;
  write(lease);
  context_.rows.put(deadline_row_key(lease), {});
  header.next_deadline_ms = std::min(header.next_deadline_ms, lease.deadline_ms);
  return {};
}

void Leases::erase(const Lease& lease) {
  OSTRAKA_ASSERT(context_.header.lease_count > 0, "the header counts every lease");
  context_.rows.remove(numbered_row_key(RowKind::lease, lease.id));
  context_.rows.remove(deadline_row_key(lease));
  --context_.header.lease_count;
}

base::Status Leases::add_key(std::int64_t id, base::ByteView key, std::uint64_t bytes) {
  OSTRAKA_ASSIGN(Lease lease, require(id));
  ++lease.key_count;
  lease.bytes += bytes;
  const Limits& limits = context_.limits;
  if (lease.key_count > limits.lease_keys || lease.bytes > limits.lease_bytes) {
    return context_.refuse(Error::limit_exceeded,
                           "a lease holds at most " + std::to_string(limits.lease_keys) +
                               " keys and " + std::to_string(limits.lease_bytes) +
                               " bytes; use several leases");
  }
  write(lease);
  context_.rows.put(attachment_row_key(id, key), {});
  return {};
}

base::Status Leases::remove_key(std::int64_t id, base::ByteView key, std::uint64_t bytes) {
  OSTRAKA_ASSIGN(std::optional<Lease> lease, read(id));
  if (!lease.has_value() || lease->key_count == 0 || lease->bytes < bytes) {
    return corrupt_row("the lease of a key");
  }
  --lease->key_count;
  lease->bytes -= bytes;
  write(*lease);
  context_.rows.remove(attachment_row_key(id, key));
  return {};
}

base::Result<std::vector<std::int64_t>> Leases::take_expired() {
  Header& header = context_.header;
  std::vector<std::int64_t> expired;
  if (header.lease_count == 0 || header.lease_clock_ms < header.next_deadline_ms) {
    return expired;
  }
  Budget budget = context_.limits.tick;
  std::int64_t next_deadline_ms = header.lease_clock_ms + kLookAheadMs;
  const Extension& extension = context_.extension;
  std::vector<LeaseRecord> restarted;
  const auto note = [&](base::ByteView row, base::ByteView) -> base::Result<bool> {
    if (row.size() != 1 + (2 * kIdBytes)) {
      return corrupt_row("a deadline");
    }
    if (number_in(row, 0) > header.lease_clock_ms || budget.is_spent()) {
      next_deadline_ms = std::min(next_deadline_ms, number_in(row, 0));
      return false;
    }
    OSTRAKA_ASSIGN(const std::optional<Lease> lease, read(number_in(row, kIdBytes)));
    if (planted(base::PlantedBug::etcd_stale_expiry) &&
        (!lease.has_value() || std::ranges::find(expired, lease->id) != expired.end())) {
      return true;
    }
    if (!lease.has_value()) {
      return corrupt_row("a deadline without a lease");
    }
    const LeaseRecord record = lease_record_of(*lease, header, extension);
    if (extension.has_ended(lease->id) ||
        (is_large(*lease) && extension.deletions.size() >= kPendingDeletionsMax)) {
      next_deadline_ms = std::min(next_deadline_ms, lease->deadline_ms);
      budget.spend(1, 0);
    } else if (extension.leases_restarted_ms.has_value() && record.remaining_ms > 0) {
      restarted.push_back(record);
      budget.spend(kRowsPerRemoval, 0);
    } else {
      expired.push_back(lease->id);
      budget.spend(kRowsPerScan + (kRowsPerRemoval * lease->key_count), lease->bytes);
    }
    return true;
  };
  OSTRAKA_TRY(scan_rows(context_.rows, numbered_row_key(RowKind::deadline, header.next_deadline_ms),
                        numbered_row_key(RowKind::deadline, next_deadline_ms), note));
  header.next_deadline_ms = next_deadline_ms;
  for (const LeaseRecord& record : restarted) {
    OSTRAKA_TRY(start(record));
  }
  return expired;
}

base::Result<LeaseStepResponse> Leases::list(std::int64_t first_id) {
  LeaseStepResponse response{.header = context_.response_header()};
  const auto add = [&](base::ByteView row, base::ByteView value) -> base::Result<bool> {
    OSTRAKA_ASSIGN(const Lease lease, decode_lease_row(row, value));
    if (response.leases.size() >= context_.limits.step.rows) {
      response.next_id = lease.id;
      return false;
    }
    if (!context_.extension.has_ended(lease.id)) {
      response.leases.push_back(lease_record_of(lease, context_.header, context_.extension));
    }
    return true;
  };
  OSTRAKA_TRY(scan_rows(context_.rows, numbered_row_key(RowKind::lease, first_id),
                        row_end(RowKind::lease), add));
  return response;
}

}  // namespace ostraka::etcd
