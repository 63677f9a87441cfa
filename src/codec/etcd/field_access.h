// What the protobuf and JSON codecs share: untyped access to values, and the decoders' limits.
#pragma once

#include "base/result.h"
#include "codec/etcd/protobuf.h"
#include "codec/etcd/schema.h"

#include <bit>
#include <cstdint>
#include <cstring>
#include <string>

namespace ostraka::etcd {

static_assert(std::endian::native == std::endian::little);

[[nodiscard]] inline bool is_number(const Field& field) {
  return field.type == FieldType::boolean || field.type == FieldType::integer ||
         field.type == FieldType::enumeration;
}

[[nodiscard]] inline const void* value_at(const Field& field, FieldValues values, std::size_t i) {
  return static_cast<const char*>(values.first) + (i * field.size);
}

[[nodiscard]] inline const std::string& string_at(const void* value) {
  return *static_cast<const std::string*>(value);
}

// A signed value is extended to 64 bits, as protobuf encodes it.
[[nodiscard]] inline std::uint64_t load_number(const Field& field, const void* value) {
  std::uint64_t number = 0;
  if (field.size == sizeof(number)) {
    std::memcpy(&number, value, sizeof(number));
    return number;
  }
  if (field.type == FieldType::boolean) {
    return *static_cast<const bool*>(value) ? 1 : 0;
  }
  std::memcpy(&number, value, field.size);
  const std::uint64_t sign = field.is_signed ? std::uint64_t{1} << ((8 * field.size) - 1) : 0;
  return (number ^ sign) - sign;
}

// Drops the bits that the field has no room for, as protobuf's decoders do.
inline void store_number(const Field& field, std::uint64_t number, void* value) {
  if (field.type == FieldType::boolean) {
    *static_cast<bool*>(value) = number != 0;
  } else if (field.size == sizeof(number)) {
    std::memcpy(value, &number, sizeof(number));
  } else {
    std::memcpy(value, &number, field.size);
  }
}

// Whether the encoders write nothing for the field.
[[nodiscard]] inline bool is_omitted(const Field& field, FieldValues values) {
  if (field.shape != FieldShape::plain) {
    return values.count == 0;
  }
  if (field.type == FieldType::message) {
    return false;
  }
  return is_number(field) ? load_number(field, values.first) == 0 : string_at(values.first).empty();
}

// Limits the memory of a decoded message. An empty element of a repeated field takes two bytes on
// the wire and up to a hundred times as many in memory; one with a key takes about twenty times.
class ElementBudget {
 public:
  explicit ElementBudget(std::size_t input_bytes) : left_(kBase + (kPerInputByte * input_bytes)) {}

  // Field::add(), or null if the budget is spent.
  [[nodiscard]] void* add(const Field& field, void* message) {
    if (field.shape == FieldShape::repeated) {
      if (left_ < field.size) {
        return nullptr;
      }
      left_ -= field.size;
    }
    return field.add(message);
  }

 private:
  static constexpr std::size_t kBase = std::size_t{1} << 20;
  static constexpr std::size_t kPerInputByte = 32;
  std::size_t left_;
};

[[nodiscard]] inline std::unexpected<base::Error> too_many_elements() {
  return base::fail(base::ErrorCode::too_large, "the message has too many empty elements");
}

[[nodiscard]] inline std::unexpected<base::Error> too_deep() {
  return base::fail(base::ErrorCode::too_large,
                    "the message nests deeper than " + std::to_string(kMaxDepth) + " levels");
}

}  // namespace ostraka::etcd
