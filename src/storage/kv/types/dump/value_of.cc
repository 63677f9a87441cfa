// value_of: serializes a key's entire value.
#include "storage/kv/apply/operations.h"
#include "storage/kv/apply/row_limit.h"
#include "storage/kv/types/collection/live_members.h"
#include "storage/kv/types/collection/ordered_member_iterator.h"
#include "storage/kv/types/dump/serialized_value.h"
#include "storage/kv/types/dump/value_operations.h"
#include "storage/kv/types/list/list.h"
#include "storage/kv/types/stream/stream_group.h"
#include "storage/kv/types/string/stored_string.h"

#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

base::Status export_string(ShardState& state, model::KeyspaceId keyspace, const LiveRecord& live,
                           SerializedValueWriter& out) {
  OSTRAKA_ASSIGN(const StoredString string, StoredString::open(state, keyspace, live));
  std::string storage;
  OSTRAKA_ASSIGN(const base::ByteView bytes, string.read_all(storage));
  out.add(SerializedValue::Element{.value = bytes});
  return {};
}

base::Status export_items(LiveKeys& keys, const codec::Operation& operation,
                          SerializedValueWriter& out) {
  List list(keys);
  OSTRAKA_TRY(list.open(operation.keyspace, operation.key));
  ElementIterator iter = list.iter(List::Direction::forward);
  for (; iter.valid() && !out.is_too_large(); iter.next()) {
    out.add(SerializedValue::Element{.value = iter.value()});
  }
  return iter.status();
}

base::Status export_members(LiveKeys& keys, const codec::Operation& operation, codec::DataType type,
                            SerializedValueWriter& out) {
  LiveMembers members(keys, type);
  OSTRAKA_TRY(members.open(operation.keyspace, operation.key));
  OrderedMemberIterator iter(members);
  for (; iter.valid() && !out.is_too_large(); iter.next()) {
    if (!iter.has_expired()) {
      out.add(SerializedValue::Element{
          .name = iter.key(), .value = iter.value(), .expiry_ms = iter.expiry_ms()});
    }
  }
  return iter.status();
}

base::Status export_consumer(StreamGroup& group, std::uint64_t number, SerializedValueWriter& out) {
  OSTRAKA_ASSIGN(const GroupConsumer consumer, group.read_consumer(number));
  out.add(SerializedValue::Consumer{.name = consumer.name, .seen_ms = consumer.seen_ms});
  StreamGroup::Scan owned = group.iter({}, number);
  for (; owned.valid() && !out.is_too_large(); owned.next()) {
    OSTRAKA_ASSIGN(const auto entry, group.find_pending(owned.id()));
    if (!entry.has_value()) {
      return base::fail(base::ErrorCode::corruption, "a pending entry of a stream is missing");
    }
    out.add(SerializedValue::Pending{
        .id = owned.id(), .delivered_ms = entry->delivered_ms, .times = entry->times});
  }
  out.end_list();
  return owned.status();
}

base::Status export_group(Stream& stream, base::ByteView name, SerializedValueWriter& out) {
  StreamGroup group(stream, name);
  OSTRAKA_TRY(group.load());
  out.add(SerializedValue::Group{
      .name = group.name(), .last = group.head().last, .read = group.head().read});
  ElementIterator consumers = group.scan_consumers();
  for (; consumers.valid() && !out.is_too_large(); consumers.next()) {
    OSTRAKA_TRY(export_consumer(group, StreamGroup::number_at(consumers), out));
  }
  out.end_list();
  return consumers.status();
}

base::Status export_stream(LiveKeys& keys, const codec::Operation& operation,
                           SerializedValueWriter& out) {
  Stream stream(keys);
  OSTRAKA_TRY(stream.open(operation.keyspace, operation.key));
  ElementIterator entries = stream.iter({}, codec::kStreamIdMax);
  for (; entries.valid() && !out.is_too_large(); entries.next()) {
    out.add(SerializedValue::Element{.name = entries.key(), .value = entries.value()});
  }
  OSTRAKA_TRY(entries.status());
  out.end_list();
  const StreamHead& head = stream.head();
  out.add(SerializedValue::StreamMeta{
      .last = head.last, .max_removed = head.max_removed, .added = head.added});
  ElementIterator groups = StreamGroup::scan_groups(stream);
  for (; groups.valid() && !out.is_too_large(); groups.next()) {
    OSTRAKA_TRY(export_group(stream, StreamGroup::name_at(groups), out));
  }
  return groups.status();
}

// Decides from the record alone. Expired fields count, because a scan must skip them.
base::Result<bool> is_beyond_bounds(ShardState& state, model::KeyspaceId keyspace,
                                    const LiveRecord& live) {
  if (is_string(live.type)) {
    OSTRAKA_ASSIGN(const StoredString string, StoredString::open(state, keyspace, live));
    return string.size() > kSerializedValueBytesMax;
  }
  if (!is_row_encoded(live.value)) {
    return live.value.size() > kSerializedValueBytesMax;
  }
  OSTRAKA_ASSIGN(const CollectionHeader root, decode_collection_header(live.value));
  return root.size > kElementsMax;
}

}  // namespace

base::Status answer_value_of(LiveKeys& keys, const codec::Operation& value_of,
                             codec::ResultWriter& out) {
  using codec::DataType;
  LiveRecord live;
  OSTRAKA_ASSIGN(const bool present, keys.find(value_of.keyspace, value_of.key, live));
  if (!present) {
    out.nil();
    return {};
  }
  const DataType type = data_type_of(live.type);
  if (type > DataType::stream ||
      (value_of.flags != 0 && ((value_of.flags >> std::to_underlying(type)) & 1U) == 0)) {
    out.failure(codec::Failure::wrong_type);
    return {};
  }
  const codec::Failure too_large =
      type == DataType::string ? codec::Failure::too_long : codec::Failure::too_many_elements;
  OSTRAKA_ASSIGN(const bool is_beyond, is_beyond_bounds(keys.state(), value_of.keyspace, live));
  if (is_beyond) {
    out.failure(too_large);
    return {};
  }
  SerializedValueWriter whole(type, live.expiry_ms);
  if (type == DataType::string) {
    OSTRAKA_TRY(export_string(keys.state(), value_of.keyspace, live, whole));
  } else if (type == DataType::list) {
    OSTRAKA_TRY(export_items(keys, value_of, whole));
  } else if (type == DataType::stream) {
    OSTRAKA_TRY(export_stream(keys, value_of, whole));
  } else {
    OSTRAKA_TRY(export_members(keys, value_of, type, whole));
  }
  whole.end_list();
  // put_value must not fail once a transaction has committed, so its limit is checked here.
  const std::uint64_t rows =
      type == DataType::string ? whole.encoded().size() / kStringChunkBytes : whole.parts();
  if (whole.is_too_large()) {
    out.failure(too_large);
  } else if (rows_fit(keys.state(), static_cast<std::size_t>(value_of.number), rows)) {
    out.bytes(whole.encoded());
  } else {
    refuse_rows(out);
  }
  return {};
}

}  // namespace ostraka::kv
