// The parser must stay within its limits, and find the same tokens however the input is cut. Each
// token must encode to exactly the bytes that it consumed.
#include "base/assert.h"
#include "base/testing/chunking_test.h"
#include "codec/resp/resp_reply.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace ostraka::codec {
namespace {

constexpr RespReplyLimits kLimits{.line_bytes_max = 40, .length_max = 100};

std::string encoded(const RespToken& token) {
  std::string out(1, std::to_underlying(token.type));
  if ((token.type == RespType::bulk || token.type == RespType::verbatim) && !token.is_null()) {
    out += std::to_string(token.number) + "\r\n";
  }
  return out.append(token.text).append("\r\n");
}

bool take_tokens(base::ByteView& in, std::string& transcript) {
  for (RespToken token;;) {
    const base::ByteView before = in;
    const RespParse parsed = take_resp_token(in, token, kLimits);
    const std::string bytes = parsed == RespParse::complete ? encoded(token) : "";
    OSTRAKA_ASSERT(before.substr(0, before.size() - in.size()) == bytes,
                   "only a token is consumed");
    if (parsed == RespParse::incomplete) {
      return true;
    }
    transcript += std::to_string(std::to_underlying(parsed)) + bytes;
    if (parsed != RespParse::complete) {
      return false;
    }
  }
}

void check(base::ByteView input) {
  base::testing::expect_same_in_pieces(input.size(), 7, [input](std::size_t step) {
    return base::testing::story_of(input, step, kLimits.line_bytes_max + kLimits.length_max,
                                   take_tokens);
  });
  RespToken token;
  static_cast<void>(take_resp_token(input, token));  // without limits, no length may overflow
}

}  // namespace
}  // namespace ostraka::codec

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ostraka::codec::check({reinterpret_cast<const char*>(data), size});
  return 0;
}
