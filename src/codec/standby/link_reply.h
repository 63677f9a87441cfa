// The replies to OSTRAKA.STANDBY: how a node writes an error, and how its caller reads a reply.
//
// Format: docs/formats/standby.md. Threads: none.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::codec {

// A longer reply is sent in pieces, as the caller reads it, and is the last on its connection.
inline constexpr std::size_t kStreamedLinkReplyAboveBytes = std::size_t{32} << 20;
// The error's number and its context follow.
inline constexpr base::ByteView kLinkErrorPrefix = "STANDBY ";
// A longer context of an error is truncated.
inline constexpr std::size_t kLinkErrorContextBytesMax = 4096;

// The text of the RESP error that carries this error.
[[nodiscard]] std::string link_error_text(const base::Error& error);
// The inverse. Other errors of a Redis server get the nearest code. The context has no control
// characters, because it ends up in logs and on terminals.
[[nodiscard]] base::Error link_error_of(base::ByteView text);

struct LinkReply {
  enum class Kind : std::uint8_t { status, error, bulk };
  Kind kind = Kind::status;
  std::string bytes = {};
  friend bool operator==(const LinkReply&, const LinkReply&) = default;
};

// Reads one RESP status, error or bulk string. Its memory grows only with the bytes received.
class LinkReplyReader {
 public:
  explicit LinkReplyReader(std::size_t bulk_bytes_max) : bulk_bytes_max_(bulk_bytes_max) {}

  // Consumes all bytes, and returns the reply once it is complete. The reader is then ready for
  // the next reply. Errors: too_large; malformed, also if bytes follow the reply.
  [[nodiscard]] base::Result<std::optional<LinkReply>> read(base::ByteView bytes);

 private:
  std::size_t bulk_bytes_max_;
  std::string received_;
};

}  // namespace ostraka::codec
