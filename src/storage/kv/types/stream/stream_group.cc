#include "storage/kv/types/stream/stream_group.h"

#include "base/assert.h"
#include "storage/kv/apply/operations.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

using codec::StreamId;

// The first byte of a row's key. Big-endian numbers follow, then a name or an ID.
enum class Row : char {
  group = 'g',            // name
  name = 'n',             // group, consumer name -> consumer number
  consumer = 'c',         // group, consumer
  pending = 'p',          // group, id
  owned = 'o',            // group, consumer, id
  orphaned_groups = 'x',  // destroyed group -> resume key of its sweep
};
// The rows keyed by a group's number, in the order of their deletion.
constexpr Row kRowsOfGroup[] = {Row::consumer, Row::name, Row::owned, Row::pending};

// Rows of destroyed groups that one operation deletes.
constexpr std::size_t kSweptRows = 256;
// The most acknowledged entries that a scan may have to skip.
constexpr std::uint64_t kPassedMax = 1'000;

void append_number(std::string& key, std::uint64_t number) {
  for (unsigned shift = 64; shift > 0; shift -= 8) {
    key.push_back(static_cast<char>((number >> (shift - 8)) & 0xffU));
  }
}

std::string group_key(base::ByteView name) {
  return std::string(1, static_cast<char>(Row::group)).append(name);
}

std::string row_key(Row row, std::uint64_t group) {
  std::string key(1, static_cast<char>(row));
  append_number(key, group);
  return key;
}

std::string name_key(std::uint64_t group, base::ByteView name) {
  return row_key(Row::name, group).append(name);
}

std::string consumer_key(std::uint64_t group, std::uint64_t consumer) {
  std::string key = row_key(Row::consumer, group);
  append_number(key, consumer);
  return key;
}

std::string pending_key(std::uint64_t group, StreamId id) {
  std::string key = row_key(Row::pending, group);
  codec::append_stream_id(key, id);
  return key;
}

std::string owned_prefix(std::uint64_t group, std::uint64_t consumer) {
  std::string key = row_key(Row::owned, group);
  append_number(key, consumer);
  return key;
}

std::string owned_key(std::uint64_t group, std::uint64_t consumer, StreamId id) {
  std::string key = owned_prefix(group, consumer);
  codec::append_stream_id(key, id);
  return key;
}

// The exclusive upper bound of the keys with this prefix. Requires a byte below 255 in the prefix.
std::string behind(std::string prefix) {
  while (prefix.back() == '\xff') {
    prefix.pop_back();
  }
  prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

StreamId read_id(base::Reader& in) {
  const std::uint64_t ms = in.varint();
  return {.ms = ms, .number = in.varint()};
}

void write_id(base::Writer& out, StreamId id) {
  out.varint(id.ms);
  out.varint(id.number);
}

base::Result<PendingEntry> decode_pending(base::ByteView value) {
  base::Reader in(value);
  PendingEntry entry;
  entry.consumer = in.varint();
  entry.delivered_ms = static_cast<std::int64_t>(in.varint());
  entry.times = in.varint();
  return in.finished() ? base::Result<PendingEntry>(entry)
                       : base::fail(base::ErrorCode::corruption, "pending entry of a stream");
}

std::string encode_pending(const PendingEntry& entry) {
  std::string value;
  base::Writer out(value);
  out.varint(entry.consumer);
  out.varint(static_cast<std::uint64_t>(entry.delivered_ms));
  out.varint(entry.times);
  return value;
}

template <typename State>
void record_change(Stream& stream, codec::Change change, const std::optional<State>& before,
                   const std::optional<State>& after) {
  if (!stream.collection().is_recorded() || before == after) {
    return;
  }
  const std::string old_value = codec::encode_state(before.value_or(State()));
  const std::string new_value = codec::encode_state(after.value_or(State()));
  if (before.has_value()) {
    change.old_value = old_value;
  }
  if (after.has_value()) {
    change.new_value = new_value;
  }
  stream.collection().record(change);
}

}  // namespace

base::Result<PendingEntry> StreamGroup::pending_in(base::ByteView value) {
  return decode_pending(value);
}

base::Result<PendingEntry> StreamGroup::Scan::entry() const {
  return decode_pending(iter_.value());
}

base::Status StreamGroup::put(const std::string& key, base::ByteView value) {
  OSTRAKA_TRY(stream_.collection().put(Part::others, key, value));
  return {};
}

base::Status StreamGroup::erase(const std::string& key) {
  OSTRAKA_TRY(stream_.collection().remove(Part::others, key));
  return {};
}

void StreamGroup::record_group(const std::optional<codec::StreamGroupState>& state) {
  record_change(stream_, {.kind = codec::ChangeKind::stream_group, .group = name_}, recorded_,
                state);
  recorded_ = state;
}

void StreamGroup::record_consumer(base::ByteView name, std::optional<std::int64_t> old_seen_ms,
                                  std::optional<std::int64_t> seen_ms) {
  if (!recorded_.has_value()) {
    record_group(head_.state());  // a new group precedes its consumers
  }
  const auto state = [](std::int64_t ms) { return codec::StreamConsumerState{.seen_ms = ms}; };
  record_change(stream_, {.kind = codec::ChangeKind::stream_consumer, .group = name_, .name = name},
                old_seen_ms.transform(state), seen_ms.transform(state));
}

base::Status StreamGroup::record_pending(StreamId id, const std::optional<PendingEntry>& entry) {
  if (!stream_.collection().is_recorded()) {
    return {};
  }
  using State = std::optional<codec::StreamPendingState>;
  const auto state_of = [this](const std::optional<PendingEntry>& each) -> base::Result<State> {
    if (!each.has_value()) {
      return State();
    }
    OSTRAKA_ASSIGN(const GroupConsumer* const owner, consumer(each->consumer));
    return State(each->state(owner->name));
  };
  OSTRAKA_ASSIGN(const std::optional<PendingEntry> old, find_pending(id));
  OSTRAKA_ASSIGN(const State before, state_of(old));
  OSTRAKA_ASSIGN(const State after, state_of(entry));
  const std::string name = codec::encode_stream_id(id);
  record_change(stream_, {.kind = codec::ChangeKind::stream_pending, .group = name_, .name = name},
                before, after);
  return {};
}

base::Result<bool> StreamGroup::load() {
  OSTRAKA_ASSIGN(const auto value, stream_.collection().find(Part::others, group_key(name_)));
  if (!value.has_value()) {
    return false;
  }
  base::Reader in(*value);
  head_.number = in.varint();
  head_.last = read_id(in);
  head_.read = static_cast<std::int64_t>(in.varint() - 1);
  head_.pending = in.varint();
  head_.consumers = in.varint();
  head_.last_consumer = in.varint();
  head_.oldest = read_id(in);
  head_.newest = read_id(in);
  head_.acknowledged = in.varint();
  if (!in.finished()) {
    return base::fail(base::ErrorCode::corruption, "group of a stream");
  }
  recorded_ = head_.state();
  return true;
}

void StreamGroup::create() {
  stream_.record_state();  // a new stream precedes its groups
  StreamHead& stream = stream_.change_head();
  ++stream.groups;
  change_head().number = ++stream.last_group;
}

base::Status StreamGroup::save() {
  for (auto& [number, loaded] : consumers_) {
    if (std::exchange(loaded.changed, false)) {
      std::string value;
      base::Writer out(value);
      out.bytes(loaded.consumer.name);
      out.varint(static_cast<std::uint64_t>(loaded.consumer.seen_ms));
      out.varint(loaded.consumer.pending);
      OSTRAKA_TRY(put(consumer_key(head_.number, number), value));
    }
  }
  if (!std::exchange(changed_, false)) {
    return {};
  }
  record_group(head_.state());
  std::string value;
  base::Writer out(value);
  out.varint(head_.number);
  write_id(out, head_.last);
  out.varint(static_cast<std::uint64_t>(head_.read) + 1);
  out.varint(head_.pending);
  out.varint(head_.consumers);
  out.varint(head_.last_consumer);
  write_id(out, head_.oldest);
  write_id(out, head_.newest);
  out.varint(head_.acknowledged);
  return put(group_key(name_), value);
}

base::Status StreamGroup::remove() {
  record_group(std::nullopt);
  StreamHead& stream = stream_.change_head();
  --stream.groups;
  OSTRAKA_TRY(erase(group_key(name_)));
  if (head_.consumers > 0) {
    ++stream.orphaned_groups;
    OSTRAKA_TRY(put(row_key(Row::orphaned_groups, head_.number), {}));
  }
  return {};
}

// Each sweep resumes where the last one ended, so it does not skip its own tombstones.
base::Status StreamGroup::sweep(Stream& stream) {
  Collection& rows = stream.collection();
  std::string row;
  std::string from;
  {
    const std::string first(1, static_cast<char>(Row::orphaned_groups));
    const ElementIterator iter(rows, Part::others, ElementIterator::Direction::forward, first,
                               behind(first));
    OSTRAKA_TRY(iter.status());
    if (!iter.valid()) {
      return base::fail(base::ErrorCode::corruption, "a group that was left behind is missing");
    }
    row = iter.key();
    from = iter.value();
  }
  std::vector<std::string> swept;
  for (const Row kind : kRowsOfGroup) {
    const std::string prefix = static_cast<char>(kind) + row.substr(1);
    const std::string end = behind(prefix);
    if (from >= end || swept.size() == kSweptRows) {
      continue;
    }
    ElementIterator iter(rows, Part::others, ElementIterator::Direction::forward,
                         std::max(from, prefix), end);
    for (; iter.valid() && swept.size() < kSweptRows; iter.next()) {
      swept.emplace_back(iter.key());
    }
    OSTRAKA_TRY(iter.status());
  }
  for (const std::string& key : swept) {
    OSTRAKA_TRY(rows.remove(Part::others, key));
  }
  if (swept.size() == kSweptRows) {
    OSTRAKA_TRY(rows.put(Part::others, row, swept.back()));
  } else {
    --stream.change_head().orphaned_groups;
    OSTRAKA_TRY(rows.remove(Part::others, row));
  }
  return {};
}

PartRange StreamGroup::group_rows() {
  const std::string first(1, static_cast<char>(Row::group));
  return {.lower = first, .upper = behind(first)};
}

std::string StreamGroup::row_after() const { return group_key(name_) + '\0'; }

ElementIterator StreamGroup::scan_groups(const Stream& stream) {
  return {stream.collection(), group_rows()};
}

base::Result<std::vector<std::string>> StreamGroup::names(const Stream& stream) {
  std::vector<std::string> names;
  ElementIterator iter = scan_groups(stream);
  for (; iter.valid() && names.size() <= kElementsMax; iter.next()) {
    names.emplace_back(name_at(iter));
  }
  OSTRAKA_TRY(iter.status());
  return names;
}

base::Result<std::optional<std::uint64_t>> StreamGroup::find_consumer(base::ByteView name) {
  OSTRAKA_ASSIGN(const auto value,
                 stream_.collection().find(Part::others, name_key(head_.number, name)));
  return value.has_value() ? std::optional(base::Reader(*value).varint()) : std::nullopt;
}

base::Result<GroupConsumer> StreamGroup::read_consumer(std::uint64_t number) {
  OSTRAKA_ASSIGN(const auto value,
                 stream_.collection().find(Part::others, consumer_key(head_.number, number)));
  base::Reader in(value.value_or(base::ByteView()));
  GroupConsumer consumer;
  consumer.name = in.bytes();
  consumer.seen_ms = static_cast<std::int64_t>(in.varint());
  consumer.pending = in.varint();
  if (!in.finished()) {
    return base::fail(base::ErrorCode::corruption, "consumer of a stream");
  }
  return consumer;
}

base::Result<StreamGroup::Loaded*> StreamGroup::load_consumer(std::uint64_t number) {
  const auto [place, is_new] = consumers_.try_emplace(number);
  if (is_new) {
    OSTRAKA_ASSIGN(place->second.consumer, read_consumer(number));
  }
  return &place->second;
}

base::Result<const GroupConsumer*> StreamGroup::consumer(std::uint64_t number) {
  OSTRAKA_ASSIGN(const Loaded* const loaded, load_consumer(number));
  return &loaded->consumer;
}

PartRange StreamGroup::consumer_rows() const {
  const std::string first = row_key(Row::name, head_.number);
  return {.lower = first, .upper = behind(first)};
}

ElementIterator StreamGroup::scan_consumers() const {
  return {stream_.collection(), consumer_rows()};
}

base::Result<std::vector<std::uint64_t>> StreamGroup::consumers() const {
  std::vector<std::uint64_t> numbers;
  ElementIterator iter = scan_consumers();
  for (; iter.valid() && numbers.size() <= kElementsMax; iter.next()) {
    numbers.push_back(number_at(iter));
  }
  OSTRAKA_TRY(iter.status());
  return numbers;
}

base::Result<std::uint64_t> StreamGroup::touch_consumer(base::ByteView name, std::int64_t now_ms) {
  OSTRAKA_ASSIGN(const auto found, find_consumer(name));
  if (found.has_value()) {
    OSTRAKA_ASSIGN(Loaded* const loaded, load_consumer(*found));
    record_consumer(name, loaded->consumer.seen_ms, now_ms);
    loaded->consumer.seen_ms = now_ms;
    loaded->changed = true;
    return *found;
  }
  record_consumer(name, std::nullopt, now_ms);
  Head& head = change_head();
  ++head.consumers;
  const std::uint64_t number = ++head.last_consumer;
  consumers_[number] = {.consumer = {.name = std::string(name), .seen_ms = now_ms, .pending = 0},
                        .changed = true};
  std::string value;
  base::Writer(value).varint(number);
  OSTRAKA_TRY(put(name_key(head_.number, name), value));
  return number;
}

base::Result<bool> StreamGroup::remove_consumer(std::uint64_t number) {
  OSTRAKA_ASSIGN(const Loaded* const loaded, load_consumer(number));
  if (loaded->consumer.pending > kElementsMax) {
    return false;
  }
  std::vector<StreamId> ids;
  Scan iter = this->iter({}, number);
  for (; iter.valid(); iter.next()) {
    ids.push_back(iter.id());
  }
  OSTRAKA_TRY(iter.status());
  for (const StreamId id : ids) {
    OSTRAKA_TRY(release(id, {.consumer = number, .delivered_ms = 0, .times = 0}));
  }
  record_consumer(loaded->consumer.name, loaded->consumer.seen_ms, std::nullopt);
  OSTRAKA_TRY(erase(name_key(head_.number, loaded->consumer.name)));
  OSTRAKA_TRY(erase(consumer_key(head_.number, number)));
  consumers_.erase(number);
  --change_head().consumers;
  return true;
}

base::Result<std::optional<PendingEntry>> StreamGroup::find_pending(StreamId id) {
  if (head_.pending == 0 || id < head_.oldest || id > head_.newest) {
    return std::nullopt;
  }
  OSTRAKA_ASSIGN(const auto value,
                 stream_.collection().find(Part::others, pending_key(head_.number, id)));
  if (!value.has_value()) {
    return std::nullopt;
  }
  OSTRAKA_ASSIGN(const PendingEntry entry, decode_pending(*value));
  return entry;
}

base::Status StreamGroup::change_pending(std::uint64_t consumer, bool gets_one) {
  OSTRAKA_ASSIGN(Loaded* const loaded, load_consumer(consumer));
  loaded->consumer.pending += gets_one ? 1 : std::uint64_t(0) - 1;
  loaded->changed = true;
  return {};
}

base::Status StreamGroup::assign(StreamId id, const std::optional<PendingEntry>& old,
                                 const PendingEntry& entry) {
  OSTRAKA_TRY(record_pending(id, entry));
  if (!old.has_value()) {
    Head& head = change_head();
    head.oldest = head.pending == 0 ? id : std::min(head.oldest, id);
    head.newest = head.pending == 0 ? id : std::max(head.newest, id);
    ++head.pending;
  }
  if (!old.has_value() || old->consumer != entry.consumer) {
    if (old.has_value()) {
      OSTRAKA_TRY(erase(owned_key(head_.number, old->consumer, id)));
      OSTRAKA_TRY(change_pending(old->consumer, false));
    }
    OSTRAKA_TRY(put(owned_key(head_.number, entry.consumer, id), {}));
    OSTRAKA_TRY(change_pending(entry.consumer, true));
  }
  return put(pending_key(head_.number, id), encode_pending(entry));
}

base::Status StreamGroup::release(StreamId id, const PendingEntry& entry) {
  OSTRAKA_TRY(record_pending(id, std::nullopt));
  OSTRAKA_TRY(erase(pending_key(head_.number, id)));
  OSTRAKA_TRY(erase(owned_key(head_.number, entry.consumer, id)));
  OSTRAKA_TRY(change_pending(entry.consumer, false));
  Head& head = change_head();
  --head.pending;
  if (++head.acknowledged < kPassedMax || head.pending == 0) {
    return {};
  }
  head.acknowledged = 0;
  const Scan iter = this->iter(head.oldest, std::nullopt);
  OSTRAKA_TRY(iter.status());
  if (!iter.valid()) {
    return base::fail(base::ErrorCode::corruption,
                      "a group has fewer pending entries than it says");
  }
  head.oldest = iter.id();
  return {};
}

StreamGroup::Scan StreamGroup::iter(StreamId first, std::optional<std::uint64_t> consumer) const {
  return {stream_.collection(), pending_rows(first, consumer)};
}

PartRange StreamGroup::pending_rows(StreamId first, std::optional<std::uint64_t> consumer) const {
  const std::string prefix = consumer.has_value() ? owned_prefix(head_.number, *consumer)
                                                  : row_key(Row::pending, head_.number);
  std::string lower = prefix;
  codec::append_stream_id(lower, std::max(first, head_.oldest));
  std::string upper = prefix;
  codec::append_stream_id(upper, head_.newest);
  upper.push_back('\0');
  const bool is_empty = head_.pending == 0 || upper < lower;
  return {.lower = lower, .upper = is_empty ? lower : upper};
}

base::Result<StreamId> StreamGroup::last_pending() const {
  const std::string lower = pending_key(head_.number, head_.oldest);
  const ElementIterator iter(stream_.collection(), Part::others,
                             ElementIterator::Direction::reverse, lower,
                             pending_key(head_.number, head_.newest) + '\0');
  OSTRAKA_TRY(iter.status());
  if (!iter.valid()) {
    return base::fail(base::ErrorCode::corruption,
                      "a group has fewer pending entries than it says");
  }
  const base::ByteView key = iter.key();
  return codec::decode_stream_id(key.substr(key.size() - codec::kStreamIdBytes));
}

}  // namespace ostraka::kv
