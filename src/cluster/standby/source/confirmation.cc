#include "cluster/standby/source/confirmation.h"

#include "cluster/link/versioned_key.h"

#include <cstdint>

namespace ostraka::standby {
namespace {

constexpr std::uint8_t kConfirmationFormat = 1;

}  // namespace

std::string encode(const Confirmation& confirmation) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kConfirmationFormat);
  out.u64(confirmation.pair.id);
  out.varint(confirmation.pair.term);
  out.i64(confirmation.applied);
  out.u32(confirmation.consistent_below.value());
  return encoded;
}

base::Result<Confirmation> decode_confirmation(base::ByteView encoded) {
  if (encoded.empty()) {
    return Confirmation();
  }
  base::Reader in(encoded);
  if (in.u8() != kConfirmationFormat) {
    return base::fail(base::ErrorCode::format_unknown, "the standby's confirmation");
  }
  const Confirmation confirmation{.pair = {.id = in.u64(), .term = in.varint()},
                                  .applied = in.i64(),
                                  .consistent_below = model::KeyspaceId(in.u32())};
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "the standby's confirmation");
  }
  return confirmation;
}

codec::CommandBuilder confirmation_read_command() { return link::versioned_read(kConfirmationKey); }

base::Result<Confirmation> confirmation_of_results(base::ByteView results) {
  OSTRAKA_ASSIGN(const link::VersionedValue stored, link::versioned_value_of(std::string(results)));
  return decode_confirmation(stored.value);
}

}  // namespace ostraka::standby
