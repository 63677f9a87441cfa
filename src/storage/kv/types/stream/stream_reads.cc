#include "storage/kv/types/stream/stream_reads.h"

#include "base/planted_bug.h"
#include "codec/types/collection.h"
#include "codec/types/stream_options.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/apply/memory_limits.h"
#include "storage/kv/types/collection/collection_operations.h"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

namespace ostraka::kv {

using codec::Failure;
using codec::StreamId;
using codec::StreamStart;

struct StreamReads::Reading {
  struct Place {
    base::ByteView key;
    base::ByteView mark;
  };
  const codec::Operation* operation = nullptr;  // that this was decoded from
  std::vector<Place> places;
  bool of_group = false;
  base::ByteView group;
  base::ByteView consumer;
};

namespace {

using Found = Stream::Found;

// Entries delivered per stream by an operation without kStreamWhole.
constexpr std::uint64_t kDeliveredMax = 10'000;
// Pending entries are not indexed by delivery time, so CLAIM examines them all. With more,
// an operation with kStreamWhole fails, and any other examines those with the lowest IDs.
constexpr std::uint64_t kClaimExaminedMax = 100'000;

StreamStart kind_of(base::ByteView mark) { return static_cast<StreamStart>(mark.front()); }

StreamId id_in(base::ByteView mark) { return codec::decode_stream_id(mark.substr(1)); }

bool is_mark(base::ByteView mark) {
  if (mark.empty()) {
    return false;
  }
  switch (kind_of(mark)) {
    case StreamStart::behind:
      return mark.size() == 1 + codec::kStreamIdBytes;
    case StreamStart::newest:
    case StreamStart::group:
    case StreamStart::refusal:
      return true;
  }
  return false;
}

std::uint64_t enough_of(const codec::Operation& operation) {
  return operation.number <= 0 ? std::numeric_limits<std::uint64_t>::max()
                               : static_cast<std::uint64_t>(operation.number);
}

std::uint64_t delivered_max_of(const codec::Operation& operation) {
  return std::min(enough_of(operation), has_option(operation, codec::kStreamWhole)
                                            ? kWholeDeliveredMax + 1
                                            : kDeliveredMax);
}

// The entries after `id`. Opens no iterator if there are certainly none.
std::optional<ElementIterator> entries_after(const Stream& stream, StreamId id) {
  const auto first = codec::next_id(id);
  if (stream.size() == 0 || stream.head().last <= id || !first.has_value()) {
    return std::nullopt;
  }
  return stream.iter(*first, codec::kStreamIdMax);
}

base::Result<std::uint64_t> count_after(const Stream& stream, StreamId id, std::uint64_t enough) {
  std::uint64_t count = 0;
  std::optional<ElementIterator> iter = entries_after(stream, id);
  if (iter.has_value()) {
    for (; iter->valid() && count < enough; iter->next()) {
      ++count;
    }
    OSTRAKA_TRY(iter->status());
  }
  return count;
}

// The ID after which a read without a group starts.
base::Result<StreamId> read_start_of(const Stream& stream, base::ByteView mark) {
  if (kind_of(mark) == StreamStart::behind) {
    return id_in(mark);
  }
  if (mark != codec::kStreamStartAtLast || stream.size() == 0) {
    return stream.head().last;
  }
  const ElementIterator last = stream.iter({}, codec::kStreamIdMax, Stream::Direction::reverse);
  OSTRAKA_TRY(last.status());
  return last.valid() ? codec::previous_id(codec::decode_stream_id(last.key())).value_or(StreamId())
                      : stream.head().last;
}

struct IdleEntry {
  StreamId id;
  PendingEntry pending;
};

// Up to `enough` pending entries that are idle long enough and still in the stream, the longest
// idle first.
base::Result<std::vector<IdleEntry>> claimable_entries(Stream& stream, const StreamGroup& group,
                                                       std::int64_t delivered_by_ms,
                                                       std::uint64_t enough) {
  std::vector<IdleEntry> idle;
  if (group.head().pending == 0) {
    return idle;
  }
  StreamGroup::Scan iter = group.iter({}, std::nullopt);
  for (std::uint64_t seen = 0; iter.valid() && seen < kClaimExaminedMax; iter.next(), ++seen) {
    OSTRAKA_ASSIGN(const PendingEntry pending, iter.entry());
    if (pending.delivered_ms <= delivered_by_ms) {
      idle.push_back({.id = iter.id(), .pending = pending});
    }
  }
  OSTRAKA_TRY(iter.status());
  std::ranges::sort(idle, {}, [](const IdleEntry& entry) {
    return std::pair(entry.pending.delivered_ms, entry.id);
  });
  std::vector<IdleEntry> claimable;
  for (auto entry = idle.begin(); entry != idle.end() && claimable.size() < enough; ++entry) {
    OSTRAKA_ASSIGN(const auto fields, stream.find(entry->id));
    if (fields.has_value()) {
      claimable.push_back(*entry);
    }
  }
  return claimable;
}

// The latest delivery time of an entry that CLAIM takes.
std::int64_t claim_threshold_of(const codec::Operation& operation, std::int64_t now_ms) {
  return std::max<std::int64_t>(now_ms, 0) - std::max<std::int64_t>(operation.number2, 0);
}

// One stream of a group's read.
struct GroupSource {
  Stream& stream;
  StreamGroup& group;
  base::ByteView key;
};

// Adds the consumer's pending entries after `behind`.
base::Status measure_history(const GroupSource& source, base::ByteView consumer_name,
                             StreamId behind, std::uint64_t enough, DeliverySize& size) {
  const auto& [stream, group, key] = source;
  OSTRAKA_ASSIGN(const auto consumer, group.find_consumer(consumer_name));
  const auto first = codec::next_id(behind);
  if (!consumer.has_value() || !first.has_value()) {
    return {};
  }
  StreamGroup::Scan iter = group.iter(*first, consumer);
  for (; iter.valid() && enough > 0 && size.fits(); iter.next(), --enough) {
    OSTRAKA_ASSIGN(const auto fields, stream.find(iter.id()));
    size.add(key, fields.value_or(base::ByteView()));
  }
  return iter.status();
}

// Adds the entries that the group would claim, and those that are new to it.
base::Status measure_new(const GroupSource& source, const codec::Operation& operation,
                         std::int64_t now_ms, DeliverySize& size) {
  const auto& [stream, group, key] = source;
  std::uint64_t enough = delivered_max_of(operation);
  if (has_option(operation, codec::kStreamClaimFirst)) {
    OSTRAKA_ASSIGN(const std::vector<IdleEntry> claimable,
                   claimable_entries(stream, group, claim_threshold_of(operation, now_ms), enough));
    for (const IdleEntry& entry : claimable) {
      OSTRAKA_ASSIGN(const auto fields, stream.find(entry.id));
      size.add(key, fields.value_or(base::ByteView()));
    }
    enough -= claimable.size();
  }
  std::optional<ElementIterator> iter = entries_after(stream, group.head().last);
  if (!iter.has_value()) {
    return {};
  }
  for (; iter->valid() && enough > 0 && size.fits(); iter->next(), --enough) {
    size.add(key, iter->value());
  }
  return iter->status();
}

template <typename Reading>
std::optional<Reading> decode_reading(const codec::Operation& operation, bool of_group) {
  Reading reading;
  reading.operation = &operation;
  reading.of_group = of_group;
  codec::ListReader marks(operation.key2);
  if (of_group && (!marks.next(reading.group) || !marks.next(reading.consumer))) {
    return std::nullopt;
  }
  codec::ListReader keys(operation.value);
  base::ByteView key = operation.key;
  base::ByteView mark;
  do {
    if (!marks.next(mark) || !is_mark(mark)) {
      return std::nullopt;
    }
    reading.places.push_back({.key = key, .mark = mark});
  } while (keys.next(key));
  const bool is_good = codec::is_list(operation.key2) && codec::is_list(operation.value) &&
                       !marks.next(mark) && reading.consumer.size() <= kElementNameMax;
  return is_good ? std::optional(std::move(reading)) : std::nullopt;
}

// Returns whether the stream may be read; otherwise writes the failure.
template <typename Reading>
base::Result<bool> admits(const Reading& reading, const typename Reading::Place& place, Found found,
                          StreamGroup& group, codec::ResultWriter& out) {
  if (found == Found::other_type) {
    out.failure(Failure::wrong_type);
    return false;
  }
  if (reading.of_group) {
    bool present = found == Found::present;
    if (present) {
      OSTRAKA_ASSIGN(present, group.load());
    }
    if (!present) {
      out.failure(found == Found::present ? Failure::no_such_group : Failure::no_such_key,
                  missing_group(place.key, reading.group));
      return false;
    }
  }
  if (reading.of_group && kind_of(place.mark) == StreamStart::group &&
      has_option(*reading.operation, codec::kStreamClaimFirst) &&
      has_option(*reading.operation, codec::kStreamWhole) &&
      group.head().pending > kClaimExaminedMax) {
    out.failure(Failure::refused,
                "ERR the group has more than 100000 pending entries, too many for CLAIM: use "
                "XAUTOCLAIM");
    return false;
  }
  if (kind_of(place.mark) == StreamStart::refusal) {
    out.failure(Failure::refused, place.mark.substr(1));
    return false;
  }
  return true;
}

}  // namespace

base::Status StreamReads::read(const Operation& operation, Writer& out) {
  const auto reading = decode_reading<Reading>(operation, false);
  if (!reading.has_value()) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  std::string answer;
  Writer items(answer);
  std::uint32_t served = 0;
  for (const Reading::Place& place : reading->places) {
    Stream stream(context_.keys);
    StreamGroup none(stream, {});
    OSTRAKA_ASSIGN(const Found found, stream.open(operation.keyspace, place.key));
    OSTRAKA_ASSIGN(const bool is_admitted, admits(*reading, place, found, none, out));
    if (!is_admitted) {
      return {};
    }
    const bool is_whole = has_option(operation, codec::kStreamWhole);
    if (answer.size() > kResultBytesMax && !is_whole) {
      continue;
    }
    EntryList entries;
    OSTRAKA_ASSIGN(const StreamId start, read_start_of(stream, place.mark));
    std::optional<ElementIterator> iter = entries_after(stream, start);
    if (iter.has_value()) {
      for (; iter->valid() && entries.count() < enough_of(operation) && !entries.is_full();
           iter->next()) {
        entries.add(codec::decode_stream_id(iter->key()), iter->value());
      }
      OSTRAKA_TRY(iter->status());
      const bool is_cut_off = iter->valid() && entries.count() < enough_of(operation);
      if (is_whole && (is_cut_off || answer.size() + entries.items().size() > kResultBytesMax)) {
        refuse_whole_read(out);
        return {};
      }
    }
    if (entries.count() > 0) {
      items.bytes(place.key);
      entries.write(items);
      served += 2;
    }
  }
  if (served == 0) {
    out.nil();
    return {};
  }
  out.array(served);
  out.raw(answer);
  return {};
}

base::Status StreamReads::peek(const Operation& operation, Writer& out) {
  const bool of_group = has_option(operation, codec::kStreamOfGroup);
  const auto reading = decode_reading<Reading>(operation, of_group);
  if (!reading.has_value()) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  std::string answer;
  Writer marks(answer);
  bool finds = false;
  for (const Reading::Place& place : reading->places) {
    Stream stream(context_.keys);
    StreamGroup group(stream, reading->group);
    OSTRAKA_ASSIGN(const Found found, stream.open(operation.keyspace, place.key));
    OSTRAKA_ASSIGN(const bool is_admitted, admits(*reading, place, found, group, out));
    if (!is_admitted) {
      return {};
    }
    const bool is_newest = kind_of(place.mark) == StreamStart::newest;
    OSTRAKA_ASSIGN(const StreamId start, read_start_of(stream, place.mark));
    marks.bytes(is_newest
                    ? codec::make_stream_start(StreamStart::behind, codec::encode_stream_id(start))
                    : place.mark);
    if (of_group && kind_of(place.mark) == StreamStart::behind) {
      finds = true;  // the consumer's pending entries, even if there are none
    } else {
      const StreamId id = of_group && !is_newest ? group.head().last : start;
      OSTRAKA_ASSIGN(const std::uint64_t count, count_after(stream, id, 1));
      finds = finds || count > 0;
    }
    if (!finds && of_group && has_option(operation, codec::kStreamClaimFirst)) {
      const std::int64_t threshold = claim_threshold_of(operation, context_.now_ms());
      OSTRAKA_ASSIGN(const auto claimable, claimable_entries(stream, group, threshold, 1));
      finds = !claimable.empty();
    }
  }
  OSTRAKA_ASSIGN(const bool fits, of_group ? can_deliver(*reading) : true);
  if (!fits) {
    refuse_whole_read(out);
    return {};
  }
  out.array(static_cast<std::uint32_t>(reading->places.size()) + 1);
  out.integer(finds ? 1 : 0);
  out.raw(answer);
  return {};
}

// A new entry serves all plain readers, but only one consumer per group. A consumer stops waiting
// if its group is gone; plain readers may wait for a stream that does not exist yet.
base::Status StreamReads::awaited(const Operation& operation, Writer& out) {
  const base::ByteView mark = operation.value;
  if (!is_mark(mark)) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  Stream stream(context_.keys);
  OSTRAKA_ASSIGN(const Found found, stream.open(operation.keyspace, operation.key));
  const std::uint64_t enough = enough_of(operation);
  const bool of_group = kind_of(mark) == StreamStart::group;
  std::uint64_t readers = of_group ? enough : 0;
  if (found == Found::present && of_group) {
    StreamGroup group(stream, mark.substr(1));
    OSTRAKA_ASSIGN(const bool is_group, group.load());
    if (is_group) {
      OSTRAKA_ASSIGN(readers, count_after(stream, group.head().last, enough));
    }
  } else if (found == Found::present && kind_of(mark) == StreamStart::behind) {
    OSTRAKA_ASSIGN(const std::uint64_t count, count_after(stream, id_in(mark), 1));
    readers = count > 0 ? enough : 0;
  }
  out.integer(static_cast<std::int64_t>(readers));
  return {};
}

// Validates all streams before delivering from any of them.
base::Status StreamReads::read_group(const Operation& operation, Writer& out) {
  const auto reading = decode_reading<Reading>(operation, true);
  if (!reading.has_value()) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  for (const Reading::Place& place : reading->places) {
    Stream stream(context_.keys);
    StreamGroup group(stream, reading->group);
    OSTRAKA_ASSIGN(const Found found, stream.open(operation.keyspace, place.key));
    OSTRAKA_ASSIGN(const bool is_admitted, admits(*reading, place, found, group, out));
    if (!is_admitted) {
      return {};
    }
  }
  OSTRAKA_ASSIGN(const bool fits, can_deliver(*reading));
  if (!fits) {
    refuse_whole_read(out);
    return {};
  }
  std::string answer;
  Writer items(answer);
  std::uint32_t served = 0;
  for (const Reading::Place& place : reading->places) {
    if (answer.size() > kResultBytesMax) {
      break;
    }
    Stream stream(context_.keys);
    StreamGroup group(stream, reading->group);
    OSTRAKA_TRY(stream.edit(operation.keyspace, place.key));
    OSTRAKA_TRY(group.load());
    EntryList entries;
    OSTRAKA_ASSIGN(const bool delivered, deliver(*reading, place.mark, group, stream, entries));
    if (!delivered) {
      continue;
    }
    OSTRAKA_TRY(group.save());
    OSTRAKA_TRY(context_.commit(stream));
    items.bytes(place.key);
    entries.write(items);
    served += 2;
  }
  if (served == 0) {
    out.nil();
    return {};
  }
  out.array(served);
  out.raw(answer);
  return {};
}

base::Result<bool> StreamReads::can_deliver(const Reading& reading) {
  const Operation& operation = *reading.operation;
  if (!has_option(operation, codec::kStreamWhole)) {
    return true;
  }
  DeliverySize size;
  for (auto place = reading.places.begin(); place != reading.places.end() && size.fits(); ++place) {
    Stream stream(context_.keys);
    StreamGroup group(stream, reading.group);
    OSTRAKA_TRY(stream.open(operation.keyspace, place->key));
    OSTRAKA_TRY(group.load());
    const GroupSource source{.stream = stream, .group = group, .key = place->key};
    OSTRAKA_TRY(kind_of(place->mark) == StreamStart::behind
                    ? measure_history(source, reading.consumer, id_in(place->mark),
                                      delivered_max_of(operation), size)
                    : measure_new(source, operation, context_.now_ms(), size));
  }
  return size.fits();
}

base::Result<bool> StreamReads::deliver(const Reading& reading, base::ByteView mark,
                                        StreamGroup& group, Stream& stream, EntryList& entries) {
  if (kind_of(mark) != StreamStart::behind) {
    if (has_option(*reading.operation, codec::kStreamClaimFirst)) {
      OSTRAKA_TRY(claim_idle(reading, group, stream, entries));
    }
    OSTRAKA_ASSIGN(const bool has_new, deliver_new(reading, group, stream, entries));
    return has_new || entries.count() > 0;
  }
  OSTRAKA_TRY(redeliver(reading, id_in(mark), group, stream, entries));
  return true;
}

base::Status StreamReads::claim_idle(const Reading& reading, StreamGroup& group, Stream& stream,
                                     EntryList& entries) {
  const std::int64_t now_ms = context_.now_ms();
  OSTRAKA_ASSIGN(const std::vector<IdleEntry> claimable,
                 claimable_entries(stream, group, claim_threshold_of(*reading.operation, now_ms),
                                   delivered_max_of(*reading.operation)));
  if (claimable.empty()) {
    return {};
  }
  OSTRAKA_ASSIGN(const std::uint64_t consumer, group.touch_consumer(reading.consumer, now_ms));
  for (const auto& [id, pending] : claimable) {
    if (entries.is_full()) {
      break;
    }
    OSTRAKA_ASSIGN(const auto fields, stream.find(id));
    entries.add_with_history(id, fields.value_or(base::ByteView()),
                             now_ms - std::max<std::int64_t>(pending.delivered_ms, 0),
                             pending.times);
    OSTRAKA_TRY(group.assign(
        id, pending, {.consumer = consumer, .delivered_ms = now_ms, .times = pending.times + 1}));
  }
  return {};
}

base::Result<bool> StreamReads::deliver_new(const Reading& reading, StreamGroup& group,
                                            Stream& stream, EntryList& entries) {
  std::vector<StreamId> ids;
  std::optional<ElementIterator> iter = entries_after(stream, group.head().last);
  if (iter.has_value()) {
    const std::uint64_t enough = delivered_max_of(*reading.operation);
    for (; iter->valid() && entries.count() < enough && !entries.is_full(); iter->next()) {
      ids.push_back(codec::decode_stream_id(iter->key()));
      has_option(*reading.operation, codec::kStreamClaimFirst)
          ? entries.add_with_history(ids.back(), iter->value(), 0, 0)
          : entries.add(ids.back(), iter->value());
    }
    OSTRAKA_TRY(iter->status());
  }
  if (ids.empty()) {
    return false;
  }
  OSTRAKA_ASSIGN(const std::uint64_t consumer,
                 group.touch_consumer(reading.consumer, context_.now_ms()));
  StreamGroup::Head& head = group.change_head();
  for (const StreamId id : ids) {
    head.read = entries_read_after(stream, head, id,
                                   has_option(*reading.operation, codec::kStreamExactCount));
    head.last = id;
    if (!has_option(*reading.operation, codec::kStreamNoAck) &&
        !planted(base::PlantedBug::kv_given_not_pending)) {
      // The entry may already be pending if the group's ID was set back.
      OSTRAKA_ASSIGN(const auto old, group.find_pending(id));
      OSTRAKA_TRY(group.assign(
          id, old, {.consumer = consumer, .delivered_ms = context_.now_ms(), .times = 1}));
      count_copy(context_.keys.state(), reading.operation->key.size(), 2, 0);
    }
  }
  return true;
}

base::Status StreamReads::redeliver(const Reading& reading, StreamId behind, StreamGroup& group,
                                    Stream& stream, EntryList& entries) {
  OSTRAKA_ASSIGN(const std::uint64_t consumer,
                 group.touch_consumer(reading.consumer, context_.now_ms()));
  std::vector<StreamId> ids;
  if (const auto first = codec::next_id(behind); first.has_value()) {
    StreamGroup::Scan iter = group.iter(*first, consumer);
    for (; iter.valid() && ids.size() < delivered_max_of(*reading.operation); iter.next()) {
      ids.push_back(iter.id());
    }
    OSTRAKA_TRY(iter.status());
  }
  for (const StreamId id : ids) {
    if (entries.is_full()) {
      break;
    }
    OSTRAKA_ASSIGN(const auto fields, stream.find(id));
    if (!fields.has_value()) {
      entries.add_removed(id);
      continue;
    }
    entries.add(id, *fields);
    OSTRAKA_ASSIGN(const auto pending, group.find_pending(id));
    if (!pending.has_value()) {
      return base::fail(base::ErrorCode::corruption, "a pending entry of a stream is missing");
    }
    OSTRAKA_TRY(group.assign(
        id, pending,
        {.consumer = consumer, .delivered_ms = context_.now_ms(), .times = pending->times + 1}));
  }
  return {};
}

}  // namespace ostraka::kv
