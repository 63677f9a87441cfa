#include "storage/kv/state/state_hash.h"

#include "base/assert.h"
#include "base/hash.h"
#include "storage/kv/state/lifetime.h"
#include "storage/kv/state/shard_part.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/versioned/record.h"

#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

// Hashes the elements of a row-encoded collection.
base::Status add_elements(ShardState& state, base::ByteView stored_key, base::ByteView value,
                          StateHasher& hasher) {
  OSTRAKA_ASSIGN(const CollectionHeader root, decode_collection_header(value));
  std::string rows;
  append_rows_of(rows, stored_key, root);
  return hash_rows(state.engine, {.family = kElementFamily, .lower = rows, .upper = rows + '\xff'},
                   rows.size(), hasher);
}

base::Status add_keys(ShardState& state, const port::FamilyRange& range, StateHasher& hasher) {
  const auto it = state.engine.iterate(range);
  std::string piece;
  for (it->seek_first(); it->valid(); it->next()) {
    OSTRAKA_ASSIGN(const versioned::StoredKey key, versioned::decode_key(it->key()));
    OSTRAKA_ASSIGN(const versioned::Record record, versioned::decode_record(it->value()));
    if (key.prefix.generation != state.keyspaces.generation(key.prefix.keyspace) ||
        state.expired(lifetime_of(record).end_ms)) {
      continue;
    }
    base::Writer writer(piece);
    writer.u32(state.keyspaces.logical_keyspace_of(key.prefix.keyspace).value());
    writer.u64(record.header.version.high);
    writer.i64(record.header.expiry_ms);
    writer.bytes(key.user_key);
    writer.bytes(record.value);
    if (record.header.type != 0) {
      writer.u8(record.header.type);
    }
    hasher.add(piece);
    if (record.header.type != 0 && is_row_encoded(record.value)) {
      OSTRAKA_TRY(add_elements(state, it->key(), record.value, hasher));
    }
  }
  return it->status();
}

}  // namespace

std::string& StateHasher::header() {
  OSTRAKA_ASSERT(!is_header_closed_, "the header is hashed before all other records");
  return header_;
}

void StateHasher::close_header() {
  if (!std::exchange(is_header_closed_, true)) {
    value_ = base::hash64(header_, value_);
  }
}

void StateHasher::add(std::string& record) {
  close_header();
  value_ = base::hash64(record, value_);
  record.clear();
}

void StateHasher::add_row(base::ByteView key, base::ByteView value) {
  base::Writer writer(row_);
  writer.bytes(key);
  writer.bytes(value);
  add(row_);
}

std::uint64_t StateHasher::finish() {
  close_header();
  return value_;
}

base::Status hash_rows(port::Engine& engine, const port::FamilyRange& range,
                       std::size_t prefix_bytes, StateHasher& hasher) {
  const auto it = engine.iterate(range);
  for (it->seek_first(); it->valid(); it->next()) {
    hasher.add_row(it->key().substr(prefix_bytes), it->value());
  }
  return it->status();
}

base::Status hash_keys(ShardState& state, StateHasher& hasher) {
  for (const auto& [lower, upper] : state.meta.extent.stored()) {
    OSTRAKA_TRY(
        add_keys(state, {.family = port::Family::data, .lower = lower, .upper = upper}, hasher));
  }
  return {};
}

base::Status hash_sessions(Sessions& sessions, StateHasher& hasher) {
  std::string piece;
  for (const auto& [id, head] : sessions.all()) {
    base::Writer writer(piece);
    writer.u64(id.value());
    writer.u64(head.last);
    writer.u64(head.floor);
    writer.i64(head.active_ms);
    hasher.add(piece);
    OSTRAKA_TRY(sessions.visit_replies(id, head, [&](base::ByteView reply) {
      writer.bytes(reply);
      hasher.add(piece);
    }));
  }
  return {};
}

base::Result<std::uint64_t> hash_state(ShardState& state, Sessions& sessions) {
  StateHasher hasher;
  for (const ShardPart* part : shard_parts(PartOrder::hash)) {
    OSTRAKA_TRY(part->hash(state, sessions, hasher));
  }
  return hasher.finish();
}

}  // namespace ostraka::kv
