// Fuzzes the decoders of a standby's data path: accepted input must survive a round trip.
#include "base/assert.h"
#include "cluster/standby/progress.h"
#include "cluster/standby/source/confirmation.h"
#include "cluster/standby/source/messages.h"

#include <cstddef>
#include <cstdint>

namespace {

using namespace ostraka;

template <typename Decode>
void round_trip(base::ByteView input, Decode decode) {
  if (const auto decoded = decode(input); decoded.has_value()) {
    OSTRAKA_ASSERT(decode(standby::encode(*decoded)) == decoded, "a message survives a round trip");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const base::ByteView input(reinterpret_cast<const char*>(data), size);
  round_trip(input, standby::decode_data_request);
  round_trip(input, standby::decode_pull_reply);
  round_trip(input, standby::decode_copy_reply);
  round_trip(input, standby::decode_progress);
  round_trip(input, standby::decode_group_copies);
  round_trip(input, standby::decode_confirmation);
  static_cast<void>(standby::decode_copy_timestamp(input));
  return 0;
}
