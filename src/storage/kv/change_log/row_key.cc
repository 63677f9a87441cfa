#include "storage/kv/change_log/row_key.h"

#include "storage/kv/change_log_range.h"
#include "storage/kv/state/stored_keys.h"
#include "storage/versioned/key.h"
#include "storage/versioned/terminated.h"

#include <cstdint>
#include <limits>

namespace ostraka::kv {
namespace {

// No flush reaches this generation, so the rows survive FLUSHDB and its garbage collection.
constexpr std::uint32_t kChangeGeneration = std::numeric_limits<std::uint32_t>::max();
// The byte after the generation. It sorts after those of elements and old versions.
constexpr char kChangeRow = 'x';
constexpr std::size_t kNumberBytes = 8;
constexpr std::uint64_t kNumberMax = std::numeric_limits<std::uint64_t>::max();

std::string rows_prefix(model::KeyspaceId keyspace, char letter = kChangeRow) {
  std::string key;
  versioned::append_prefix(key, {.keyspace = keyspace, .generation = kChangeGeneration});
  key.push_back(letter);
  return key;
}

std::string anchor_prefix(model::KeyspaceId keyspace, base::ByteView anchor) {
  std::string key = rows_prefix(keyspace);
  versioned::append_terminated(key, anchor);
  return key;
}

std::string timestamp_prefix(model::KeyspaceId keyspace, base::ByteView anchor,
                             codec::Timestamp timestamp) {
  std::string key = anchor_prefix(keyspace, anchor);
  append_u64(key, static_cast<std::uint64_t>(timestamp));
  return key;
}

// Timestamps are positive, so none begins with this byte.
std::string anchor_end(model::KeyspaceId keyspace, base::ByteView anchor) {
  return anchor_prefix(keyspace, anchor) + '\xff';
}

}  // namespace

bool is_change_row(base::ByteView key) {
  return key.size() > versioned::kKeyPrefixBytes && key[versioned::kKeyPrefixBytes] == kChangeRow;
}

std::string change_rows_end(base::ByteView key) {
  return std::string(key.substr(0, versioned::kKeyPrefixBytes)) + static_cast<char>(kChangeRow + 1);
}

port::FamilyRange change_rows_between(model::KeyspaceId keyspace, base::ByteView lower,
                                      base::ByteView upper) {
  return {.family = kChangeFamily,
          .lower = anchor_prefix(keyspace, lower),
          .upper = upper.empty() ? rows_prefix(keyspace, kChangeRow + 1)
                                 : anchor_prefix(keyspace, upper)};
}

port::FamilyRange change_log_range(const model::ShardBounds& bounds) {
  return change_rows_between(bounds.keyspace, bounds.lower, bounds.upper);
}

// Among rows of one timestamp and epoch, the anchor decides before the sequence number.
port::FamilyRange change_rows_after(model::KeyspaceId keyspace, base::ByteView anchor,
                                    const codec::ChangeRowId& after, codec::Timestamp until) {
  std::string lower = timestamp_prefix(keyspace, anchor, after.timestamp);
  append_u64(lower, after.epoch);
  if (anchor <= after.anchor) {
    append_u64(lower, anchor == after.anchor ? after.sequence : kNumberMax);
    lower.push_back('\0');
  }
  return {.family = kChangeFamily,
          .lower = std::move(lower),
          .upper = timestamp_prefix(keyspace, anchor, until + 1)};
}

port::FamilyRange change_rows_until(model::KeyspaceId keyspace, base::ByteView anchor,
                                    codec::Timestamp until) {
  return {.family = kChangeFamily,
          .lower = anchor_prefix(keyspace, anchor),
          .upper = timestamp_prefix(keyspace, anchor, until + 1)};
}

std::string change_row_key(model::KeyspaceId keyspace, const codec::ChangeRowId& id) {
  std::string key = timestamp_prefix(keyspace, id.anchor, id.timestamp);
  append_u64(key, id.epoch);
  append_u64(key, id.sequence);
  return key;
}

base::Result<codec::ChangeRowId> decode_change_row_key(base::ByteView key) {
  codec::ChangeRowId id;
  base::ByteView rest = is_change_row(key) ? key.substr(versioned::kKeyPrefixBytes + 1) : "";
  if (!versioned::take_terminated(rest, id.anchor) || rest.size() != 3 * kNumberBytes ||
      (versioned::get_u64_be(rest.data()) & kSignBit) != 0) {
    return base::fail(base::ErrorCode::corruption, "key of a change log row");
  }
  id.timestamp = static_cast<codec::Timestamp>(versioned::get_u64_be(rest.data()));
  id.epoch = versioned::get_u64_be(rest.data() + kNumberBytes);
  id.sequence = versioned::get_u64_be(rest.data() + (2 * kNumberBytes));
  return id;
}

// Starts behind `lower`, which is usually the only anchor and begins with rows that were trimmed.
base::Result<std::vector<std::string>> find_anchors(port::Engine& engine,
                                                    model::KeyspaceId keyspace,
                                                    base::ByteView lower, base::ByteView upper) {
  std::vector<std::string> anchors = {std::string(lower)};
  port::FamilyRange others = change_rows_between(keyspace, lower, upper);
  others.lower = anchor_end(keyspace, lower);
  const auto it = engine.iterate(others);
  for (it->seek_first(); it->valid(); it->seek(anchor_end(keyspace, anchors.back()))) {
    OSTRAKA_ASSIGN(codec::ChangeRowId id, decode_change_row_key(it->key()));
    anchors.push_back(std::move(id.anchor));
  }
  OSTRAKA_TRY(it->status());
  return anchors;
}

}  // namespace ostraka::kv
