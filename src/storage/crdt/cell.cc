#include "storage/crdt/cell.h"

#include "model/sites.h"

#include <functional>
#include <tuple>

namespace ostraka::crdt {
namespace {

constexpr unsigned kOverwritten = 1;
constexpr unsigned kRemoval = 2;
constexpr unsigned kExtension = 4;
constexpr unsigned kHasPhase = 8;
// Far above any clock, and low enough that an increment cannot overflow.
constexpr std::uint64_t kCellTimestampMax = std::uint64_t{1} << 62;

auto identity_of(const Write& write) { return std::tie(write.site); }
auto identity_of(const Tally& tally) { return std::tie(tally.site, tally.intact_since); }

void join(Write& into, const Write& other) {
  if (other > into) {
    into = other;
  }
}

void join(Tally& into, const Tally& other) {
  if (other.start > into.start) {
    into = other;
  } else if (other.start == into.start) {
    into.total = std::max(into.total, other.total);
    into.reset = std::max(into.reset, other.reset);
    if (std::tie(other.expiration.phase, other.expired, other.expiration.at_ms) >
        std::tie(into.expiration.phase, into.expired, into.expiration.at_ms)) {
      into.expiration = other.expiration;
      into.expired = other.expired;
    }
  }
}

template <typename Entry>
void join_all(std::vector<Entry>& into, const std::vector<Entry>& others) {
  for (const Entry& other : others) {
    const auto at = std::ranges::find_if(
        into, [&other](const Entry& own) { return identity_of(own) >= identity_of(other); });
    if (at != into.end() && identity_of(*at) == identity_of(other)) {
      join(*at, other);
    } else {
      into.insert(at, other);
    }
  }
}

void put_number(std::int64_t number, base::Writer& out) {
  out.varint(static_cast<std::uint64_t>(number));
}

void put(const Sum& sum, base::Writer& out) {
  put_number(sum.timestamp, out);
  out.varint(sum.bits);
}

void put(const Expiration& expiration, base::Writer& out) {
  out.varint(expiration.phase);
  if (expiration.is_expired()) {
    put_number(expiration.at_ms, out);
  }
}

void put(const Write& write, base::Writer& out) {
  const bool has_phase = write.expiration.phase != 0;
  out.bytes(write.site);
  put_number(write.timestamp, out);
  out.u8(static_cast<std::uint8_t>(
      (write.is_overwritten ? kOverwritten : 0U) | (write.is_removal ? kRemoval : 0U) |
      (write.is_extension ? kExtension : 0U) | (has_phase ? kHasPhase : 0U)));
  if (has_phase) {
    put(write.expiration, out);
  }
  if (!write.is_overwritten) {
    out.u8(write.rank);
    put_number(write.expiry_ms, out);
    out.bytes(write.value);
  }
}

void put(const Tally& tally, base::Writer& out) {
  out.bytes(tally.site);
  put_number(tally.intact_since, out);
  put_number(tally.start, out);
  put(tally.total, out);
  put(tally.reset, out);
  put(tally.expiration, out);
  if (tally.expiration.is_expired()) {
    put(tally.expired, out);
  }
}

template <typename Entry>
void put_all(const std::vector<Entry>& entries, base::Writer& out) {
  out.varint(entries.size());
  for (const Entry& entry : entries) {
    put(entry, out);
  }
}

Timestamp take_timestamp(base::Reader& in) {
  const std::uint64_t timestamp = in.varint();
  if (timestamp > kCellTimestampMax) {
    in.mark_bad();
  }
  return static_cast<Timestamp>(timestamp);
}

std::string take_site(base::Reader& in) {
  const base::ByteView site = in.bytes();
  if (site.empty() || site.size() > model::kSiteNameBytesMax) {
    in.mark_bad();
  }
  return std::string(site);
}

Sum take_sum(base::Reader& in) { return {.timestamp = take_timestamp(in), .bits = in.varint()}; }

Expiration take_expiration(base::Reader& in) {
  Expiration expiration{.phase = static_cast<std::uint32_t>(in.varint())};
  if (expiration.is_expired()) {
    expiration.at_ms = static_cast<std::int64_t>(in.varint());
  }
  return expiration;
}

void take(base::Reader& in, Write& write) {
  write.site = take_site(in);
  write.timestamp = take_timestamp(in);
  const unsigned flags = in.u8();
  if (flags == kOverwritten) {
    write.is_overwritten = true;
    return;
  }
  if ((flags & ~(kRemoval | kExtension | kHasPhase)) != 0) {
    in.mark_bad();
  }
  write.is_removal = (flags & kRemoval) != 0;
  write.is_extension = (flags & kExtension) != 0;
  write.expiration = (flags & kHasPhase) != 0 ? take_expiration(in) : Expiration();
  write.rank = in.u8();
  write.expiry_ms = static_cast<std::int64_t>(in.varint());
  write.value = in.bytes();
}

void take(base::Reader& in, Tally& tally) {
  tally.site = take_site(in);
  tally.intact_since = take_timestamp(in);
  tally.start = take_timestamp(in);
  tally.total = take_sum(in);
  tally.reset = take_sum(in);
  tally.expiration = take_expiration(in);
  tally.expired = tally.expiration.is_expired() ? take_sum(in) : Sum();
}

template <typename Entry>
void take_all(base::Reader& in, std::vector<Entry>& entries) {
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    take(in, entries.emplace_back());
    if (entries.size() > 1 &&
        identity_of(entries[entries.size() - 2]) >= identity_of(entries.back())) {
      in.mark_bad();
    }
  }
}

}  // namespace

void merge(Cell& into, const Cell& other) {
  join_all(into.values, other.values);
  join_all(into.tallies, other.tallies);
  join_all(into.expiries, other.expiries);
}

void encode(const Cell& cell, std::string& out) {
  base::Writer writer(out);
  put_all(cell.values, writer);
  put_all(cell.tallies, writer);
  put_all(cell.expiries, writer);
}

std::optional<Cell> decode_cell(base::ByteView bytes) {
  base::Reader in(bytes);
  Cell cell;
  take_all(in, cell.values);
  take_all(in, cell.tallies);
  take_all(in, cell.expiries);
  return in.finished() ? std::optional(std::move(cell)) : std::nullopt;
}

}  // namespace ostraka::crdt
