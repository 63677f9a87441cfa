// Tokens and cursors come from clients, and pages from other nodes. Any bytes must decode or fail
// cleanly, and whatever decodes must survive a round trip.
#include "base/assert.h"
#include "base/hash.h"
#include "base/text/hex.h"
#include "codec/scan/scan_page.h"
#include "codec/scan/scan_token.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace {

using namespace ostraka;

// Adds a valid checksum, so that the fuzzer reaches the fields behind it.
std::string with_checksum(std::string fields, std::uint64_t seed) {
  base::Writer(fields).u32(static_cast<std::uint32_t>(base::hash64(fields, seed)));
  return base::to_hex(fields);
}

void check_token(base::ByteView text) {
  static_cast<void>(codec::is_cut_scan_token(text));
  if (const auto token = codec::decode_scan_token(text)) {
    OSTRAKA_ASSERT(token->timestamp >= 0 && token->expiry_time_ms >= 0, "times are in range");
    OSTRAKA_ASSERT(codec::decode_scan_token(codec::encode_scan_token(*token)) == token,
                   "a token survives a round trip");
  }
}

void check_cursor(const codec::ScanToken& token, base::ByteView text) {
  if (const auto cursor = codec::decode_scan_cursor(token, text)) {
    OSTRAKA_ASSERT(token.contains(cursor->position), "a cursor stays in its part");
    OSTRAKA_ASSERT(
        codec::decode_scan_cursor(token, codec::encode_scan_cursor(token, *cursor)) == cursor,
        "a cursor survives a round trip");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(data, data + size);
  check_token(input);
  check_token(std::string(codec::kScanTokenPrefix) + with_checksum(input, 0));
  const codec::ScanToken token{.lower = "b", .upper = "x"};
  check_cursor(token, input);
  check_cursor(token, with_checksum(input, 1));

  static_cast<void>(codec::decode_scan_step({.value = input}));
  static_cast<void>(codec::read_scan_page(input));
  static_cast<void>(codec::read_scan_samples(input));
  if (const auto entries = codec::read_scan_entries(input)) {
    for (const codec::ScanEntry& entry : *entries) {
      static_cast<void>(codec::read_scan_elements(entry));
    }
  }
  return 0;
}
