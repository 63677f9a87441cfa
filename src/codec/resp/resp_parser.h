// An incremental parser of Redis requests (RESP arrays of bulk strings, and inline commands).
//
// The parser does not copy its input. The caller passes all unconsumed bytes, from the same start
// each time more arrive, and the arguments are views into them. No byte is scanned twice, and the
// result does not depend on how the input was chunked.
//
// Limits are checked as soon as a length is announced, so a caller never buffers more than
// RespLimits::request_bytes_max plus one header line per connection. Threads: none. Source: the
// Redis serialization protocol specification, "Inline commands" and "Sending commands".
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ostraka::codec {

struct RespLimits {
  std::uint32_t arguments_max = 1'048'576;    // of one request
  std::size_t bulk_bytes_max = 64U << 20;     // of one argument
  std::size_t request_bytes_max = 96U << 20;  // of all arguments of one request
  std::size_t line_bytes_max = 64U << 10;     // of an inline command or a header line
};

class RespRequestParser {
 public:
  enum class Status : std::uint8_t {
    need_more,  // incomplete: pass the same bytes again, with more appended
    request,    // arguments() and consumed() are valid; ignore a request without arguments
    error,      // error_text() says why; the connection cannot be used further
  };

  // `limits` must outlive the parser.
  explicit RespRequestParser(const RespLimits& limits) : limits_(&limits) {}
  explicit RespRequestParser(RespLimits&& limits) = delete;

  // Applies stricter limits, with different error texts, until the client has authenticated.
  void set_unauthenticated(bool unauthenticated) { unauthenticated_ = unauthenticated; }

  // Continues parsing. `bytes` must start at the start of the current request.
  Status parse(base::ByteView bytes);
  // After `request`: discards it and invalidates its views. The next input must start after it.
  void next();

  [[nodiscard]] std::span<const base::ByteView> arguments() const { return arguments_; }
  [[nodiscard]] std::size_t consumed() const { return position_; }
  // The memory that the complete request will need, according to the lengths announced so far.
  [[nodiscard]] std::size_t needed_bytes() const {
    return announced_bytes_ + slices_.capacity() * (sizeof(Slice) + sizeof(base::ByteView));
  }
  // In the wording of Redis, without the prefix: "Protocol error: invalid bulk length".
  [[nodiscard]] const std::string& error_text() const { return error_; }

 private:
  struct Slice {
    std::size_t offset;
    std::size_t length;
  };
  enum class Step : std::uint8_t { proceed, need_more, done, failed };

  Step begin(base::ByteView bytes);
  Step parse_bulk_header(base::ByteView bytes);
  Step parse_bulk_body(base::ByteView bytes);
  Step parse_inline(base::ByteView bytes);
  bool split_inline(base::ByteView line);
  // The line that starts at position_, without its line end. `too_long` is used in the error text.
  Step take_line(base::ByteView bytes, const char* too_long, base::ByteView& line);
  Step fail(std::string text);
  void resolve(base::ByteView bytes);

  enum class Stage : std::uint8_t { start, bulk_header, bulk_body, inline_line, done, failed };

  const RespLimits* limits_;
  bool unauthenticated_ = false;
  Stage stage_ = Stage::start;
  std::size_t position_ = 0;  // everything before it is parsed
  std::size_t scanned_ = 0;   // bytes after position_ that contain no line end
  std::uint32_t remaining_ = 0;
  std::size_t bulk_length_ = 0;
  std::size_t announced_bytes_ = 0;
  std::vector<Slice> slices_;
  std::vector<base::ByteView> arguments_;
  std::string inline_text_;  // the concatenated, unquoted arguments of an inline command
  bool is_inline_ = false;
  std::string error_;
};

}  // namespace ostraka::codec
