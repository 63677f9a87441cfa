#include "storage/kv/types/dump/serialized_value.h"

#include "codec/types/field_expiry.h"
#include "codec/types/score.h"
#include "storage/kv/apply/operations.h"
#include "storage/kv/types/zset/score_arithmetic.h"

#include <algorithm>
#include <functional>

namespace ostraka::kv {
namespace {

constexpr std::uint8_t kSerializedValueFormat = 1;
// Markers before each list item and after the last item.
constexpr std::uint8_t kPartFollows = 1;
constexpr std::uint8_t kListEnds = 0;

class SerializedValueReader {
 public:
  explicit SerializedValueReader(base::ByteView encoded) : in_(encoded) {}

  [[nodiscard]] bool read(SerializedValue& whole) {
    const std::uint8_t format = in_.u8();
    whole.type = static_cast<codec::DataType>(in_.u8());
    whole.expiry_ms = number();
    while (has_part()) {
      whole.elements.push_back({.name = in_.bytes(), .value = in_.bytes(), .expiry_ms = number()});
    }
    if (whole.type == codec::DataType::stream) {
      whole.stream_meta = {.last = id(), .max_removed = id(), .added = in_.varint()};
      while (has_part()) {
        whole.groups.push_back({.name = name(), .last = id(), .read = number()});
        read_consumers(whole.groups.back());
      }
    }
    return format == kSerializedValueFormat && in_.finished();
  }

 private:
  void read_consumers(SerializedValue::Group& group) {
    while (has_part()) {
      group.consumers.push_back({.name = name(), .seen_ms = number()});
      while (has_part()) {
        group.consumers.back().pending.push_back(
            {.id = id(), .delivered_ms = number(), .times = in_.varint()});
      }
    }
  }

  [[nodiscard]] bool has_part() {
    const std::uint8_t mark = in_.u8();
    if (mark != kListEnds && (mark != kPartFollows || ++parts_ > kElementsMax)) {
      in_.mark_bad();
    }
    return in_.ok() && mark == kPartFollows;
  }
  [[nodiscard]] std::int64_t number() { return static_cast<std::int64_t>(in_.varint()); }
  [[nodiscard]] codec::StreamId id() { return {.ms = in_.varint(), .number = in_.varint()}; }
  [[nodiscard]] base::ByteView name() {
    const base::ByteView bytes = in_.bytes();
    if (bytes.size() > kElementNameMax) {
      in_.mark_bad();
    }
    return bytes;
  }

  base::Reader in_;
  std::uint64_t parts_ = 0;
};

bool is_element_of(codec::DataType type, const SerializedValue::Element& element) {
  const auto& [name, value, expiry_ms] = element;
  const std::int64_t latest = type == codec::DataType::hash ? codec::kFieldExpiryMax : 0;
  if (name.size() > kElementNameMax || expiry_ms < 0 || expiry_ms > latest) {
    return false;
  }
  switch (type) {
    case codec::DataType::string:
    case codec::DataType::list:
      return name.empty();
    case codec::DataType::hash:
      return true;
    case codec::DataType::set:
      return value.empty();
    case codec::DataType::sorted_set:
      return value.size() == codec::kScoreBytes && !is_nan(codec::decode_score(value));
    case codec::DataType::stream:
      return name.size() == codec::kStreamIdBytes && !value.empty() && codec::is_list(value) &&
             codec::count_items(value) % 2 == 0;
  }
  return false;
}

bool is_stream_in_order(const SerializedValue& stream) {
  codec::StreamId last;
  for (const SerializedValue::Element& entry : stream.elements) {
    const codec::StreamId id = codec::decode_stream_id(entry.name);
    if (id <= last) {
      return false;
    }
    last = id;
  }
  return last <= stream.stream_meta.last &&
         std::ranges::adjacent_find(stream.groups, std::greater_equal(),
                                    &SerializedValue::Group::name) == stream.groups.end();
}

void write_whole_id(base::Writer& out, codec::StreamId id) {
  out.varint(id.ms);
  out.varint(id.number);
}

}  // namespace

std::optional<SerializedValue> decode_serialized_value(base::ByteView encoded) {
  SerializedValue whole;
  const auto fits = [&whole](const SerializedValue::Element& element) {
    return is_element_of(whole.type, element);
  };
  if (encoded.size() > kSerializedValueBytesMax || !SerializedValueReader(encoded).read(whole) ||
      whole.expiry_ms < 0 || !std::ranges::all_of(whole.elements, fits)) {
    return std::nullopt;
  }
  const bool is_complete =
      whole.type == codec::DataType::string ? whole.elements.size() == 1 : !whole.elements.empty();
  if (whole.type == codec::DataType::stream ? !is_stream_in_order(whole) : !is_complete) {
    return std::nullopt;
  }
  return whole;
}

SerializedValueWriter::SerializedValueWriter(codec::DataType type, std::int64_t expiry_ms) {
  base::Writer out(encoded_);
  out.u8(kSerializedValueFormat);
  out.u8(static_cast<std::uint8_t>(type));
  out.varint(static_cast<std::uint64_t>(expiry_ms));
}

base::Writer SerializedValueWriter::begin_part() {
  ++parts_;
  encoded_.push_back(static_cast<char>(kPartFollows));
  return base::Writer(encoded_);
}

void SerializedValueWriter::add(const SerializedValue::Element& element) {
  base::Writer out = begin_part();
  out.bytes(element.name);
  out.bytes(element.value);
  out.varint(static_cast<std::uint64_t>(element.expiry_ms));
}

void SerializedValueWriter::add(const SerializedValue::StreamMeta& stream_meta) {
  base::Writer out(encoded_);
  write_whole_id(out, stream_meta.last);
  write_whole_id(out, stream_meta.max_removed);
  out.varint(stream_meta.added);
}

void SerializedValueWriter::add(const SerializedValue::Group& group) {
  base::Writer out = begin_part();
  out.bytes(group.name);
  write_whole_id(out, group.last);
  out.varint(static_cast<std::uint64_t>(group.read));
}

void SerializedValueWriter::add(const SerializedValue::Consumer& consumer) {
  base::Writer out = begin_part();
  out.bytes(consumer.name);
  out.varint(static_cast<std::uint64_t>(consumer.seen_ms));
}

void SerializedValueWriter::add(const SerializedValue::Pending& pending) {
  base::Writer out = begin_part();
  write_whole_id(out, pending.id);
  out.varint(static_cast<std::uint64_t>(pending.delivered_ms));
  out.varint(pending.times);
}

void SerializedValueWriter::end_list() { encoded_.push_back(static_cast<char>(kListEnds)); }

bool SerializedValueWriter::is_too_large() const {
  return parts_ > kElementsMax || encoded_.size() > kSerializedValueBytesMax;
}

}  // namespace ostraka::kv
