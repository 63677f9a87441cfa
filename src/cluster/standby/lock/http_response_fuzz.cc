// The parser must stay within its limits, and find the same responses however the input is cut.
#include "base/assert.h"
#include "cluster/standby/lock/http_response.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::standby {
namespace {

std::vector<HttpReply> parse_in_pieces(base::ByteView input, std::size_t piece_bytes) {
  HttpResponseParser parser;
  std::vector<HttpReply> replies;
  std::string buffer;
  for (std::size_t at = 0; at < input.size(); at += piece_bytes) {
    buffer.append(input.substr(at, piece_bytes));
    base::ByteView in = buffer;
    base::Result<std::optional<HttpReply>> reply = parser.next(in);
    for (; reply.has_value() && reply->has_value(); reply = parser.next(in)) {
      OSTRAKA_ASSERT((*reply)->body.size() <= kResponseBodyBytesMax, "the body is bounded");
      replies.push_back(**reply);
    }
    if (!reply.has_value()) {
      break;
    }
    OSTRAKA_ASSERT(in.size() < kResponseHeadBytesMax, "the unconsumed input is bounded");
    buffer.erase(0, buffer.size() - in.size());
  }
  return replies;
}

}  // namespace
}  // namespace ostraka::standby

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using ostraka::standby::parse_in_pieces;
  const ostraka::base::ByteView input(reinterpret_cast<const char*>(data), size);
  OSTRAKA_ASSERT(parse_in_pieces(input, size + 1) == parse_in_pieces(input, 7),
                 "the responses do not depend on how the input is cut");
  return 0;
}
