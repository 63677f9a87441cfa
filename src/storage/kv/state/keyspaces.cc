#include "storage/kv/state/keyspaces.h"

#include "base/assert.h"
#include "storage/kv/state/stored_keys.h"

#include <limits>
#include <string>

namespace ostraka::kv {
namespace {

constexpr std::uint8_t kKeyspaceFormat = 1;
// Adds the fields that a swap sets.
constexpr std::uint8_t kFormatVersionSwapped = 2;

}  // namespace

base::Status Keyspaces::load(port::Engine& engine, model::ShardId shard) {
  states_.clear();
  const std::string lower = meta_key(shard, MetaKind::keyspace);
  std::string upper = lower;
  upper.back() = static_cast<char>(upper.back() + 1);
  const auto it =
      engine.iterate({.family = port::Family::meta, .lower = lower, .upper = std::move(upper)});
  for (it->seek_first(); it->valid(); it->next()) {
    base::Reader in(it->value());
    const std::uint8_t version = in.u8();
    KeyspaceState state{.generation = in.u32(), .collected = in.u32()};
    if (in.ok() && version == kFormatVersionSwapped) {
      state.stored_as = model::KeyspaceId(in.u32());
      state.swapped_at = in.u64();
    } else if (in.ok() && version != kKeyspaceFormat) {
      return base::fail(base::ErrorCode::format_unknown, "keyspace record");
    }
    if (!in.finished() || it->key().size() != lower.size() + 4) {
      return base::fail(base::ErrorCode::corruption, "keyspace record");
    }
    const model::KeyspaceId id(versioned::get_u32_be(it->key().data() + lower.size()));
    states_.emplace(id, state);
  }
  return it->status();
}

versioned::KeyPrefix Keyspaces::prefix(model::KeyspaceId keyspace) const {
  const auto found = states_.find(keyspace);
  if (found == states_.end()) {
    return {.keyspace = keyspace, .generation = 0};
  }
  const KeyspaceState& state = found->second;
  if (state.stored_as.is_none()) {
    return {.keyspace = keyspace, .generation = state.generation};
  }
  return {.keyspace = state.stored_as, .generation = generation(state.stored_as)};
}

std::uint32_t Keyspaces::generation(model::KeyspaceId stored_as) const {
  const auto found = states_.find(stored_as);
  return found == states_.end() ? 0 : found->second.generation;
}

model::KeyspaceId Keyspaces::stored_as(model::KeyspaceId keyspace) const {
  return prefix(keyspace).keyspace;
}

model::KeyspaceId Keyspaces::logical_keyspace_of(model::KeyspaceId stored_as) const {
  for (const auto& [keyspace, state] : states_) {
    if (state.stored_as == stored_as) {
      return keyspace;
    }
  }
  return stored_as;
}

std::uint64_t Keyspaces::swapped_at(model::KeyspaceId keyspace) const {
  const auto found = states_.find(keyspace);
  return found == states_.end() ? 0 : found->second.swapped_at;
}

void Keyspaces::swap(model::ShardId shard,
                     const std::pair<model::KeyspaceId, model::KeyspaceId>& both,
                     std::uint64_t version, port::WriteBatch& batch) {
  const std::pair stored(stored_as(both.second), stored_as(both.first));
  const auto set = [&](model::KeyspaceId keyspace, model::KeyspaceId stored_as) {
    KeyspaceState& state = states_[keyspace];
    state.stored_as = stored_as == keyspace ? model::KeyspaceId() : stored_as;
    state.swapped_at = version;
  };
  set(both.first, stored.first);
  set(both.second, stored.second);
  store(shard, both.first, batch);
  store(shard, both.second, batch);
}

void Keyspaces::flush(model::ShardId shard, model::KeyspaceId keyspace, port::WriteBatch& batch) {
  const model::KeyspaceId stored = stored_as(keyspace);
  KeyspaceState& state = states_[stored];
  OSTRAKA_ASSERT(state.generation != std::numeric_limits<std::uint32_t>::max(),
                 "the flush counter overflowed");
  ++state.generation;
  store(shard, stored, batch);
}

void Keyspaces::set_collected(model::ShardId shard, versioned::KeyPrefix first_remaining,
                              port::WriteBatch& batch) {
  states_[first_remaining.keyspace].collected = first_remaining.generation;
  store(shard, first_remaining.keyspace, batch);
}

std::string Keyspaces::encode() const {
  std::string table;
  base::Writer writer(table);
  for (const auto& [keyspace, state] : states_) {
    writer.u32(keyspace.value());
    writer.u32(state.generation);
    writer.u32(state.stored_as.value());
    writer.u64(state.swapped_at);
  }
  return table;
}

base::Result<Keyspaces> Keyspaces::decode(base::ByteView table) {
  Keyspaces keyspaces;
  base::Reader in(table);
  while (in.ok() && in.remaining() > 0) {
    KeyspaceState& state = keyspaces.states_[model::KeyspaceId(in.u32())];
    state.generation = in.u32();
    state.stored_as = model::KeyspaceId(in.u32());
    state.swapped_at = in.u64();
  }
  if (!in.finished()) {
    return base::fail(base::ErrorCode::corruption, "former table of keyspaces");
  }
  return keyspaces;
}

void Keyspaces::store(model::ShardId shard, model::KeyspaceId keyspace,
                      port::WriteBatch& batch) const {
  const KeyspaceState& state = states_.at(keyspace);
  std::string value;
  base::Writer writer(value);
  const bool swapped = state.swapped_at != 0;
  writer.u8(swapped ? kFormatVersionSwapped : kKeyspaceFormat);
  writer.u32(state.generation);
  writer.u32(state.collected);
  if (swapped) {
    writer.u32(state.stored_as.value());
    writer.u64(state.swapped_at);
  }
  batch.put(port::Family::meta, keyspace_key(shard, keyspace), value);
}

}  // namespace ostraka::kv
