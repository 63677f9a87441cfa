// What a key holds, element by element.
#include "kv/types/list/list.h"
#include "kv/types/collection/live_members.h"
#include "kv/apply/operations.h"
#include "kv/types/stream/stream_group.h"
#include "kv/types/dump/value_operations.h"
#include "kv/types/dump/whole_value.h"

namespace ostraka::kv {
namespace {

base::Status tell_items(LiveKeys& keys, const codec::Operation& operation, WholeValueWriter& out) {
  List list(keys);
  OSTRAKA_TRY(list.open(operation.keyspace, operation.key));
  ElementWalk walk = list.walk(List::Direction::forward);
  for (; walk.valid() && !out.is_too_large(); walk.next()) {
    out.add(WholeValue::Element{.value = walk.value()});
  }
  return walk.status();
}

base::Status tell_members(LiveKeys& keys, const codec::Operation& operation, codec::DataType type,
                          WholeValueWriter& out) {
  LiveMembers members(keys, type);
  OSTRAKA_TRY(members.open(operation.keyspace, operation.key));
  MemberWalk walk(members, 0, MemberWalk::Deadlines::to_tell);
  for (; walk.valid() && !out.is_too_large(); walk.next()) {
    if (!walk.has_expired()) {
      out.add(WholeValue::Element{
          .name = walk.key(), .value = walk.value(), .deadline_ms = walk.deadline_ms()});
    }
  }
  return walk.status();
}

base::Status tell_consumer(StreamGroup& group, std::uint64_t number, WholeValueWriter& out) {
  OSTRAKA_ASSIGN(const GroupConsumer consumer, group.read_consumer(number));
  out.add(WholeValue::Consumer{.name = consumer.name, .seen_ms = consumer.seen_ms});
  StreamGroup::Walk owned = group.walk({}, number);
  for (; owned.valid() && !out.is_too_large(); owned.next()) {
    OSTRAKA_ASSIGN(const auto entry, group.find_pending(owned.id()));
    if (!entry.has_value()) {
      return base::fail(base::ErrorCode::corruption, "a pending entry of a stream is missing");
    }
    out.add(WholeValue::Pending{
        .id = owned.id(), .delivered_ms = entry->delivered_ms, .times = entry->times});
  }
  out.end_list();
  return owned.status();
}

base::Status tell_group(Stream& stream, base::ByteView name, WholeValueWriter& out) {
  StreamGroup group(stream, name);
  OSTRAKA_TRY(group.load());
  out.add(WholeValue::Group{
      .name = group.name(), .last = group.head().last, .read = group.head().read});
  ElementWalk consumers = group.walk_consumers();
  for (; consumers.valid() && !out.is_too_large(); consumers.next()) {
    OSTRAKA_TRY(tell_consumer(group, StreamGroup::number_at(consumers), out));
  }
  out.end_list();
  return consumers.status();
}

base::Status tell_stream(LiveKeys& keys, const codec::Operation& operation, WholeValueWriter& out) {
  Stream stream(keys);
  OSTRAKA_TRY(stream.open(operation.keyspace, operation.key));
  ElementWalk entries = stream.walk({}, codec::kStreamIdMax);
  for (; entries.valid() && !out.is_too_large(); entries.next()) {
    out.add(WholeValue::Element{.name = entries.key(), .value = entries.value()});
  }
  OSTRAKA_TRY(entries.status());
  out.end_list();
  const StreamHead& head = stream.head();
  out.add(
      WholeValue::Past{.last = head.last, .max_removed = head.max_removed, .added = head.added});
  ElementWalk groups = StreamGroup::walk_groups(stream);
  for (; groups.valid() && !out.is_too_large(); groups.next()) {
    OSTRAKA_TRY(tell_group(stream, StreamGroup::name_at(groups), out));
  }
  return groups.status();
}

// By its record alone. Expired fields count, since a walk has to pass them.
base::Result<bool> is_beyond_bounds(const Live& live) {
  if (live.type == 0 || !is_spread(live.value)) {
    return live.value.size() > kWholeValueBytesMax;
  }
  OSTRAKA_ASSIGN(const Root root, decode_root(live.value));
  return root.size > kElementsMax;
}

}  // namespace

base::Status tell_value(LiveKeys& keys, const codec::Operation& value_of,
                        codec::ResultWriter& out) {
  using codec::DataType;
  Live live;
  OSTRAKA_ASSIGN(const bool present, keys.find(value_of.keyspace, value_of.key, live));
  if (!present) {
    out.nil();
    return {};
  }
  const auto type = static_cast<DataType>(live.type);
  if (type > DataType::stream ||
      (value_of.flags != 0 && ((value_of.flags >> live.type) & 1U) == 0)) {
    out.failure(codec::Failure::wrong_type);
    return {};
  }
  const codec::Failure too_large =
      type == DataType::string ? codec::Failure::too_long : codec::Failure::too_many_elements;
  OSTRAKA_ASSIGN(const bool is_beyond, is_beyond_bounds(live));
  if (is_beyond) {
    out.failure(too_large);
    return {};
  }
  WholeValueWriter whole(type, live.deadline_ms);
  if (type == DataType::string) {
    whole.add(WholeValue::Element{.value = live.value});
  } else if (type == DataType::list) {
    OSTRAKA_TRY(tell_items(keys, value_of, whole));
  } else if (type == DataType::stream) {
    OSTRAKA_TRY(tell_stream(keys, value_of, whole));
  } else {
    OSTRAKA_TRY(tell_members(keys, value_of, type, whole));
  }
  whole.end_list();
  whole.is_too_large() ? out.failure(too_large) : out.bytes(whole.encoded());
  return {};
}

}  // namespace ostraka::kv
