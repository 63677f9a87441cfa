// Fuzzes the two message framings, whose results must not depend on how the input is split, and the
// header encodings, which must round-trip.
#include "base/assert.h"
#include "base/testing/chunking_test.h"
#include "gateway/grpc/internal/grpc_wire.h"
#include "gateway/grpc/internal/json_wire.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace {

using namespace ostraka;
using namespace ostraka::gateway::grpc;

constexpr std::size_t kBytesMax = 64;

std::string messages_of(base::ByteView input, std::size_t step, bool is_json) {
  JsonSplitter splitter;
  const auto take = [&](base::ByteView& in, std::string& story) {
    for (;;) {
      const NextMessage next =
          is_json ? splitter.take_object(in, kBytesMax) : take_message(in, kBytesMax);
      if (!next.has_value()) {
        story += "!" + next.error().message;
        return false;
      }
      if (!next->has_value()) {
        return true;
      }
      OSTRAKA_ASSERT((*next)->size() <= kBytesMax, "a message is bounded");
      story += std::string(**next) + "|";
    }
  };
  return base::testing::story_of(input, step, kPrefixBytes + kBytesMax, take);
}

void check_headers(std::string_view text) {
  const std::string encoded = encode_status_message(text);
  OSTRAKA_ASSERT(std::ranges::all_of(encoded, [](char c) { return c >= ' ' && c <= '~'; }),
                 "a header's value is printable");
  OSTRAKA_ASSERT(decode_status_message(encoded) == text, "a status message round-trips");
  OSTRAKA_ASSERT(decode_status_message(text).size() <= text.size(), "decoding adds nothing");
  if (const auto timeout = decode_timeout(text)) {
    OSTRAKA_ASSERT(decode_timeout(encode_timeout(*timeout)) == timeout, "a timeout round-trips");
  }
  OSTRAKA_ASSERT(decode_code(text) <= Code::unauthenticated, "a code is known");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) {
    return 0;
  }
  const std::string bytes(data + 1, data + size);
  for (const bool is_json : {false, true}) {
    base::testing::expect_same_in_pieces(bytes.size(), data[0] % 16U + 1U, [&](std::size_t step) {
      return messages_of(bytes, step, is_json);
    });
  }
  check_headers(std::string_view(bytes).substr(0, kBytesMax));
  return 0;
}
