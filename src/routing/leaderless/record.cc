#include "routing/leaderless/record.h"

#include "base/hash.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <utility>

namespace ostraka::leaderless {
namespace {

constexpr std::uint8_t kRecordFormat = 1;
// The typical size of an encoded record without its values.
constexpr std::size_t kRecordBytesUsual = 96;

// A version that the other side has seen but no longer holds was overwritten there.
void merge_versions(Record& into, Record& other) {
  const auto is_in = [](const Record& record, Dot dot) {
    return std::ranges::binary_search(record.versions, dot, {}, &Version::dot);
  };
  std::erase_if(into.versions, [&](const Version& own) {
    return other.seen.covers(own.dot) && !is_in(other, own.dot);
  });
  for (Version& version : other.versions) {
    if (!into.seen.covers(version.dot)) {
      const auto at = std::ranges::upper_bound(into.versions, version.dot, {}, &Version::dot);
      into.versions.insert(at, std::move(version));
    }
  }
}

void merge_tallies(std::vector<Tally>& into, const std::vector<Tally>& other) {
  for (const Tally& tally : other) {
    const auto at = std::ranges::lower_bound(into, tally.first, {}, &Tally::first);
    if (at == into.end() || at->first != tally.first) {
      into.insert(at, tally);
    } else {
      at->counted = std::max(at->counted, tally.counted);
      at->cleared = std::max(at->cleared, tally.cleared);
    }
  }
}

// The last write may have been a delete, which leaves a dot but no version.
std::size_t keep_last_write(Record& record) {
  const Dot last = record.seen.latest.empty() ? Dot() : std::ranges::max(record.seen.latest);
  return std::erase_if(record.versions, [last](const Version& each) { return each.dot != last; });
}

std::uint64_t due_by_content(const Record& record) {
  return record.has_content() ? static_cast<std::uint64_t>(record.lifetime.expiry_ms)
                              : kDueOfTombstones;
}

void write_dot(Dot dot, base::Writer& out) {
  out.u64(dot.timestamp);
  out.u64(dot.actor.value());
}

Dot read_dot(base::Reader& in) {
  const HlcTimestamp timestamp = in.u64();
  return {.timestamp = timestamp, .actor = Actor(in.u64())};
}

Sum read_sum(base::Reader& in) {
  const HlcTimestamp timestamp = in.varint();
  return {.timestamp = timestamp, .total = in.varint()};
}

template <typename Items, typename Order>
bool rises(const Items& items, Order order) {
  return std::ranges::adjacent_find(items, std::ranges::greater_equal(), order) == items.end();
}

}  // namespace

bool is_well_formed(const Record& record) {
  const Seen& seen = record.seen;
  return record != Record() && record.lifetime.expiry_ms >= 0 &&
         record.highest_timestamp() < std::numeric_limits<HlcTimestamp>::max() / 2 &&
         rises(seen.latest, &Dot::actor) && rises(record.versions, &Version::dot) &&
         rises(record.tallies, &Tally::first) &&
         std::ranges::all_of(
             seen.latest, [&seen](Dot dot) { return dot.timestamp > seen.floor; }) &&
         std::ranges::all_of(
             record.versions, [&seen](const Version& each) { return seen.covers(each.dot); }) &&
         std::ranges::all_of(
             record.tallies, [](const Tally& each) { return each.cleared <= each.counted; });
}

bool Seen::covers(Dot dot) const {
  const auto at = std::ranges::lower_bound(latest, dot.actor, {}, &Dot::actor);
  return dot.timestamp <= floor ||
         (at != latest.end() && at->actor == dot.actor && dot.timestamp <= at->timestamp);
}

void Seen::add(Dot dot) {
  const auto at = std::ranges::lower_bound(latest, dot.actor, {}, &Dot::actor);
  if (at != latest.end() && at->actor == dot.actor) {
    at->timestamp = std::max(at->timestamp, dot.timestamp);
  } else if (dot.timestamp > floor) {
    latest.insert(at, dot);
  }
}

void Seen::raise_floor(HlcTimestamp timestamp) {
  floor = std::max(floor, timestamp);
  std::erase_if(latest, [this](Dot dot) { return dot.timestamp <= floor; });
}

bool Record::has_counted() const {
  return std::ranges::any_of(tallies,
                             [](const Tally& tally) { return tally.counted != tally.cleared; });
}

HlcTimestamp Record::highest_timestamp() const {
  HlcTimestamp highest = std::max(seen.floor, lifetime.timestamp);
  for (const Dot dot : seen.latest) {
    highest = std::max(highest, dot.timestamp);
  }
  for (const Tally& tally : tallies) {
    highest = std::max(highest, tally.counted.timestamp);
  }
  return highest;
}

void Record::clear() {
  versions.clear();
  for (Tally& tally : tallies) {
    tally.cleared = tally.counted;
  }
}

std::size_t merge(Record& into, Record other, model::ConflictRule rule) {
  merge_versions(into, other);
  into.seen.raise_floor(other.seen.floor);
  for (const Dot dot : other.seen.latest) {
    into.seen.add(dot);
  }
  merge_tallies(into.tallies, other.tallies);
  into.lifetime = std::max(into.lifetime, other.lifetime);
  return rule == model::ConflictRule::last_writer_wins ? keep_last_write(into) : 0;
}

std::string encode(const Record& record) {
  std::string bytes;
  if (record == Record()) {
    return bytes;
  }
  bytes.reserve(kRecordBytesUsual +
                (record.versions.empty() ? 0 : record.versions.back().value.size()));
  base::Writer out(bytes);
  out.u8(kRecordFormat);
  out.varint(due_by_content(record));
  out.u64(record.lifetime.timestamp);
  out.varint(static_cast<std::uint64_t>(record.lifetime.expiry_ms));
  out.varint(record.seen.floor);
  out.varint(record.seen.latest.size());
  for (const Dot dot : record.seen.latest) {
    write_dot(dot, out);
  }
  out.varint(record.versions.size());
  for (const Version& version : record.versions) {
    write_dot(version.dot, out);
    out.bytes(version.value);
  }
  out.varint(record.tallies.size());
  for (const Tally& tally : record.tallies) {
    write_dot(tally.first, out);
    for (const Sum sum : {tally.counted, tally.cleared}) {
      out.varint(sum.timestamp);
      out.varint(sum.total);
    }
  }
  return bytes;
}

base::Result<Record> decode_record(base::ByteView bytes) {
  Record record;
  if (bytes.empty()) {
    return record;
  }
  base::Reader in(bytes);
  if (in.u8() != kRecordFormat) {
    return base::fail(base::ErrorCode::format_unknown, "record of a leaderless key");
  }
  const std::uint64_t due = in.varint();
  record.lifetime.timestamp = in.u64();
  record.lifetime.expiry_ms = static_cast<std::int64_t>(in.varint());
  record.seen.floor = in.varint();
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    record.seen.latest.push_back(read_dot(in));
  }
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    record.versions.push_back({.dot = read_dot(in), .value = std::string(in.bytes())});
  }
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    record.tallies.push_back(
        {.first = read_dot(in), .counted = read_sum(in), .cleared = read_sum(in)});
  }
  if (!in.finished() || !is_well_formed(record) || due != due_by_content(record)) {
    return base::fail(base::ErrorCode::malformed, "record of a leaderless key");
  }
  return record;
}

std::uint64_t hash_of(base::ByteView key, base::ByteView encoded) {
  return encoded.empty() ? 0 : std::max<std::uint64_t>(base::hash64(encoded, base::hash64(key)), 1);
}

std::uint64_t due_of(base::ByteView encoded) {
  base::Reader in(encoded);
  in.u8();
  return in.varint();
}

}  // namespace ostraka::leaderless
