// The encodings of gRPC over HTTP/2 (PROTOCOL-HTTP2.md in the gRPC repository): length-prefixed
// messages, and the headers grpc-status, grpc-message and grpc-timeout.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "gateway/grpc/call.h"

#include <array>
#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::grpc {

inline constexpr std::string_view kGrpcContentType = "application/grpc";
// A flag for compression, then the length in big-endian order.
inline constexpr std::size_t kPrefixBytes = 5;
// Clients keep the length of a message in a signed 32-bit integer.
inline constexpr std::size_t kMessageBytesMax = 0x7fff'ffff;

// A message, nothing if more bytes are needed, or the status that ends the call.
using NextMessage = std::expected<std::optional<base::ByteView>, Status>;

[[nodiscard]] std::array<char, kPrefixBytes> message_prefix(std::size_t message_bytes);
// Takes a message from the front of `in`. A message over `bytes_max` fails at its prefix.
[[nodiscard]] NextMessage take_message(base::ByteView& in, std::size_t bytes_max);
[[nodiscard]] Status message_too_large(std::size_t bytes, std::size_t bytes_max);

[[nodiscard]] std::string_view encode_code(Code code);
// Anything but the number of a code is `unknown`.
[[nodiscard]] Code decode_code(std::string_view text);

// Percent-encodes. A long text is cut, because clients drop a call whose trailers exceed 8 KiB.
[[nodiscard]] std::string encode_status_message(std::string_view text);
// Keeps an invalid escape as it is.
[[nodiscard]] std::string decode_status_message(std::string_view text);

// Rounds up.
[[nodiscard]] std::string encode_timeout(base::Duration timeout);
// At most about three years, so that adding it to an instant cannot overflow.
[[nodiscard]] std::optional<base::Duration> decode_timeout(std::string_view text);

}  // namespace ostraka::gateway::grpc
