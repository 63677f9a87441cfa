// Message layouts. A layout is a function that lists the fields of a message once, and serves both
// its encoder and its decoder:
//
//   void greeting_layout(wire::Io& io, Greeting& m) {
//     io.format(kGreetingFormat);
//     io.u32(m.node);
//     io.list(m.addresses, wire::kBytes);
//     io.check(!m.addresses.empty());
//   }
//
// A layout may assign to the message only if io.is_decoding(). The decoder starts from a
// default-constructed message. After the first failure it reads zeros, and it allocates only for
// items that the input holds. Hot and order-preserving encodings use Writer and Reader directly.
// Threads: values; no sharing.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace ostraka::wire {

class Io {
 public:
  explicit Io(base::Writer& out) : out_(&out) {}
  // `what` names the message in errors.
  explicit Io(base::Reader& in, std::string_view what = {}) : in_(&in), what_(what) {}

  [[nodiscard]] bool is_decoding() const { return in_ != nullptr; }
  [[nodiscard]] bool ok() const { return !is_decoding() || in_->ok(); }

  // A field is an integer, a bool, an enum or a strong ID.
  void u8(auto& field) { number(field, &base::Writer::u8, &base::Reader::u8); }
  void u16(auto& field) { number(field, &base::Writer::u16, &base::Reader::u16); }
  void u32(auto& field) { number(field, &base::Writer::u32, &base::Reader::u32); }
  void u64(auto& field) { number(field, &base::Writer::u64, &base::Reader::u64); }
  void i64(auto& field) { number(field, &base::Writer::i64, &base::Reader::i64); }
  // Rejects a number that the field cannot hold.
  void varint(auto& field) {
    const std::uint64_t stored = number(field, &base::Writer::varint, &base::Reader::varint);
    check(stored == to_number<std::uint64_t>(field));
  }
  // A varint length and the bytes. A decoded view points into the input.
  void bytes(auto& field) {
    if (is_decoding()) {
      field = in_->bytes();
    } else {
      out_->bytes(field);
    }
  }
  // One byte, at most `last`.
  template <typename Enum>
  void choice(Enum& field, Enum last) {
    u8(field);
    if (is_decoding() && field > last) {
      field = last;  // later checks may use it as an index
      check(false);
    }
  }
  // One byte, with the first field in the lowest bit. Rejects other bits.
  void flags(std::initializer_list<bool*> fields);

  // The format byte. The encoder writes `chosen`, and the decoder accepts any of `known`. Returns
  // the message's format.
  std::uint8_t format(std::uint8_t chosen, std::initializer_list<std::uint8_t> known);
  void format(std::uint8_t only) { format(only, {only}); }

  // Whether trailing fields follow: `is_written` for the encoder, unread input for the decoder.
  [[nodiscard]] bool has_more(bool is_written) const {
    return is_decoding() ? in_->remaining() > 0 : is_written;
  }
  // The value of an optional field that the message is known to have.
  template <typename T>
  T& present(std::optional<T>& field) {
    return is_decoding() ? field.emplace() : *field;
  }
  // Likewise for the alternative of a variant.
  template <typename T>
  T& alternative(auto& field) {
    return is_decoding() ? field.template emplace<T>() : std::get<T>(field);
  }
  // A byte that says whether the value follows.
  template <typename T>
  void optional(std::optional<T>& field, auto layout) {
    bool is_present = field.has_value();
    u8(is_present);
    if (is_present) {
      layout(*this, present(field));
    }
  }
  // An immutable value behind a pointer. Null is encoded as the default value.
  template <typename T>
  void shared(std::shared_ptr<const T>& field, auto layout) {
    T value = field == nullptr ? T() : *field;
    layout(*this, value);
    if (is_decoding()) {
      field = std::make_shared<const T>(std::move(value));
    }
  }

  // A varint count and the items of a vector, set or map. A map takes the layouts of key and value.
  void list(auto& items, auto... layouts) {
    std::uint64_t left = items.size();
    varint(left);
    each(items, [&] { return ok() && left-- > 0; }, layouts...);
  }
  // Items up to the end of the message, without a count.
  void rest(auto& items, auto... layouts) {
    each(items, [this] { return in_->remaining() > 0; }, layouts...);
  }

  // A field with its own `encode(field, out)` and `decode(bytes)`, stored as bytes(). The decoder's
  // error is kept.
  void nested(auto& field, auto encode, auto decode) {
    if (!is_decoding()) {
      std::string encoded;
      encode(field, encoded);
      out_->bytes(encoded);
    } else if (auto decoded = decode(in_->bytes()); decoded.has_value()) {
      field = *std::move(decoded);
    } else {
      fail(std::move(decoded).error());
    }
  }
  // For fields whose encoding is written by hand. Only one of the two exists.
  [[nodiscard]] base::Reader& reader() const { return *in_; }
  [[nodiscard]] base::Writer& writer() const { return *out_; }

  // These make the decoder fail, and do nothing in the encoder. The first failure is reported.
  void check(bool is_valid);        // malformed
  void check_known(bool is_known);  // format_unknown
  void fail(base::Error error);
  // The decoder's result. Unread input is malformed.
  [[nodiscard]] base::Status finish() const;

 private:
  template <typename Number>
  static Number to_number(const auto& field) {
    if constexpr (requires { field.value(); }) {
      return static_cast<Number>(field.value());
    } else {
      return static_cast<Number>(field);
    }
  }

  template <typename Field, typename Number>
  Number number(Field& field, void (base::Writer::*write)(Number), Number (base::Reader::*read)()) {
    const Number stored = is_decoding() ? (in_->*read)() : to_number<Number>(field);
    if (!is_decoding()) {
      (out_->*write)(stored);
    } else if constexpr (requires { field.value(); }) {
      field = Field(static_cast<Field::rep>(stored));
    } else {
      // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): the layout checks the range
      field = static_cast<Field>(stored);
    }
    return stored;
  }

  template <typename Items>
  void each(Items& items, auto has_next, auto layout) {
    using Item = Items::value_type;
    if (!is_decoding()) {
      for (const Item& item : items) {
        layout(*this, const_cast<Item&>(item));
      }
      return;
    }
    while (has_next()) {
      Item item{};
      layout(*this, item);
      items.insert(items.end(), std::move(item));
    }
  }

  template <typename Map>
  void each(Map& items, auto has_next, auto key_layout, auto value_layout) {
    using Key = Map::key_type;
    if (!is_decoding()) {
      for (auto& [key, value] : items) {
        key_layout(*this, const_cast<Key&>(key));
        value_layout(*this, value);
      }
      return;
    }
    while (has_next()) {
      Key key{};
      key_layout(*this, key);
      value_layout(*this, items[key]);
    }
  }

  base::Writer* out_ = nullptr;
  base::Reader* in_ = nullptr;
  std::string_view what_;
  std::optional<base::Error> error_;
};

// The layouts of plain items.
inline constexpr auto kU32 = [](Io& io, auto& item) { io.u32(item); };
inline constexpr auto kU64 = [](Io& io, auto& item) { io.u64(item); };
inline constexpr auto kI64 = [](Io& io, auto& item) { io.i64(item); };
inline constexpr auto kVarint = [](Io& io, auto& item) { io.varint(item); };
inline constexpr auto kBytes = [](Io& io, auto& item) { io.bytes(item); };

// Whether the items are in strictly ascending order.
template <typename Projection = std::identity>
[[nodiscard]] bool is_ascending(const auto& items, Projection key = {}) {
  return std::ranges::adjacent_find(items, std::ranges::greater_equal(), key) == items.end();
}

template <typename Message>
void append(const Message& message, auto layout, std::string& out) {
  base::Writer writer(out);
  Io io(writer);
  layout(io, const_cast<Message&>(message));  // the encoder only reads
}

[[nodiscard]] std::string encode(const auto& message, auto layout) {
  std::string encoded;
  append(message, layout, encoded);
  return encoded;
}

// Decodes all of `encoded`. `what` names the message in errors.
template <typename Message>
[[nodiscard]] base::Result<Message> decode(base::ByteView encoded, void (*layout)(Io&, Message&),
                                           std::string_view what) {
  base::Reader in(encoded);
  Io io(in, what);
  Message message{};
  layout(io, message);
  OSTRAKA_TRY(io.finish());
  return message;
}

// Decodes one field of a hand-written encoding. A failure marks the reader as bad.
template <typename Message>
[[nodiscard]] Message read(base::Reader& in, void (*layout)(Io&, Message&)) {
  Io io(in);
  Message message{};
  layout(io, message);
  return message;
}

}  // namespace ostraka::wire
