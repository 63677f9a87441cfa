// Values as Redis writes them into files and payloads of DUMP: those of Redis up to 8.8 and of
// Valkey 9 are read, but for arrays; the plain forms of 7.0 are written, and that of 7.4 for a hash
// whose fields expire.
//
// Source: Redis' RDB format, with the ziplists, listpacks and sets of integers that small
// collections are. In front of a value stands a byte that names its form. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/types/collection.h"
#include "rdb/encoding.h"
#include "rdb/stream.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::rdb {

// Is told what is in a value, in its order: a collection may be larger than anybody wants to keep.
class Visitor {
 public:
  Visitor() = default;
  Visitor(const Visitor&) = delete;
  Visitor& operator=(const Visitor&) = delete;
  virtual ~Visitor() = default;
  // A string alone; items; members; fields, each with its value; members, each with its score as
  // codec::encode_score() gives it.
  virtual void on_item(std::string item) = 0;
  // In front of each field of a form that has_expiries(): ms since 1970, or 0 for none.
  virtual void on_expiry(std::int64_t ms) = 0;
  // Of a stream: the entries first.
  virtual void on_entry(StreamEntry entry) = 0;
  virtual void on_stream(StreamState state) = 0;
};

// Nothing: not a form that is read here.
[[nodiscard]] std::optional<codec::DataType> type_of(std::uint8_t form,
                                                     Dialect dialect = Dialect::redis);
// Whether it is of a hash whose fields may expire, which Redis reads from 7.4 on.
[[nodiscard]] bool has_expiries(std::uint8_t form, Dialect dialect = Dialect::redis);
// What a value of another form is, for people.
[[nodiscard]] std::string_view explain_form(std::uint8_t form, Dialect dialect);

// Takes what stands behind the form of a value from `in`. False: it is damaged, of another form, or
// its strings have more bytes than that: a few compressed ones can stand for many.
[[nodiscard]] bool read_value(std::uint8_t form, base::Reader& in, std::size_t bytes_max,
                              Visitor& visitor, Dialect dialect = Dialect::redis);

// Writes a value of any type but a stream element by element.
struct ValueWriter {
  codec::DataType type = codec::DataType::string;
  std::int64_t earliest_ms = 0;  // of a hash whose fields expire: no deadline is earlier

  // The form, and how many elements follow.
  void begin(std::uint64_t elements, std::string& out) const;
  // `value`, that of a field or a score, and `expiry_ms` count where the form has them.
  void add(base::ByteView item, base::ByteView value, std::int64_t expiry_ms,
           std::string& out) const;
};

// Of every type but streams, with its form. Items as a Visitor hears of them.
[[nodiscard]] std::string write_value(codec::DataType type,
                                      const std::vector<base::ByteView>& items);
// The same with the deadlines of its first fields, 0 for none. Without any it has the plain form.
[[nodiscard]] std::string write_hash(const std::vector<base::ByteView>& items,
                                     const std::vector<std::int64_t>& expiries);

}  // namespace ostraka::rdb
