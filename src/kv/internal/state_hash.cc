#include "kv/internal/state_hash.h"

#include "base/hash.h"
#include "codec/configuration.h"
#include "codec/directory.h"
#include "kv/internal/collection.h"
#include "kv/internal/lifetime.h"
#include "kv/internal/stored.h"
#include "versioned/record.h"

#include <string>

namespace ostraka::kv {
namespace {

// One after the other: the hash so far seeds the next.
class Chain {
 public:
  // What `piece` holds, which is emptied.
  void add(std::string& piece) {
    value_ = base::hash64(piece, value_);
    piece.clear();
  }
  [[nodiscard]] std::uint64_t value() const { return value_; }

 private:
  std::uint64_t value_ = 0;
};

// The elements of a collection that has rows of its own.
base::Status add_elements(ShardState& state, base::ByteView stored_key, base::ByteView value,
                          Chain& chain) {
  OSTRAKA_ASSIGN(const Root root, decode_root(value));
  std::string rows;
  append_rows_of(rows, stored_key, root);
  const auto it =
      state.engine.iterate({.family = kElementFamily, .lower = rows, .upper = rows + '\xff'});
  std::string piece;
  for (it->seek_first(); it->valid(); it->next()) {
    base::Writer writer(piece);
    writer.bytes(it->key().substr(rows.size()));
    writer.bytes(it->value());
    chain.add(piece);
  }
  return it->status();
}

base::Status add_keys(ShardState& state, const port::FamilyRange& range, Chain& chain) {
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
    writer.u32(state.keyspaces.seen_as(key.prefix.keyspace).value());
    writer.u64(record.header.version.high);
    writer.i64(record.header.deadline_ms);
    writer.bytes(key.user_key);
    writer.bytes(record.value);
    if (record.header.type != 0) {
      writer.u8(record.header.type);
    }
    chain.add(piece);
    if (record.header.type != 0 && is_spread(record.value)) {
      OSTRAKA_TRY(add_elements(state, it->key(), record.value, chain));
    }
  }
  return it->status();
}

// With their marks.
base::Status add_gates(ShardState& state, Chain& chain) {
  const auto it = state.engine.iterate({.family = port::Family::meta,
                                        .lower = meta_key(state.shard, MetaKind::gate),
                                        .upper = meta_key(state.shard, MetaKind::mark) + '\xff'});
  std::string piece;
  for (it->seek_first(); it->valid(); it->next()) {
    base::Writer writer(piece);
    writer.bytes(it->key().substr(kShardBytes));
    writer.bytes(it->value());
    chain.add(piece);
  }
  return it->status();
}

base::Status add_sessions(Sessions& sessions, Chain& chain) {
  std::string piece;
  for (const auto& [id, head] : sessions.all()) {
    base::Writer writer(piece);
    writer.u64(id.value());
    writer.u64(head.last);
    writer.u64(head.floor);
    writer.i64(head.active_ms);
    chain.add(piece);
    OSTRAKA_TRY(sessions.visit_replies(id, head, [&](base::ByteView reply) {
      writer.bytes(reply);
      chain.add(piece);
    }));
  }
  return {};
}

}  // namespace

base::Result<std::uint64_t> hash_state(ShardState& state, Sessions& sessions) {
  Chain chain;
  std::string piece;
  base::Writer writer(piece);
  // Not its term: a chosen value may be proposed again under a later ballot.
  writer.u64(state.applied.index.value());
  writer.i64(state.applied.log_time.as_milliseconds());
  writer.u64(state.applied.configuration_index.value());
  if (state.applied.configuration != nullptr) {
    codec::encode_configuration(*state.applied.configuration, piece);
  }
  if (state.applied.cluster_version > model::kClusterVersionFirst) {
    writer.varint(state.applied.cluster_version.value());
  }
  if (state.extent.bounds().has_value()) {
    codec::encode_bounds(*state.extent.bounds(), piece);
  }
  if (state.merge != MergeRecord()) {
    writer.varint(state.merge.version_offset);
    writer.varint(state.merge.freeze.has_value() ? state.merge.freeze->at.value() : 0);
  }
  writer.raw(state.past.encode());
  chain.add(piece);
  state.claims.visit_rows([&](base::ByteView key, base::ByteView value) {
    writer.bytes(key);
    writer.bytes(value);
    chain.add(piece);
  });
  OSTRAKA_TRY(add_gates(state, chain));
  if (state.extent.frozen()) {  // some replicas have its keys yet, of others a neighbour has them
    OSTRAKA_TRY(add_sessions(sessions, chain));
    return chain.value();
  }
  for (const auto& [lower, upper] : state.extent.stored()) {
    OSTRAKA_TRY(
        add_keys(state, {.family = port::Family::data, .lower = lower, .upper = upper}, chain));
  }
  OSTRAKA_TRY(add_sessions(sessions, chain));
  return chain.value();
}

}  // namespace ostraka::kv
