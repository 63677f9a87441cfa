// Fuzzes the decoders of what sites exchange and store: accepted input must survive a round trip.
#include "base/assert.h"
#include "cluster/multi_leader/clock_probe.h"
#include "cluster/multi_leader/messages.h"
#include "cluster/multi_leader/progress.h"
#include "codec/multi_leader/steps.h"

#include <cstddef>
#include <cstdint>

namespace {

using namespace ostraka;

template <typename Decode>
void check_round_trip(base::ByteView input, Decode decode) {
  if (const auto decoded = decode(input); decoded.has_value()) {
    OSTRAKA_ASSERT(decode(multi_leader::encode(*decoded)) == decoded, "a value comes back");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const base::ByteView input(reinterpret_cast<const char*>(data), size);
  check_round_trip(input, multi_leader::decode_pull_request);
  check_round_trip(input, multi_leader::decode_pull_reply);
  check_round_trip(input, multi_leader::decode_link_progress);
  static_cast<void>(codec::read_cell_page(input));
  static_cast<void>(multi_leader::decode_clock_reply(input));
  return 0;
}
