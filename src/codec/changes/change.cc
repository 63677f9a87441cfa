#include "codec/changes/change.h"

#include "codec/cluster/position.h"
#include "codec/command/zigzag.h"

namespace ostraka::codec {
namespace {

// The first byte of a change has its kind below this bit, and its type from this bit on.
constexpr unsigned kTypeShift = 5;

// Bits that say which fields follow. The common ones fit in a varint of one byte.
constexpr unsigned kHasKey = 1U << 0U;  // otherwise the key is that of the previous change
constexpr unsigned kHasName = 1U << 1U;
constexpr unsigned kHasOffset = 1U << 2U;
constexpr unsigned kHasOldValue = 1U << 3U;
constexpr unsigned kHasNewValue = 1U << 4U;
constexpr unsigned kHasOldExpiry = 1U << 5U;
constexpr unsigned kHasExpiry = 1U << 6U;
constexpr unsigned kHasGroup = 1U << 7U;
constexpr unsigned kOldValueOmitted = 1U << 8U;
constexpr unsigned kExpired = 1U << 9U;
constexpr unsigned kFieldsEnd = 1U << 10U;

unsigned fields_of(const Change& change, bool repeats_key) {
  const bool keeps_old_value =
      change.old_value.has_value() && change.old_value->size() <= kChangeOldValueBytesMax;
  unsigned fields = repeats_key ? 0 : kHasKey;
  fields |= change.name.empty() ? 0 : kHasName;
  fields |= change.offset == 0 ? 0 : kHasOffset;
  fields |= keeps_old_value ? kHasOldValue : 0;
  fields |= change.new_value.has_value() ? kHasNewValue : 0;
  fields |= change.old_expiry_ms == 0 ? 0 : kHasOldExpiry;
  fields |= change.expiry_ms == 0 ? 0 : kHasExpiry;
  fields |= change.group.empty() ? 0 : kHasGroup;
  fields |= change.had_value() && !keeps_old_value ? kOldValueOmitted : 0;
  fields |= change.is_expired ? kExpired : 0;
  return fields;
}

void read_fields(base::Reader& in, std::uint64_t fields, Change& change) {
  const auto has = [fields](unsigned field) { return (fields & field) != 0; };
  if (has(kHasKey)) {
    change.key = in.bytes();
  }
  change.name = has(kHasName) ? in.bytes() : base::ByteView();
  change.offset = has(kHasOffset) ? in.varint() : 0;
  if (has(kHasOldValue)) {
    change.old_value = in.bytes();
  }
  if (has(kHasNewValue)) {
    change.new_value = in.bytes();
  }
  change.old_expiry_ms = has(kHasOldExpiry) ? unzigzag(in.varint()) : 0;
  change.expiry_ms = has(kHasExpiry) ? unzigzag(in.varint()) : 0;
  change.group = has(kHasGroup) ? in.bytes() : base::ByteView();
  change.is_old_value_omitted = has(kOldValueOmitted);
  change.is_expired = has(kExpired);
}

// Consumers decode IDs, scores and partitions without checking them again.
bool has_valid_parts(const Change& change) {
  const auto is_score = [](const std::optional<base::ByteView>& value) {
    return !value.has_value() || value->size() == sizeof(double);
  };
  const bool is_element = change.kind == ChangeKind::element;
  if (change.kind == ChangeKind::stream_pending ||
      (is_element && change.type == DataType::stream)) {
    return change.name.size() == kStreamIdBytes;
  }
  if (is_element && change.type == DataType::sorted_set) {
    return is_score(change.old_value) && is_score(change.new_value);
  }
  if (change.kind == ChangeKind::flush) {
    return change.offset <= static_cast<std::uint64_t>(model::Partition::slots);
  }
  const bool needs_value = change.kind == ChangeKind::put || change.kind == ChangeKind::patch ||
                           change.kind == ChangeKind::stream_state;
  return !needs_value || change.new_value.has_value();
}

void write_id(base::Writer& out, StreamId id) {
  out.varint(id.ms);
  out.varint(id.number);
}

StreamId read_id(base::Reader& in) {
  const std::uint64_t ms = in.varint();
  return {.ms = ms, .number = in.varint()};
}

template <typename State>
std::optional<State> if_finished(const base::Reader& in, const State& state) {
  return in.finished() ? std::optional(state) : std::nullopt;
}

}  // namespace

void append_change(std::string& changes, const Change& change, bool repeats_key) {
  base::Writer out(changes);
  const unsigned fields = fields_of(change, repeats_key);
  const auto has = [fields](unsigned field) { return (fields & field) != 0; };
  out.u8(static_cast<std::uint8_t>(static_cast<unsigned>(change.kind) |
                                   (static_cast<unsigned>(change.type) << kTypeShift)));
  out.varint(fields);
  if (has(kHasKey)) {
    out.bytes(change.key);
  }
  if (has(kHasName)) {
    out.bytes(change.name);
  }
  if (has(kHasOffset)) {
    out.varint(change.offset);
  }
  if (has(kHasOldValue)) {
    out.bytes(*change.old_value);
  }
  if (has(kHasNewValue)) {
    out.bytes(*change.new_value);
  }
  if (has(kHasOldExpiry)) {
    out.varint(zigzag(change.old_expiry_ms));
  }
  if (has(kHasExpiry)) {
    out.varint(zigzag(change.expiry_ms));
  }
  if (has(kHasGroup)) {
    out.bytes(change.group);
  }
}

base::Result<bool> ChangeReader::next(Change& change) {
  if (in_.finished()) {
    return false;
  }
  const unsigned head = in_.u8();
  const unsigned kind = head & ((1U << kTypeShift) - 1);
  const unsigned type = head >> kTypeShift;
  const std::uint64_t fields = in_.varint();
  if (!in_.ok()) {
    return base::fail(base::ErrorCode::malformed, "change");
  }
  if (kind < static_cast<unsigned>(ChangeKind::put) ||
      kind > static_cast<unsigned>(ChangeKind::swap) ||
      type > static_cast<unsigned>(DataType::stream) || fields >= kFieldsEnd) {
    in_.mark_bad();
    return base::fail(base::ErrorCode::format_unknown, "kind, type or field of a change");
  }
  change = {
      .kind = static_cast<ChangeKind>(kind), .type = static_cast<DataType>(type), .key = key_};
  read_fields(in_, fields, change);
  // The encoding is canonical: a field that is present is not zero or empty.
  if (!in_.ok() || fields_of(change, (fields & kHasKey) == 0) != fields ||
      !has_valid_parts(change)) {
    in_.mark_bad();
    return base::fail(base::ErrorCode::malformed, "change");
  }
  key_ = change.key;
  return true;
}

bool is_flushed_by(const Change& flush, base::ByteView key) {
  std::string position;
  append_position(position, static_cast<model::Partition>(flush.offset), key);
  return position >= flush.key && (flush.name.empty() || position < flush.name);
}

std::string encode_state(const StreamState& state) {
  std::string value;
  base::Writer out(value);
  write_id(out, state.last);
  write_id(out, state.max_removed);
  out.varint(state.added);
  return value;
}

std::string encode_state(const StreamGroupState& state) {
  std::string value;
  base::Writer out(value);
  write_id(out, state.last);
  out.varint(zigzag(state.read));
  return value;
}

std::string encode_state(const StreamConsumerState& state) {
  std::string value;
  base::Writer(value).varint(zigzag(state.seen_ms));
  return value;
}

std::string encode_state(const StreamPendingState& state) {
  std::string value;
  base::Writer out(value);
  out.bytes(state.consumer);
  out.varint(zigzag(state.delivered_ms));
  out.varint(state.deliveries);
  return value;
}

std::optional<StreamState> decode_stream_state(base::ByteView value) {
  base::Reader in(value);
  const StreamState state{.last = read_id(in), .max_removed = read_id(in), .added = in.varint()};
  return if_finished(in, state);
}

std::optional<StreamGroupState> decode_group_state(base::ByteView value) {
  base::Reader in(value);
  const StreamGroupState state{.last = read_id(in), .read = unzigzag(in.varint())};
  return if_finished(in, state);
}

std::optional<StreamConsumerState> decode_consumer_state(base::ByteView value) {
  base::Reader in(value);
  const StreamConsumerState state{.seen_ms = unzigzag(in.varint())};
  return if_finished(in, state);
}

std::optional<StreamPendingState> decode_pending_state(base::ByteView value) {
  base::Reader in(value);
  const StreamPendingState state{
      .consumer = in.bytes(), .delivered_ms = unzigzag(in.varint()), .deliveries = in.varint()};
  return if_finished(in, state);
}

}  // namespace ostraka::codec
