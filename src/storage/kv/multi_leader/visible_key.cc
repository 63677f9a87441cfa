#include "storage/kv/multi_leader/visible_key.h"

#include "codec/types/score.h"
#include "storage/kv/change_log/recorder.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/kv/types/string/string_writer.h"
#include "storage/kv/types/zset/sorted_set.h"

#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {
namespace {

using codec::DataType;
using Members = std::span<const KeyCells::Member>;

base::Status update_hash_or_set(KeyCells& cells, DataType type, Members members) {
  KeyChanges& events = cells.keys().state().changes;
  const bool is_hash = type == DataType::hash;
  const EventKind kind = is_hash ? EventKind::hash : EventKind::set;
  Collection collection(cells.keys(), type);
  OSTRAKA_TRY(collection.edit(cells.keyspace(), cells.key()));
  for (const KeyCells::Member& member : members) {
    if (type_of_cell(member.name) != type) {
      continue;
    }
    const base::ByteView name = base::ByteView(member.name).substr(1);
    const std::optional<std::string> value =
        crdt::value_of(member.cell, cells.policy(), crdt::Arithmetic::integer);
    OSTRAKA_ASSIGN(const auto old, collection.find(Part::members, name));
    if (value.has_value() && old != *value) {
      OSTRAKA_TRY(collection.put(Part::members, name, *value));
      events.note_event(kind, is_hash ? "hset" : "sadd");
    } else if (!value.has_value() && old.has_value()) {
      OSTRAKA_TRY(collection.remove(Part::members, name));
      events.note_event(kind, is_hash ? "hdel" : "srem");
    }
  }
  collection.commit(cells.index());
  return {};
}

base::Status update_sorted_set(KeyCells& cells, Members members) {
  KeyChanges& events = cells.keys().state().changes;
  SortedSet set(cells.keys());
  OSTRAKA_TRY(set.collection().edit(cells.keyspace(), cells.key()));
  set.begin_changes(members.size());
  for (const KeyCells::Member& member : members) {
    if (type_of_cell(member.name) != DataType::sorted_set) {
      continue;
    }
    const base::ByteView name = base::ByteView(member.name).substr(1);
    const std::optional<std::string> score =
        crdt::value_of(member.cell, cells.policy(), crdt::Arithmetic::score);
    OSTRAKA_ASSIGN(const std::optional<double> old, set.score_of(name));
    if (score.has_value() && old != codec::decode_score(*score)) {
      OSTRAKA_TRY(set.put(name, old, codec::decode_score(*score)));
      events.note_event(EventKind::sorted_set, "zadd");
    } else if (!score.has_value() && old.has_value()) {
      OSTRAKA_TRY(set.remove(name, *old));
      events.note_event(EventKind::sorted_set, "zrem");
    }
  }
  OSTRAKA_TRY(set.end_changes());
  set.collection().commit(cells.index());
  return {};
}

void update_string(KeyCells& cells, Slot& slot) {
  LiveKeys& keys = cells.keys();
  const std::string value =
      crdt::value_of(cells.head(), cells.policy(), crdt::Arithmetic::integer).value_or("");
  if (slot.present && slot.type == 0 && slot.value == value) {
    return;
  }
  const std::int64_t expiry_ms = cells.visible_expiry_ms();
  KeyRecorder(keys.state(), slot).put(value, expiry_ms);
  assign_string(keys, slot, value);
  keys.written(slot, cells.index(), expiry_ms);
  keys.state().changes.note_event(EventKind::string, "set");
}

}  // namespace

base::Status update_visible_key(KeyCells& cells, Members changed) {
  LiveKeys& keys = cells.keys();
  const std::optional<DataType> type = cells.visible_type();
  OSTRAKA_ASSIGN(Slot* const slot, keys.edit(cells.keyspace(), cells.key()));
  std::vector<KeyCells::Member> all;
  if (slot->present && data_type_of(slot->type) != type) {
    keys.remove(*slot);
    OSTRAKA_ASSIGN(all, cells.members());  // those of the new type may have been hidden so far
    changed = all;
  }
  if (!type.has_value()) {
    return {};
  }
  if (type == DataType::string) {
    update_string(cells, *slot);
  } else {
    OSTRAKA_TRY(type == DataType::sorted_set ? update_sorted_set(cells, changed)
                                             : update_hash_or_set(cells, *type, changed));
  }
  if (!slot->present) {
    return base::fail(base::ErrorCode::corruption, "a key does not match its cells");
  }
  const std::int64_t expiry_ms = cells.visible_expiry_ms();
  if (slot->expiry_ms != expiry_ms) {
    KeyRecorder(keys.state(), *slot).set_expiry(expiry_ms);
    keys.state().changes.note_event(EventKind::generic, expiry_ms != 0 ? "expire" : "persist");
  }
  // The version changes even if only a hidden value has. WATCH then keeps a client from resolving
  // a conflict that it has not seen.
  keys.written(*slot, cells.index(), expiry_ms);
  return {};
}

}  // namespace ostraka::kv
