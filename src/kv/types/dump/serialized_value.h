// All that a key holds, as it travels between shards: what value_of gives and put_value takes.
//
// It says what the elements are, not how they are stored, so that no bytes make a collection that
// contradicts itself. Format: docs/formats/command.md. Threads: pure functions.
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

// More than the longest argument, and less than one entry of the log may have.
inline constexpr std::size_t kSerializedValueBytesMax = std::size_t{96} << 20;

// Views point into what was decoded.
struct SerializedValue {
  struct Element {
    base::ByteView name = {};    // of an entry of a stream: its id
    base::ByteView value = {};   // of a member of a sorted set: its score
    std::int64_t expiry_ms = 0;  // of a field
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
  // Of a stream:
  StreamMeta stream_meta;
  std::vector<Group> groups;
};

// None: it is no value that a key could hold, or beyond the bounds.
[[nodiscard]] std::optional<SerializedValue> decode_serialized_value(base::ByteView encoded);

// Takes the parts in the order of SerializedValue, each without the list in it; a list is ended
// when it has all its parts.
class SerializedValueWriter {
 public:
  SerializedValueWriter(codec::DataType type, std::int64_t expiry_ms);

  void add(const SerializedValue::Element& element);
  void add(const SerializedValue::StreamMeta& stream_meta);
  void add(const SerializedValue::Group& group);
  void add(const SerializedValue::Consumer& consumer);
  void add(const SerializedValue::Pending& pending);
  void end_list();

  // Nobody would decode it: there is no point in going on.
  [[nodiscard]] bool is_too_large() const;
  [[nodiscard]] base::ByteView encoded() const { return encoded_; }

 private:
  [[nodiscard]] base::Writer begin_part();

  std::string encoded_;
  std::uint64_t parts_ = 0;
};

}  // namespace ostraka::kv
