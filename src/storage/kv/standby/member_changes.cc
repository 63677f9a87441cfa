// The changes of hashes, sets and sorted sets.
#include "codec/types/field_expiry.h"
#include "codec/types/score.h"
#include "storage/kv/standby/collection_edit.h"
#include "storage/kv/types/collection/live_members.h"
#include "storage/kv/types/zset/sorted_set.h"

#include <cmath>
#include <optional>

namespace ostraka::kv {
namespace {

// At log time zero, this is the only kind of expiry that has passed.
constexpr std::int64_t kElapsedFieldExpiry = -1;

base::Status apply_field_expiry(LiveMembers& members, const codec::Change& change,
                                KeyChanges& events) {
  OSTRAKA_ASSIGN(const LiveMembers::Value value, members.find(change.name));
  if (!value.has_value() || change.expiry_ms < 0 || change.expiry_ms > codec::kFieldExpiryMax) {
    return mismatch("a field is absent, or its expiry is out of range");
  }
  OSTRAKA_ASSIGN(const std::int64_t old_ms, members.expiry_of(change.name));
  events.note_event(EventKind::hash, change.expiry_ms != 0 ? "hexpire" : "hpersist");
  return members.set_expiry(change.name, old_ms, change.expiry_ms);
}

// The member may be absent, because a copy may lack fields that had expired.
base::Status apply_member_removal(LiveMembers& members, const codec::Change& change,
                                  KeyChanges& events) {
  OSTRAKA_ASSIGN(const LiveMembers::Value value, members.find(change.name));
  if (!value.has_value()) {
    return {};
  }
  const bool is_hash = change.type == codec::DataType::hash;
  if (is_hash && change.is_expired) {
    OSTRAKA_ASSIGN(const std::int64_t old_ms, members.expiry_of(change.name));
    events.note_event(EventKind::hash, "hexpired");
    return members.set_expiry(change.name, old_ms, kElapsedFieldExpiry);
  }
  OSTRAKA_TRY(members.remove(change.name));
  is_hash ? events.note_event(EventKind::hash, "hdel") : events.note_event(EventKind::set, "srem");
  return {};
}

base::Status apply_member_change(LiveMembers& members, const codec::Change& change,
                                 KeyChanges& events) {
  if (change.kind == codec::ChangeKind::field_expiry) {
    return apply_field_expiry(members, change, events);
  }
  if (!change.new_value.has_value()) {
    return apply_member_removal(members, change, events);
  }
  const bool is_hash = change.type == codec::DataType::hash;
  OSTRAKA_ASSIGN(const bool is_new,
                 members.put(change.name, is_hash ? *change.new_value : base::ByteView(),
                             LiveMembers::ExpiryUpdate::kept));
  is_hash ? events.note_event(EventKind::hash, "hset") : events.note_event(EventKind::set, "sadd");
  return is_new && change.had_value() ? mismatch("a replaced element is absent") : base::Status();
}

base::Status apply_score_change(SortedSet& set, const codec::Change& change, KeyChanges& events) {
  OSTRAKA_ASSIGN(const std::optional<double> old, set.score_of(change.name));
  if (!change.new_value.has_value()) {
    events.note_event(EventKind::sorted_set, "zrem");
    return old.has_value() ? set.remove(change.name, *old) : base::Status();
  }
  const double score = codec::decode_score(*change.new_value);
  if (std::isnan(score) || (change.had_value() && !old.has_value())) {
    return mismatch("a replaced member is absent, or its score is not a number");
  }
  events.note_event(EventKind::sorted_set, "zadd");
  return set.put(change.name, old, score);
}

}  // namespace

base::Status apply_member_changes(const CollectionEdit& edit) {
  LiveMembers members(edit.keys, edit.changes.front().type);
  OSTRAKA_TRY(members.edit(edit.keyspace, edit.key()));
  members.restart_removal();
  base::Status applied;
  for (auto change = edit.changes.begin(); applied && change != edit.changes.end(); ++change) {
    applied = apply_member_change(members, *change, edit.keys.state().changes);
  }
  return commit_after(applied, [&] { return members.commit(edit.index); });
}

base::Status apply_sorted_set_changes(const CollectionEdit& edit) {
  SortedSet set(edit.keys);
  OSTRAKA_TRY(set.collection().edit(edit.keyspace, edit.key()));
  set.begin_changes(edit.changes.size());
  base::Status applied;
  for (auto change = edit.changes.begin(); applied && change != edit.changes.end(); ++change) {
    applied = apply_score_change(set, *change, edit.keys.state().changes);
  }
  return commit_after(applied, [&]() -> base::Status {
    OSTRAKA_TRY(set.end_changes());
    set.collection().commit(edit.index);
    return {};
  });
}

}  // namespace ostraka::kv
