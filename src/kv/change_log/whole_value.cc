#include "kv/change_log/whole_value.h"

#include "kv/change_log/recorder.h"
#include "kv/types/collection/live_members.h"
#include "kv/types/list/list.h"
#include "kv/types/stream/stream_group.h"

#include <optional>
#include <string>

namespace ostraka::kv {
namespace {

using codec::Change;
using codec::ChangeKind;
using codec::DataType;

class ValueRecorder {
 public:
  ValueRecorder(LiveKeys& keys, model::KeyspaceId keyspace, const Slot& slot, base::ByteView key)
      : keys_(keys), keyspace_(keyspace), key_(key), type_(static_cast<DataType>(slot.type)) {}

  [[nodiscard]] base::Status record_collection(std::int64_t expiry_ms) {
    OSTRAKA_TRY(type_ == DataType::list     ? record_items()
                : type_ == DataType::stream ? record_stream()
                                            : record_members());
    if (expiry_ms != 0) {
      record({.kind = ChangeKind::key_expiry, .expiry_ms = expiry_ms});
    }
    return {};
  }

 private:
  void record(Change change) {
    change.type = type_;
    change.key = key_;
    keys_.state().change_log.append(keyspace_, change, /*repeats_key=*/has_recorded_);
    has_recorded_ = true;
  }

  [[nodiscard]] base::Status record_items() {
    List list(keys_);
    OSTRAKA_TRY(list.open(keyspace_, key_));
    ElementIterator iter = list.iter(List::Direction::forward);
    for (std::uint64_t index = 0; iter.valid(); iter.next(), ++index) {
      record({.kind = ChangeKind::element, .offset = index, .new_value = iter.value()});
    }
    return iter.status();
  }

  // Includes expired fields, because their removal will be recorded too.
  [[nodiscard]] base::Status record_members() {
    LiveMembers members(keys_, type_);
    OSTRAKA_TRY(members.open(keyspace_, key_));
    MemberIterator iter(members, 0, MemberIterator::ExpiryMode::report_expiry);
    for (; iter.valid(); iter.next()) {
      record({.kind = ChangeKind::element, .name = iter.key(), .new_value = iter.value()});
      if (iter.expiry_ms() != 0) {
        record(
            {.kind = ChangeKind::field_expiry, .name = iter.key(), .expiry_ms = iter.expiry_ms()});
      }
    }
    return iter.status();
  }

  [[nodiscard]] base::Status record_stream() {
    Stream stream(keys_);
    OSTRAKA_TRY(stream.open(keyspace_, key_));
    codec::StreamState implied;
    ElementIterator entries = stream.iter({}, codec::kStreamIdMax);
    for (; entries.valid(); entries.next()) {
      record({.kind = ChangeKind::element, .name = entries.key(), .new_value = entries.value()});
      implied.last = codec::decode_stream_id(entries.key());
      ++implied.added;
    }
    OSTRAKA_TRY(entries.status());
    const std::string old = codec::encode_state(implied);
    record({.kind = ChangeKind::stream_state,
            .old_value = has_recorded_ ? std::optional<base::ByteView>(old) : std::nullopt,
            .new_value = codec::encode_state(stream.head().state())});
    ElementIterator groups = StreamGroup::scan_groups(stream);
    for (; groups.valid(); groups.next()) {
      StreamGroup group(stream, StreamGroup::name_at(groups));
      OSTRAKA_TRY(record_group(group));
    }
    return groups.status();
  }

  [[nodiscard]] base::Status record_group(StreamGroup& group) {
    OSTRAKA_TRY(group.load());
    record({.kind = ChangeKind::stream_group,
            .group = group.name(),
            .new_value = codec::encode_state(group.head().state())});
    ElementIterator consumers = group.scan_consumers();
    for (; consumers.valid(); consumers.next()) {
      OSTRAKA_TRY(record_consumer(group, StreamGroup::number_at(consumers)));
    }
    return consumers.status();
  }

  [[nodiscard]] base::Status record_consumer(StreamGroup& group, std::uint64_t number) {
    OSTRAKA_ASSIGN(const GroupConsumer consumer, group.read_consumer(number));
    record({.kind = ChangeKind::stream_consumer,
            .group = group.name(),
            .name = consumer.name,
            .new_value = codec::encode_state(codec::StreamConsumerState{consumer.seen_ms})});
    StreamGroup::Scan owned = group.iter({}, number);
    for (; owned.valid(); owned.next()) {
      OSTRAKA_ASSIGN(const auto entry, group.find_pending(owned.id()));
      if (!entry.has_value()) {
        return base::fail(base::ErrorCode::corruption, "a pending entry of a stream is missing");
      }
      record({.kind = ChangeKind::stream_pending,
              .group = group.name(),
              .name = codec::encode_stream_id(owned.id()),
              .new_value = codec::encode_state(entry->state(consumer.name))});
    }
    return owned.status();
  }

  LiveKeys& keys_;
  const model::KeyspaceId keyspace_;
  const base::ByteView key_;
  const DataType type_;
  bool has_recorded_ = false;
};

}  // namespace

base::Status record_whole_value(LiveKeys& keys, model::KeyspaceId keyspace, const Slot& slot) {
  KeyRecorder recorder(keys.state(), slot);
  if (!recorder.is_on()) {
    return {};
  }
  if (slot.type == 0) {
    recorder.record_string({.new_value = slot.value, .expiry_ms = slot.expiry_ms});
    return {};
  }
  return ValueRecorder(keys, keyspace, slot, recorder.key()).record_collection(slot.expiry_ms);
}

}  // namespace ostraka::kv
