// The serialized form of a key's entire value, which value_of returns and put_value accepts. It
// moves values between shards.
//
// It lists logical elements, not stored rows, so no input can create an inconsistent collection.
// Format: docs/formats/command.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/types/collection.h"
#include "codec/types/stream.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

// Above the longest argument and below the size limit of a log entry.
inline constexpr std::size_t kSerializedValueBytesMax = std::size_t{96} << 20;

// The views point into the encoded input.
struct SerializedValue {
  struct Element {
    base::ByteView name = {};    // for a stream entry: its ID
    base::ByteView value = {};   // for a sorted set member: its score
    std::int64_t expiry_ms = 0;  // for a hash field
  };
  struct Pending {
    codec::StreamId id;
    std::int64_t delivered_ms = 0;
    std::uint64_t times = 0;
  };
  struct Consumer {
    base::ByteView name;
    std::int64_t seen_ms = 0;
    std::vector<Pending> pending = {};
  };
  struct Group {
    base::ByteView name;
    codec::StreamId last;
    std::int64_t read = 0;
    std::vector<Consumer> consumers = {};
  };
  struct StreamMeta {
    codec::StreamId last;
    codec::StreamId max_removed;
    std::uint64_t added = 0;
  };

  codec::DataType type = codec::DataType::string;
  std::int64_t expiry_ms = 0;
  std::vector<Element> elements;  // a string has one
  // Streams only:
  StreamMeta stream_meta;
  std::vector<Group> groups;
};

// None if the input is not a valid value or exceeds the limits.
[[nodiscard]] std::optional<SerializedValue> decode_serialized_value(base::ByteView encoded);

// Add the parts in the order of SerializedValue. add() ignores a part's nested list: add its items
// next, then call end_list().
class SerializedValueWriter {
 public:
  SerializedValueWriter(codec::DataType type, std::int64_t expiry_ms);

  void add(const SerializedValue::Element& element);
  void add(const SerializedValue::StreamMeta& stream_meta);
  void add(const SerializedValue::Group& group);
  void add(const SerializedValue::Consumer& consumer);
  void add(const SerializedValue::Pending& pending);
  void end_list();

  // The decoder would reject the value, so the caller can stop.
  [[nodiscard]] bool is_too_large() const;
  [[nodiscard]] std::uint64_t parts() const { return parts_; }
  [[nodiscard]] base::ByteView encoded() const { return encoded_; }

 private:
  [[nodiscard]] base::Writer begin_part();

  std::string encoded_;
  std::uint64_t parts_ = 0;
};

}  // namespace ostraka::kv
