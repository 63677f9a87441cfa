// Fuzzes the parsing of times and durations: accepted input must survive a round trip.
#include "base/assert.h"
#include "codec/time_text.h"

#include <cstddef>
#include <cstdint>
#include <string_view>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ostraka;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const auto now = base::WallTime::from_milliseconds(1'772'375'400'250);
  if (const auto time = codec::parse_time(input, now)) {
    OSTRAKA_ASSERT(codec::parse_time(codec::time_text(*time), now) == time, "a time comes back");
  }
  if (const auto span = codec::parse_span(input)) {
    OSTRAKA_ASSERT(codec::parse_span(codec::span_text(*span)) == span, "a span comes back");
  }
  return 0;
}
