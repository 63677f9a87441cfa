// Strings that are too long for one result. Format: docs/formats/command.md. Threads: pure
// functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/result_value.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::codec {

// The longest string, as in Redis.
inline constexpr std::uint64_t kStringBytesMax = std::uint64_t{512} << 20;
// The most bytes of a chunked string that one operation returns or copies. More would block the
// reactor too long.
inline constexpr std::uint64_t kWholeStringBytesMax = std::uint64_t{64} << 20;

// The result of `get` for a longer string, as the detail of Failure::string_too_large.
struct LongString {
  std::uint64_t length = 0;
  std::string identity = {};  // two reads of a key with equal identities saw the same bytes

  friend bool operator==(const LongString&, const LongString&) = default;
};

inline void write_long_string(const LongString& string, ResultWriter& out) {
  std::string detail;
  base::Writer writer(detail);
  writer.varint(string.length);
  writer.raw(string.identity);
  out.failure(Failure::string_too_large, detail);
}

// nullopt for any other result.
[[nodiscard]] inline std::optional<LongString> read_long_string(base::ByteView results) {
  if (!is_sole_failure(results, Failure::string_too_large)) [[likely]] {
    return std::nullopt;
  }
  base::Reader in(sole_failure(results).value_or(ResultValue()).bytes);
  LongString string{.length = in.varint(), .identity = std::string(in.rest())};
  return in.ok() && string.length > 0 && string.length <= kStringBytesMax ? std::optional(string)
                                                                          : std::nullopt;
}

[[nodiscard]] inline bool is_string_too_large(const ResultValue& value) {
  return value.kind == ValueKind::failure &&
         value.integer == static_cast<std::int64_t>(Failure::string_too_large);
}

}  // namespace ostraka::codec
