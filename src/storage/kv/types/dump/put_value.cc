// put_value: replaces a key's content with a serialized value, built as the type's own commands
// would build it.
#include "codec/types/score.h"
#include "storage/kv/apply/operations.h"
#include "storage/kv/change_log/recorder.h"
#include "storage/kv/types/collection/live_members.h"
#include "storage/kv/types/dump/serialized_value.h"
#include "storage/kv/types/dump/value_operations.h"
#include "storage/kv/types/list/list.h"
#include "storage/kv/types/stream/stream_group.h"
#include "storage/kv/types/string/string_writer.h"
#include "storage/kv/types/zset/sorted_set.h"

#include <optional>
#include <utility>

namespace ostraka::kv {
namespace {

// Requires that the key is absent.
class CollectionBuilder {
 public:
  CollectionBuilder(LiveKeys& keys, const codec::Operation& operation, model::LogIndex index,
                    const SerializedValue& whole)
      : keys_(keys),
        keyspace_(operation.keyspace),
        key_(operation.key),
        index_(index),
        whole_(whole) {}

  [[nodiscard]] base::Status build() {
    if (whole_.type == codec::DataType::list) {
      return build_list();
    }
    if (whole_.type == codec::DataType::stream) {
      return build_stream();
    }
    return whole_.type == codec::DataType::sorted_set ? build_sorted() : build_members();
  }

 private:
  [[nodiscard]] base::Status build_list() {
    List list(keys_);
    OSTRAKA_TRY(list.edit(keyspace_, key_));
    for (const SerializedValue::Element& item : whole_.elements) {
      OSTRAKA_TRY(list.push(List::Side::right, item.value));
    }
    return list.commit(index_);
  }

  [[nodiscard]] base::Status build_members() {
    LiveMembers members(keys_, whole_.type);
    OSTRAKA_TRY(members.edit(keyspace_, key_));
    for (const auto& [name, value, expiry_ms] : whole_.elements) {
      OSTRAKA_ASSIGN(const bool is_new, members.add(name, value));
      if (is_new && expiry_ms != 0) {
        OSTRAKA_TRY(members.set_expiry(name, 0, expiry_ms));
      }
    }
    return members.commit(index_);
  }

  [[nodiscard]] base::Status build_sorted() {
    SortedSet set(keys_);
    OSTRAKA_TRY(set.collection().edit(keyspace_, key_));
    set.begin_changes(whole_.elements.size());
    for (const SerializedValue::Element& member : whole_.elements) {
      OSTRAKA_ASSIGN(const std::optional<double> old, set.score_of(member.name));
      if (!old.has_value()) {
        OSTRAKA_TRY(set.put(member.name, old, codec::decode_score(member.value)));
      }
    }
    OSTRAKA_TRY(set.end_changes());
    set.collection().commit(index_);
    return {};
  }

  [[nodiscard]] base::Status build_stream() {
    Stream stream(keys_);
    OSTRAKA_TRY(stream.edit(keyspace_, key_));
    for (const SerializedValue::Element& entry : whole_.elements) {
      OSTRAKA_TRY(stream.append(codec::decode_stream_id(entry.name), entry.value));
    }
    StreamHead& head = stream.change_head();
    head.last = whole_.stream_meta.last;
    head.max_removed = whole_.stream_meta.max_removed;
    head.added = whole_.stream_meta.added;
    for (const SerializedValue::Group& group : whole_.groups) {
      OSTRAKA_TRY(build_group(stream, group));
    }
    return stream.commit(index_);
  }

  [[nodiscard]] static base::Status build_group(Stream& stream,
                                                const SerializedValue::Group& given) {
    StreamGroup group(stream, given.name);
    group.create();
    group.change_head().last = given.last;
    group.change_head().read = given.read;
    for (const SerializedValue::Consumer& consumer : given.consumers) {
      OSTRAKA_ASSIGN(const std::uint64_t number,
                     group.touch_consumer(consumer.name, consumer.seen_ms));
      for (const auto& [id, delivered_ms, times] : consumer.pending) {
        OSTRAKA_ASSIGN(const auto old, group.find_pending(id));
        OSTRAKA_TRY(group.assign(
            id, old, {.consumer = number, .delivered_ms = delivered_ms, .times = times}));
      }
    }
    return group.save();
  }

  LiveKeys& keys_;
  const model::KeyspaceId keyspace_;
  const base::ByteView key_;
  const model::LogIndex index_;
  const SerializedValue& whole_;
};

}  // namespace

base::Status put_value(LiveKeys& keys, const codec::Operation& operation, model::LogIndex index,
                       codec::ResultWriter& out) {
  const std::optional<SerializedValue> whole = decode_serialized_value(operation.value);
  if (!whole.has_value() && !operation.value.empty()) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  if (!may_write(keys.state(), operation.value.size())) {
    out.failure(codec::Failure::too_long);
    return {};
  }
  out.ok();
  OSTRAKA_ASSIGN(Slot* const slot, keys.edit(operation.keyspace, operation.key));
  if (slot->present) {
    keys.remove(*slot);
  }
  if (!whole.has_value()) {
    return {};
  }
  // Runs at log time zero, so the result does not depend on the time and a transaction needs no dry
  // run.
  base::WallTime& log_time = keys.state().meta.applied.log_time;
  const base::WallTime present = std::exchange(log_time, base::WallTime());
  base::Status status;
  if (whole->type == codec::DataType::string) {
    KeyRecorder(keys.state(), *slot).put(whole->elements.front().value, whole->expiry_ms);
    assign_string(keys, *slot, whole->elements.front().value);
  } else {
    status = CollectionBuilder(keys, operation, index, *whole).build();
    if (keys.is_live(*slot)) {
      KeyRecorder(keys.state(), *slot).set_expiry(whole->expiry_ms);
    }
  }
  if (whole->type == codec::DataType::string || (whole->expiry_ms != 0 && keys.is_live(*slot))) {
    keys.written(*slot, index, whole->expiry_ms);
  }
  log_time = present;
  return status;
}

}  // namespace ostraka::kv
