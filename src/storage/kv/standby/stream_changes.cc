// The changes of Redis streams: entries, state, groups, consumers and pending entries.
#include "codec/types/collection.h"
#include "storage/kv/standby/collection_edit.h"
#include "storage/kv/types/stream/stream_group.h"

#include <optional>

namespace ostraka::kv {
namespace {

class StreamChangesApplier {
 public:
  explicit StreamChangesApplier(const CollectionEdit& edit)
      : edit_(edit), events_(edit.keys.state().changes), stream_(edit.keys) {}

  [[nodiscard]] base::Status apply() {
    OSTRAKA_ASSIGN(const Stream::Found found, stream_.edit(edit_.keyspace, edit_.key()));
    exists_ = found == Stream::Found::present;
    base::Status applied;
    for (auto change = edit_.changes.begin(); applied && change != edit_.changes.end(); ++change) {
      applied = apply_one(*change);
    }
    return commit_after(applied, [this] { return commit(); });
  }

 private:
  [[nodiscard]] base::Status commit() {
    OSTRAKA_TRY(close_group());
    if (stream_.head().orphaned_groups > 0) {
      OSTRAKA_TRY(StreamGroup::sweep(stream_));
    }
    return stream_.commit(edit_.index);
  }

  [[nodiscard]] base::Status apply_one(const codec::Change& change) {
    using codec::ChangeKind;
    if (change.kind == ChangeKind::element) {
      return apply_entry(change);
    }
    if (change.kind == ChangeKind::stream_state) {
      return apply_state(change);
    }
    if (change.kind == ChangeKind::field_expiry || !exists_) {
      return mismatch("a stream is absent, or has no such change");
    }
    if (change.kind == ChangeKind::stream_group) {
      return apply_group(change);
    }
    OSTRAKA_ASSIGN(StreamGroup* const group, open_group(change.group));
    if (group == nullptr) {
      return mismatch("a consumer group is absent");
    }
    return change.kind == ChangeKind::stream_consumer ? apply_consumer(*group, change)
                                                      : apply_pending(*group, change);
  }

  [[nodiscard]] base::Status apply_entry(const codec::Change& change) {
    const codec::StreamId id = codec::decode_stream_id(change.name);
    if (!change.new_value.has_value()) {
      OSTRAKA_TRY(stream_.erase(id));  // a change of the state follows an XDEL, but not a trim
      events_.note_event(EventKind::stream, "xdel");
      return {};
    }
    const base::ByteView fields = *change.new_value;
    if (id <= stream_.head().last || !codec::is_list(fields) ||
        codec::count_items(fields) % 2 != 0) {
      return mismatch("a stream entry is malformed, or its ID is not above the last ID");
    }
    exists_ = true;
    events_.note_event(EventKind::stream, "xadd");
    return stream_.append(id, fields);
  }

  [[nodiscard]] base::Status apply_state(const codec::Change& change) {
    const auto state = codec::decode_stream_state(change.new_value.value_or(""));
    if (!state.has_value()) {
      return mismatch("a stream's state is malformed");
    }
    if (const auto next = codec::next_id(state->last); next && state->last < stream_.head().last) {
      const ElementIterator later = stream_.iter(*next, codec::kStreamIdMax);
      OSTRAKA_TRY(later.status());
      if (later.valid()) {
        return mismatch("a stream has entries above its last ID");
      }
    }
    if (exists_ && state->last != stream_.head().last) {
      events_.note_event(EventKind::stream, "xsetid");
    }
    exists_ = true;
    StreamHead& head = stream_.change_head();
    head.last = state->last;
    head.max_removed = state->max_removed;
    head.added = state->added;
    stream_.record_state();
    return {};
  }

  [[nodiscard]] base::Status apply_group(const codec::Change& change) {
    OSTRAKA_ASSIGN(StreamGroup * group, open_group(change.group));
    if (!change.new_value.has_value()) {
      return group == nullptr ? base::Status() : remove_group(*group);
    }
    const auto state = codec::decode_group_state(*change.new_value);
    if (!state.has_value() || (group == nullptr && change.had_value())) {
      return mismatch("a consumer group is absent or malformed");
    }
    if (group == nullptr) {
      group = &group_.emplace(stream_, change.group);
      group->create();
      events_.note_event(EventKind::stream, "xgroup-create");
    }
    group->change_head().last = state->last;
    group->change_head().read = state->read;
    return {};
  }

  [[nodiscard]] base::Status remove_group(StreamGroup& group) {
    OSTRAKA_TRY(group.save());  // the sweep finds only the rows that were written
    OSTRAKA_TRY(group.remove());
    group_.reset();
    events_.note_event(EventKind::stream, "xgroup-destroy");
    return {};
  }

  [[nodiscard]] base::Status apply_consumer(StreamGroup& group, const codec::Change& change) {
    OSTRAKA_ASSIGN(const std::optional<std::uint64_t> number, group.find_consumer(change.name));
    if (!change.new_value.has_value()) {
      events_.note_event(EventKind::stream, "xgroup-delconsumer");
      OSTRAKA_ASSIGN(const bool is_removed, !number.has_value() ? base::Result<bool>(true)
                                                                : group.remove_consumer(*number));
      return is_removed ? base::Status() : mismatch("a removed consumer has pending entries");
    }
    const auto state = codec::decode_consumer_state(*change.new_value);
    if (!state.has_value()) {
      return mismatch("a consumer is malformed");
    }
    if (!number.has_value()) {
      events_.note_event(EventKind::stream, "xgroup-createconsumer");
    }
    OSTRAKA_TRY(group.touch_consumer(change.name, state->seen_ms));
    return {};
  }

  [[nodiscard]] static base::Status apply_pending(StreamGroup& group, const codec::Change& change) {
    const codec::StreamId id = codec::decode_stream_id(change.name);
    OSTRAKA_ASSIGN(const std::optional<PendingEntry> old, group.find_pending(id));
    if (!change.new_value.has_value()) {
      return old.has_value() ? group.release(id, *old) : base::Status();
    }
    const auto state = codec::decode_pending_state(*change.new_value);
    if (!state.has_value()) {
      return mismatch("a pending entry is malformed");
    }
    OSTRAKA_ASSIGN(const std::optional<std::uint64_t> owner, group.find_consumer(state->consumer));
    if (!owner.has_value()) {
      return mismatch("the consumer of a pending entry is absent");
    }
    return group.assign(
        id, old,
        {.consumer = *owner, .delivered_ms = state->delivered_ms, .times = state->deliveries});
  }

  // Null if the stream has no such group. The previous group is no longer valid.
  [[nodiscard]] base::Result<StreamGroup*> open_group(base::ByteView name) {
    if (group_.has_value() && group_->name() == name) {
      return &*group_;
    }
    OSTRAKA_TRY(close_group());
    StreamGroup& group = group_.emplace(stream_, name);
    OSTRAKA_ASSIGN(const bool is_present, group.load());
    if (is_present) {
      return &group;
    }
    group_.reset();
    return nullptr;
  }

  [[nodiscard]] base::Status close_group() {
    base::Status saved = group_.has_value() ? group_->save() : base::Status();
    group_.reset();
    return saved;
  }

  const CollectionEdit edit_;
  KeyChanges& events_;
  Stream stream_;
  bool exists_ = false;
  std::optional<StreamGroup> group_;  // with unsaved changes
};

}  // namespace

base::Status apply_stream_changes(const CollectionEdit& edit) {
  return StreamChangesApplier(edit).apply();
}

}  // namespace ostraka::kv
