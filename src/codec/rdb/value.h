// Reads and writes single values of RDB files and DUMP payloads. Reads the encodings of Redis up to
// 8.8 and Valkey 9, except arrays. Writes the plain encodings of Redis 7.0, and that of 7.4 for a
// hash with field expiries.
//
// Source: Redis' RDB format, including the ziplists, listpacks and intsets of small collections.
// Each value is preceded by its RDB type byte, called `form` here. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/rdb/encoding.h"
#include "codec/rdb/stream.h"
#include "codec/types/collection.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::rdb {

// Receives the content of a value in order, because a collection may be too large to hold in
// memory.
class Visitor {
 public:
  Visitor() = default;
  Visitor(const Visitor&) = delete;
  Visitor& operator=(const Visitor&) = delete;
  virtual ~Visitor() = default;
  // Called with a string's value, list items, set members, alternating fields and values, or
  // alternating members and scores (codec::encode_score()).
  virtual void on_item(std::string item) = 0;
  // Precedes each field if the form has_expiries(). Unix milliseconds, or 0 for none.
  virtual void on_expiry(std::int64_t ms) = 0;
  // For a stream, all entries come before on_stream().
  virtual void on_entry(StreamEntry entry) = 0;
  virtual void on_stream(StreamState state) = 0;
};

// None if the form is not supported.
[[nodiscard]] std::optional<codec::DataType> type_of(std::uint8_t form,
                                                     Dialect dialect = Dialect::redis);
// Whether the form is a hash with field expiries, which Redis reads from 7.4 on.
[[nodiscard]] bool has_expiries(std::uint8_t form, Dialect dialect = Dialect::redis);
// Describes an unsupported form, for error messages.
[[nodiscard]] std::string_view explain_form(std::uint8_t form, Dialect dialect);

// Reads the value after the type byte from `in`. Returns false if it is corrupt or unsupported, or
// if its strings exceed `bytes_max`; a few compressed bytes can expand to many.
[[nodiscard]] bool read_value(std::uint8_t form, base::Reader& in, std::size_t bytes_max,
                              Visitor& visitor, Dialect dialect = Dialect::redis);

// Writes a value of any type but a stream element by element.
struct ValueWriter {
  codec::DataType type = codec::DataType::string;
  std::int64_t earliest_ms = 0;  // for a hash with field expiries: their lower bound

  // Writes the type byte and the number of elements.
  void begin(std::uint64_t elements, std::string& out) const;
  // `value` (a field's value or a score) and `expiry_ms` are used only if the form has them.
  void add(base::ByteView item, base::ByteView value, std::int64_t expiry_ms,
           std::string& out) const;
};

// Encodes any type except a stream, with its type byte. `items` are as a Visitor receives them.
[[nodiscard]] std::string write_value(codec::DataType type,
                                      const std::vector<base::ByteView>& items);
// As write_value(), with expiries for the first fields; 0 means none. Uses the plain form if no
// field has an expiry.
[[nodiscard]] std::string write_hash(const std::vector<base::ByteView>& items,
                                     const std::vector<std::int64_t>& expiries);

}  // namespace ostraka::rdb
