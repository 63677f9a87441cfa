#include "gateway/resp/types/stream/dump_stream.h"

#include "codec/command/operation.h"
#include "codec/types/collection.h"
#include "codec/types/stream.h"
#include "gateway/resp/types/stream/stream_arguments.h"

#include <algorithm>
#include <set>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::Operation;
using codec::ResultReader;
using codec::ResultValue;
using codec::StreamId;
using codec::ValueKind;

// Reads values of an expected shape in sequence. After the first mismatch, all values are empty.
class Shape {
 public:
  explicit Shape(ResultReader& results) : results_(results) {}

  [[nodiscard]] std::size_t array() {
    const ResultValue value = next(ValueKind::array);
    return static_cast<std::size_t>(value.integer);
  }
  [[nodiscard]] std::string text() { return std::string(next(ValueKind::bytes).bytes); }
  [[nodiscard]] std::int64_t number() { return next(ValueKind::integer).integer; }
  [[nodiscard]] std::int64_t number_or_unknown() {
    const ResultValue value = next();
    return value.kind == ValueKind::integer ? value.integer : -1;
  }
  [[nodiscard]] StreamId id() { return parse_stream_id(text()).value_or(StreamId()); }
  [[nodiscard]] bool ok() const { return ok_; }

 private:
  ResultValue next() {
    ResultValue value;
    const auto more = results_.next(value);
    ok_ = ok_ && more.has_value() && *more;
    return ok_ ? value : ResultValue();
  }
  ResultValue next(ValueKind kind) {
    const ResultValue value = next();
    ok_ = ok_ && value.kind == kind;
    return ok_ ? value : ResultValue();
  }

  ResultReader& results_;
  bool ok_ = true;
};

rdb::StreamEntry read_entry(Shape& in) {
  static_cast<void>(in.array());
  rdb::StreamEntry entry{.id = in.id(), .fields = std::vector<std::string>(in.array())};
  std::ranges::generate(entry.fields, [&in] { return in.text(); });
  return entry;
}

rdb::StreamGroup read_group(Shape& in) {
  static_cast<void>(in.array());
  rdb::StreamGroup group{.name = in.text(), .last = in.id()};
  group.read = in.number_or_unknown();
  static_cast<void>(in.number_or_unknown());  // lag
  static_cast<void>(in.number());             // pending count
  std::vector<std::string> owners;
  for (std::size_t left = in.array(); left > 0 && in.ok(); --left) {
    static_cast<void>(in.array());
    rdb::PendingEntry& entry = group.pending.emplace_back();
    entry.id = in.id();
    owners.push_back(in.text());
    entry.delivered_ms = in.number();
    entry.times = static_cast<std::uint64_t>(in.number());
  }
  for (std::size_t left = in.array(); left > 0 && in.ok(); --left) {
    static_cast<void>(in.array());
    rdb::Consumer consumer{.name = in.text(), .seen_ms = in.number()};
    static_cast<void>(in.number());
    for (std::size_t owned = in.array(); owned > 0 && in.ok(); --owned) {
      static_cast<void>(in.array());
      const StreamId id = in.id();
      static_cast<void>(in.number());
      static_cast<void>(in.number());
      const auto entry = std::ranges::lower_bound(group.pending, id, {}, &rdb::PendingEntry::id);
      if (entry != group.pending.end()) {
        entry->consumer = group.consumers.size();
      }
    }
    group.consumers.push_back(std::move(consumer));
  }
  return group;
}

void plan_group(const EncodeContext& context, base::ByteView key, const rdb::StreamGroup& group,
                Plan& plan) {
  const std::string last = codec::encode_stream_id(group.last);
  plan.add({.code = OpCode::stream_group_create,
            .keyspace = context.keyspace,
            .number = group.read,
            .key = key,
            .key2 = group.name,
            .value = last});
  for (const rdb::Consumer& consumer : group.consumers) {
    plan.add({.code = OpCode::stream_consumer_create,
              .keyspace = context.keyspace,
              .key = key,
              .key2 = group.name,
              .value = consumer.name});
  }
  for (const rdb::PendingEntry& entry : group.pending) {
    std::string who;
    codec::append_item(who, group.name);
    codec::append_item(who, group.consumers[entry.consumer].name);
    const std::string id = codec::encode_stream_id(entry.id);
    plan.add({.code = OpCode::stream_claim,
              .keyspace = context.keyspace,
              .flags = codec::kClaimIdsOnly | codec::kClaimForce | codec::kClaimTime |
                       codec::kClaimDelivered,
              .number2 = static_cast<std::int64_t>(entry.times),
              .expiry_ms = entry.delivered_ms,
              .key = key,
              .key2 = who,
              .value = id});
  }
}

// Sorted.
std::vector<StreamId> absent_pending_ids(const std::vector<rdb::StreamEntry>& entries,
                                         const rdb::StreamState& state) {
  std::set<StreamId> ids;
  for (const rdb::StreamGroup& group : state.groups) {
    for (const rdb::PendingEntry& entry : group.pending) {
      ids.insert(entry.id);
    }
  }
  ids.erase(StreamId());  // no entry can have had it
  for (const rdb::StreamEntry& entry : entries) {
    ids.erase(entry.id);
  }
  return {ids.begin(), ids.end()};
}

struct StreamRebuilder {
  void add(const rdb::StreamEntry& entry, std::uint32_t flags) const {
    std::string fields;
    for (const std::string& word : entry.fields) {
      codec::append_item(fields, word);
    }
    const std::string id = codec::encode_stream_id(entry.id);
    plan.add({.code = OpCode::stream_add,
              .keyspace = keyspace,
              .flags = flags,
              .key = key,
              .key2 = id,
              .value = fields});
  }

  void add_placeholder(StreamId id, std::uint32_t flags) const {
    add({.id = id, .fields = {"", ""}}, flags);
  }

  // Those before the first entry are trimmed, because a deletion raises the highest deleted ID.
  void remove_placeholders(const std::vector<StreamId>& ids,
                           const std::vector<rdb::StreamEntry>& entries) const {
    constexpr std::size_t kTrimmedAtOnce = 100'000;
    std::string deleted;
    std::size_t trimmed = 0;
    for (const StreamId id : ids) {
      if (entries.empty() || id < entries.front().id) {
        ++trimmed;
      } else {
        codec::append_stream_id(deleted, id);
      }
    }
    if (!deleted.empty()) {
      plan.add({.code = OpCode::stream_remove, .keyspace = keyspace, .key = key, .value = deleted});
    }
    while (trimmed > 0) {
      trimmed -= std::min(trimmed, kTrimmedAtOnce);
      plan.add({.code = OpCode::stream_trim,
                .keyspace = keyspace,
                .flags = codec::kStreamTrimLength,
                .number = static_cast<std::int64_t>(entries.size() + trimmed),
                .key = key});
    }
  }

  void set_ids(StreamId last, StreamId removed, std::uint64_t added) const {
    const std::string ids = codec::encode_stream_id(last) + codec::encode_stream_id(removed);
    plan.add({.code = OpCode::stream_set_id,
              .keyspace = keyspace,
              .flags = codec::kStreamSetAdded,
              .number = static_cast<std::int64_t>(added),
              .key = key,
              .key2 = ids});
  }

  model::KeyspaceId keyspace;
  base::ByteView key;
  Plan& plan;
};

}  // namespace

std::optional<std::string> dump_stream(ResultReader& results) {
  Shape in(results);
  rdb::StreamState state;
  static_cast<void>(in.number());  // length
  state.last = in.id();
  state.removed = in.id();
  state.added = static_cast<std::uint64_t>(in.number());
  static_cast<void>(in.id());  // first entry id
  std::vector<rdb::StreamEntry> entries;
  for (std::size_t left = in.array(); left > 0 && in.ok(); --left) {
    entries.push_back(read_entry(in));
  }
  for (std::size_t left = in.array(); left > 0 && in.ok(); --left) {
    state.groups.push_back(read_group(in));
  }
  return in.ok() ? std::optional(rdb::write_stream(entries, state)) : std::nullopt;
}

// Only an existing entry can become pending. So a pending entry that was trimmed or deleted is
// added as a placeholder, and removed again once its group has it.
void plan_stream(const EncodeContext& context, base::ByteView key,
                 const std::vector<rdb::StreamEntry>& entries, const rdb::StreamState& state,
                 Plan& plan) {
  const std::vector<StreamId> absent = absent_pending_ids(entries, state);
  const StreamRebuilder rebuilder{.keyspace = context.keyspace, .key = key, .plan = plan};
  auto next_absent = absent.begin();
  for (const rdb::StreamEntry& entry : entries) {
    for (; next_absent != absent.end() && *next_absent < entry.id; ++next_absent) {
      rebuilder.add_placeholder(*next_absent, 0);
    }
    rebuilder.add(entry, 0);
  }
  for (; next_absent != absent.end(); ++next_absent) {
    rebuilder.add_placeholder(*next_absent, 0);
  }
  if (!absent.empty()) {
    rebuilder.set_ids(std::max(state.last, absent.back()), state.removed,
                      std::max<std::uint64_t>(state.added, entries.size() + absent.size()));
  } else {
    if (entries.empty()) {  // an empty stream is created by adding an entry and trimming it
      rebuilder.add_placeholder(std::max(state.last, StreamId{.number = 1}),
                                codec::kStreamTrimLength);
    }
    rebuilder.set_ids(state.last, state.removed, state.added);
  }
  for (const rdb::StreamGroup& group : state.groups) {
    plan_group(context, key, group, plan);
  }
  if (!absent.empty()) {
    rebuilder.remove_placeholders(absent, entries);
    rebuilder.set_ids(state.last, state.removed, state.added);
  }
}

}  // namespace ostraka::gateway::resp
