#include "routing/leaderless/requests/key_commands.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/text/hex.h"
#include "codec/leaderless/siblings.h"
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::leaderless {
namespace {

using codec::OpCode;

constexpr std::size_t kActorsKept = 8;
constexpr std::size_t kActorsCrowded = 2 * kActorsKept;
constexpr int kHexadecimal = 16;
constexpr std::int64_t kNoSuchKey = -2;
constexpr std::int64_t kNoExpiry = -1;

std::uint64_t counted_in(const Record& record) {
  std::uint64_t sum = 0;
  for (const Tally& tally : record.tallies) {
    sum += tally.counted.total - tally.cleared.total;
  }
  return sum;
}

// The counter is added to a numeric value, and is hidden by any other value.
std::string with_count(const Record& record, base::ByteView value) {
  const auto number = record.has_counted() ? codec::parse_resp_integer(value) : std::nullopt;
  return number.has_value() ? std::to_string(static_cast<std::int64_t>(
                                  static_cast<std::uint64_t>(*number) + counted_in(record)))
                            : std::string(value);
}

std::string shown_value(const Record& record) {
  return with_count(record,
                    record.versions.empty() ? base::ByteView("0") : record.versions.back().value);
}

// Binds a context to its key. Used with another key, it would overwrite values that were not read.
std::uint32_t check_of_context(const codec::Operation& operation, base::ByteView encoded) {
  return static_cast<std::uint32_t>(
      base::hash64(encoded, base::hash64(operation.key, operation.keyspace.value())));
}

// A context is encoded as the tombstone of the record that was read.
std::string context_of(const codec::Operation& operation, const Record& record) {
  Record read{.seen = record.seen, .versions = {}, .tallies = record.tallies, .lifetime = {}};
  read.clear();
  std::string bytes = encode(read);
  base::Writer(bytes).u32(check_of_context(operation, bytes));
  return base::to_hex(bytes);
}

std::optional<Record> read_context(const codec::Operation& operation) {
  const base::ByteView text = operation.key2;
  if (text.empty()) {
    return Record();
  }
  std::string bytes;
  for (std::size_t at = 0; at + 1 < text.size(); at += 2) {
    unsigned char byte = 0;
    const char* const end = text.data() + at + 2;
    if (std::from_chars(text.data() + at, end, byte, kHexadecimal).ptr != end) {
      return std::nullopt;
    }
    bytes.push_back(static_cast<char>(byte));
  }
  if (text.size() % 2 != 0 || bytes.size() < sizeof(std::uint32_t)) {
    return std::nullopt;
  }
  base::Reader in(bytes);
  const base::ByteView encoded = in.raw(bytes.size() - sizeof(std::uint32_t));
  base::Result<Record> read = decode_record(encoded);
  const bool is_one = in.u32() == check_of_context(operation, encoded) && read.has_value() &&
                      !read->has_content() && read->lifetime == Lifetime();
  return is_one ? std::optional(*std::move(read)) : std::nullopt;
}

void answer_siblings(const codec::Operation& operation, const Record& record, bool is_alive,
                     codec::ResultWriter& results) {
  const std::size_t values = is_alive ? std::max<std::size_t>(record.versions.size(), 1) : 0;
  results.array(static_cast<std::uint32_t>(1 + values));
  results.bytes(context_of(operation, record));
  if (values == 1) {
    results.bytes(shown_value(record));
  } else if (values > 1) {
    for (auto version = record.versions.rbegin(); version != record.versions.rend(); ++version) {
      results.bytes(with_count(record, version->value));
    }
  }
}

void answer_read(const codec::Operation& operation, const Record& record, bool is_alive,
                 codec::ResultWriter& results) {
  const std::int64_t expiry_ms = record.lifetime.expiry_ms;
  if (operation.code == OpCode::exists) {
    results.integer(is_alive ? 1 : 0);
  } else if (operation.code == OpCode::string_length) {
    results.integer(is_alive ? static_cast<std::int64_t>(shown_value(record).size()) : 0);
  } else if (operation.code == OpCode::expiry_of) {
    results.integer(!is_alive ? kNoSuchKey : expiry_ms == 0 ? kNoExpiry : expiry_ms);
  } else if (operation.flags == codec::kGetSiblings) {
    answer_siblings(operation, record, is_alive, results);
  } else if (!is_alive) {
    results.nil();
  } else if (operation.code == OpCode::type_of) {
    results.integer(static_cast<std::int64_t>(codec::DataType::string));
  } else {
    results.bytes(shown_value(record));
  }
}

std::int64_t requested_expiry(const codec::Operation& operation, std::int64_t now_ms) {
  if (operation.code != OpCode::set_for && operation.code != OpCode::expire_in) {
    return std::max<std::int64_t>(operation.expiry_ms, 0);
  }
  std::int64_t sum = 0;
  return __builtin_add_overflow(now_ms, operation.expiry_ms, &sum)
             ? std::numeric_limits<std::int64_t>::max()
             : std::max<std::int64_t>(sum, 1);
}

bool refuse_write(codec::ResultWriter& results, base::ByteView error) {
  results.failure(codec::Failure::refused, error);
  return false;
}

bool has_room_beside(const Record& record, const Seen& replaced, std::size_t bytes) {
  std::size_t siblings = 1;
  for (const Version& version : record.versions) {
    if (!replaced.covers(version.dot)) {
      ++siblings;
      bytes += version.value.size();
    }
  }
  return siblings <= kSiblingsMax && bytes <= kSiblingBytesMax;
}

HlcTimestamp timestamp_at(std::int64_t ms) {
  return static_cast<HlcTimestamp>(std::max<std::int64_t>(ms, 0)) * kTimestampsPerMs;
}

std::size_t actors_with(Seen seen, const Seen& other) {
  for (const Dot dot : other.latest) {
    seen.add(dot);
  }
  return seen.latest.size();
}

// A client can forge a context's checksum, so the content is validated. Empty: it may be merged.
base::ByteView rejection_reason(const Record& context, const Record& record,
                                const Writing& writing) {
  // The writer's timestamps for all keys would continue from there.
  if (context.highest_timestamp() >
      std::max(record.highest_timestamp(), timestamp_at(writing.now_ms + writing.clock_skew_ms))) {
    return "ERR the context is too far ahead of this node's clock";
  }
  // A collected share would come back with a lower total than its actor had reached, and the actor
  // would continue from that total.
  if (!std::ranges::includes(record.tallies, context.tallies, {}, &Tally::first, &Tally::first)) {
    return "ERR the context is of a counter that these copies do not have: read the key again "
           "with OSTRAKA.GET";
  }
  if (context.seen.latest.size() > std::max(kActorsMax, record.seen.latest.size()) ||
      actors_with(record.seen, context.seen) > std::max(kActorsMax, record.seen.latest.size())) {
    return "ERR the context names too many writers: read the key again with OSTRAKA.GET";
  }
  return {};
}

bool set_value(const codec::Operation& operation, const Writing& writing, Record& record,
               codec::ResultWriter& results) {
  if (operation.value.size() > kValueBytesMax) {
    return refuse_write(results, "ERR a value of a leaderless keyspace has at most 4 MiB");
  }
  const bool is_alive = record.is_alive(writing.now_ms);
  if ((operation.flags & codec::kSetInContext) != 0) {
    std::optional<Record> context = read_context(operation);
    if (!context.has_value()) {
      return refuse_write(results, "ERR this is no context that OSTRAKA.GET gave for this key");
    }
    if (const base::ByteView error = rejection_reason(*context, record, writing); !error.empty()) {
      return refuse_write(results, error);
    }
    if (is_alive && !has_room_beside(record, context->seen, operation.value.size())) {
      return refuse_write(results,
                          "ERR the key has as many siblings as it may: read them with OSTRAKA.GET, "
                          "and write with the context that it gives");
    }
    merge(record, *std::move(context), writing.rule);
  }
  const bool keeps_siblings = (operation.flags & codec::kSetInContext) != 0 && is_alive &&
                              writing.rule == model::ConflictRule::siblings;
  if (!keeps_siblings) {
    record.clear();
  }
  // The context may come from replicas that had seen more than those read for this write.
  const Dot dot{std::max(writing.dot.timestamp, record.highest_timestamp() + 1), writing.dot.actor};
  record.seen.add(dot);
  record.versions.push_back({.dot = dot, .value = std::string(operation.value)});
  if ((operation.flags & codec::kSetKeepTtl) == 0 || !is_alive) {
    record.lifetime = {dot.timestamp, requested_expiry(operation, writing.now_ms)};
  }
  results.ok();
  return true;
}

bool add_to_counter(std::int64_t amount, const Writing& writing, Record& record,
                    codec::ResultWriter& results) {
  const bool is_alive = record.is_alive(writing.now_ms);
  const auto before = is_alive ? codec::parse_resp_integer(shown_value(record)) : 0;
  std::int64_t after = 0;
  if (!before.has_value() || __builtin_add_overflow(*before, amount, &after)) {
    results.failure(before.has_value() ? codec::Failure::overflow : codec::Failure::not_an_integer);
    return false;
  }
  if (!is_alive) {
    write_tombstone(record);
  }
  // A tally that was collected here may come back from another replica, so only the newest is used.
  const auto own = std::find_if(
      record.tallies.rbegin(), record.tallies.rend(),
      [&writing](const Tally& tally) { return tally.first.actor == writing.dot.actor; });
  Tally& tally = own != record.tallies.rend()
                     ? *own
                     : record.tallies.emplace_back(Tally{.first = writing.dot, .counted = {}});
  tally.counted = {writing.dot.timestamp, tally.counted.total + static_cast<std::uint64_t>(amount)};
  results.integer(after);
  return true;
}

// Only with last-writer-wins does a delete remove values that it has not seen.
bool remove_key(const Writing& writing, Record& record, codec::ResultWriter& results) {
  results.integer(record.is_alive(writing.now_ms) ? 1 : 0);
  if (record == Record() && writing.rule == model::ConflictRule::siblings) {
    return false;
  }
  record.clear();
  record.seen.add(writing.dot);
  return true;
}

bool change_lifetime(const codec::Operation& operation, const Writing& writing, Record& record,
                     codec::ResultWriter& results) {
  const bool persists = operation.code == OpCode::persist;
  if (!record.is_alive(writing.now_ms) || (persists && record.lifetime.expiry_ms == 0)) {
    results.integer(0);
    return false;
  }
  const std::int64_t expiry_ms = persists ? 0 : requested_expiry(operation, writing.now_ms);
  if (!persists && expiry_ms <= writing.now_ms) {
    return remove_key(writing, record, results);
  }
  record.lifetime = {writing.dot.timestamp, expiry_ms};
  results.integer(1);
  return true;
}

bool has_expired(const Record& record, std::int64_t now_ms) {
  return record.lifetime.expiry_ms != 0 && now_ms > record.lifetime.expiry_ms;
}

// Whether `newer` continues the counter of `record`, without a reset that `record` has missed.
bool continues_counter(const Record& newer, const Record& record) {
  return std::ranges::any_of(record.tallies, [&newer](const Tally& own) {
    const auto same = std::ranges::lower_bound(newer.tallies, own.first, {}, &Tally::first);
    return same != newer.tallies.end() && same->first == own.first &&
           same->cleared <= own.cleared && same->counted != same->cleared;
  });
}

// Keeps what `newer` also holds: its TTL was extended in time, and `expired` has missed that.
void drop_unless_renewed(Record& expired, const Record& newer) {
  std::erase_if(expired.versions, [&newer](const Version& version) {
    return !std::ranges::binary_search(newer.versions, version.dot, {}, &Version::dot);
  });
  if (!continues_counter(newer, expired)) {
    for (Tally& tally : expired.tallies) {
      tally.cleared = tally.counted;
    }
  }
}

}  // namespace

bool is_of_one_key(const codec::Operation& operation) {
  const OpCode code = operation.code;
  if (code == OpCode::set || code == OpCode::set_for) {
    return (operation.flags & ~(codec::kSetKeepTtl | codec::kSetInContext)) == 0;
  }
  constexpr OpCode kPlain[] = {
      OpCode::get,    OpCode::exists,    OpCode::string_length, OpCode::expiry_of, OpCode::type_of,
      OpCode::remove, OpCode::increment, OpCode::expire_at,     OpCode::expire_in, OpCode::persist};
  return operation.flags == 0 ? std::ranges::find(kPlain, code) != std::end(kPlain)
                              : code == OpCode::get && operation.flags == codec::kGetSiblings;
}

bool carry_out(const codec::Operation& operation, const Writing& writing, Record& record,
               codec::ResultWriter& results) {
  OSTRAKA_ASSERT(is_of_one_key(operation), "the coordinator refuses all other operations");
  if (codec::is_read(operation.code)) {
    answer_read(operation, record, record.is_alive(writing.now_ms), results);
    return false;
  }
  if (operation.code == OpCode::set || operation.code == OpCode::set_for) {
    return set_value(operation, writing, record, results);
  }
  if (operation.code == OpCode::increment) {
    return add_to_counter(operation.number, writing, record, results);
  }
  return operation.code == OpCode::remove ? remove_key(writing, record, results)
                                          : change_lifetime(operation, writing, record, results);
}

std::vector<std::string> visible_values(const Record& record) {
  OSTRAKA_ASSERT(record.has_content(), "a tombstone has no value to show");
  if (record.versions.empty()) {
    return {shown_value(record)};
  }
  std::vector<std::string> values;
  values.reserve(record.versions.size());
  for (const Version& version : record.versions) {
    values.push_back(with_count(record, version.value));
  }
  return values;
}

bool write_tombstone(Record& record) {
  const bool changes = record.has_content() || record.lifetime.expiry_ms != 0;
  record.clear();
  if (record.lifetime.expiry_ms != 0) {
    // Just above the TTL's timestamp, so that a later TTL that is unknown here still wins.
    record.lifetime = {record.lifetime.timestamp + 1, 0};
  }
  return changes;
}

bool note_expiry(Record& record, std::int64_t now_ms) {
  return record.has_content() && !record.is_alive(now_ms) &&
         std::exchange(record.lifetime.expiry_ms, Lifetime::kExpired) != Lifetime::kExpired;
}

std::size_t merge_at(Record& into, Record other, model::ConflictRule rule, std::int64_t now_ms) {
  Record& older = into.lifetime < other.lifetime ? into : other;
  const Record& newer = into.lifetime < other.lifetime ? other : into;
  if (has_expired(older, now_ms) && !has_expired(newer, now_ms)) {
    drop_unless_renewed(older, newer);
  }
  return merge(into, std::move(other), rule);
}

bool is_behind_clock(const Record& record, std::int64_t now_ms) {
  return record.highest_timestamp() < timestamp_at(now_ms);
}

std::optional<HlcTimestamp> floor_for(const Seen& seen, HlcTimestamp limit) {
  if (seen.latest.size() <= kActorsCrowded) {
    return std::nullopt;
  }
  std::vector<Dot> dots = seen.latest;
  std::ranges::sort(dots);
  const HlcTimestamp floor = std::min(limit, dots[dots.size() - kActorsKept].timestamp - 1);
  return dots.front().timestamp <= floor ? std::optional(floor) : std::nullopt;
}

}  // namespace ostraka::leaderless
