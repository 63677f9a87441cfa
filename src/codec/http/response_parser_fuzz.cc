// The parser must stay within its limits, and find the same responses however the input is cut.
#include "base/assert.h"
#include "codec/http/response_parser.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::codec {
namespace {

constexpr HttpLimits kLimits{.head_bytes_max = 256, .body_bytes_max = 256};

std::vector<HttpReply> parse_in_pieces(base::ByteView input, std::size_t piece_bytes,
                                       bool until_close) {
  HttpResponseParser parser({.limits = kLimits, .allows_body_until_close = until_close});
  std::vector<HttpReply> replies;
  std::string buffer;
  for (std::size_t at = 0; at < input.size(); at += piece_bytes) {
    buffer.append(input.substr(at, piece_bytes));
    base::ByteView in = buffer;
    base::Result<std::optional<HttpReply>> reply = parser.next(in);
    for (; reply.has_value() && reply->has_value(); reply = parser.next(in)) {
      OSTRAKA_ASSERT((*reply)->body.size() <= kLimits.body_bytes_max, "the body is bounded");
      replies.push_back(**reply);
    }
    if (!reply.has_value()) {
      return replies;
    }
    OSTRAKA_ASSERT(in.size() < kLimits.head_bytes_max, "the unconsumed input is bounded");
    buffer.erase(0, buffer.size() - in.size());
  }
  if (const std::optional<HttpReply> last = parser.finish()) {
    OSTRAKA_ASSERT(last->body.size() <= kLimits.body_bytes_max, "the body is bounded");
    replies.push_back(*last);
  }
  return replies;
}

}  // namespace
}  // namespace ostraka::codec

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using ostraka::codec::parse_in_pieces;
  const ostraka::base::ByteView input(reinterpret_cast<const char*>(data), size);
  for (const bool until_close : {false, true}) {
    OSTRAKA_ASSERT(
        parse_in_pieces(input, size + 1, until_close) == parse_in_pieces(input, 7, until_close),
        "the responses do not depend on how the input is cut");
  }
  return 0;
}
