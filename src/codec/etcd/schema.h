// The table of a message's fields, which drives both protobuf and JSON.
//
// To add a message, give its struct the member `static const Schema kSchema;` and define the member
// in a source file, with the fields in the order of their numbers:
//
//   constinit const Schema Member::kSchema = {{
//       field<&Member::id>(1, "ID"),
//       text<&Member::name>(2, "name"),
//   }};
//
// A member is a bool, an integer, an enum, a std::string or a message, or a std::optional or
// std::vector of one of these. Only such source files include this header. Threads: constants.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

namespace ostraka::etcd {

struct Schema;

enum class FieldType : std::uint8_t { boolean, integer, enumeration, bytes, text, message };
enum class FieldShape : std::uint8_t { plain, optional, repeated };

// The values of one field in one message: an array of the field's type.
struct FieldValues {
  const void* first = nullptr;
  std::size_t count = 0;
};

struct Field {
  std::uint32_t number = 0;
  FieldType type = FieldType::integer;
  FieldShape shape = FieldShape::plain;
  bool is_signed = false;
  std::size_t size = 0;                          // of one value in memory
  std::string_view name = {};                    // as in etcd's proto files
  std::span<const std::string_view> names = {};  // of an enum's values, from 0
  const Schema* owner = nullptr;
  const Schema* schema = nullptr;  // of a submessage
  FieldValues (*values)(const void* message) = nullptr;
  // Where a decoded value goes: the field itself, made present, or a new last element.
  void* (*add)(void* message) = nullptr;
};

struct Schema {
  std::initializer_list<Field> fields = {};
};

namespace schema_detail {

template <typename T>
struct Plain {
  using Value = T;
  static constexpr FieldShape kShape = FieldShape::plain;
  static FieldValues values(const T& member) { return {&member, 1}; }
  static void* add(T& member) { return &member; }
};

template <typename T>
struct Holder : Plain<T> {};

template <typename T>
struct Holder<std::optional<T>> {
  using Value = T;
  static constexpr FieldShape kShape = FieldShape::optional;
  static FieldValues values(const std::optional<T>& member) {
    return member.has_value() ? FieldValues{&*member, 1} : FieldValues{};
  }
  static void* add(std::optional<T>& member) {
    return member.has_value() ? &*member : &member.emplace();
  }
};

template <typename T>
struct Holder<std::vector<T>> {
  using Value = T;
  static constexpr FieldShape kShape = FieldShape::repeated;
  static FieldValues values(const std::vector<T>& member) { return {member.data(), member.size()}; }
  static void* add(std::vector<T>& member) { return &member.emplace_back(); }
};

template <typename T>
struct Alternative {
  using Value = T;
  static constexpr FieldShape kShape = FieldShape::optional;
  static FieldValues values(const auto& member) {
    const T* value = std::get_if<T>(&member);
    return {value, value != nullptr ? 1U : 0U};
  }
  static void* add(auto& member) {
    T* value = std::get_if<T>(&member);
    return value != nullptr ? value : &member.template emplace<T>();
  }
};

template <typename Pointer>
struct PointerTraits;

template <typename Class, typename T>
struct PointerTraits<T Class::*> {
  using Owner = Class;
  using Type = T;
};

template <auto member, typename Access>
consteval Field describe(std::uint32_t number, std::string_view name) {
  using Owner = PointerTraits<decltype(member)>::Owner;
  using Value = Access::Value;
  Field field{.number = number, .shape = Access::kShape, .size = sizeof(Value), .name = name};
  field.owner = &Owner::kSchema;
  field.values = [](const void* m) {
    return Access::values(static_cast<const Owner*>(m)->*member);
  };
  field.add = [](void* m) { return Access::add(static_cast<Owner*>(m)->*member); };
  if constexpr (std::is_same_v<Value, bool>) {
    field.type = FieldType::boolean;
  } else if constexpr (std::is_integral_v<Value>) {
    field.is_signed = std::is_signed_v<Value>;
  } else if constexpr (std::is_enum_v<Value>) {
    field.type = FieldType::enumeration;
    field.is_signed = std::is_signed_v<std::underlying_type_t<Value>>;
  } else if constexpr (std::is_same_v<Value, std::string>) {
    field.type = FieldType::bytes;
  } else {
    field.type = FieldType::message;
    field.schema = &Value::kSchema;
  }
  return field;
}

}  // namespace schema_detail

// A field whose type follows from the member's. A std::string is `bytes`.
template <auto member>
consteval Field field(std::uint32_t number, std::string_view name,
                      std::span<const std::string_view> enum_names = {}) {
  using Type = schema_detail::PointerTraits<decltype(member)>::Type;
  Field result = schema_detail::describe<member, schema_detail::Holder<Type>>(number, name);
  result.names = enum_names;
  return result;
}

// A field of protobuf's type `string`, which JSON shows as text instead of base64.
template <auto member>
consteval Field text(std::uint32_t number, std::string_view name) {
  using Type = schema_detail::PointerTraits<decltype(member)>::Type;
  static_assert(std::is_same_v<typename schema_detail::Holder<Type>::Value, std::string>);
  Field result = field<member>(number, name);
  result.type = FieldType::text;
  return result;
}

// The alternative T of a member that is a std::variant.
template <auto member, typename T>
consteval Field oneof(std::uint32_t number, std::string_view name) {
  return schema_detail::describe<member, schema_detail::Alternative<T>>(number, name);
}

}  // namespace ostraka::etcd
