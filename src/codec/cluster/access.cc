#include "codec/cluster/access.h"

#include "base/wire.h"

#include <memory>
#include <utility>

namespace ostraka::codec {
namespace {

constexpr std::uint8_t kAccessFormat = 1;
constexpr std::uint8_t kAccessFormatWithGenerations = 2;

void certificate_layout(wire::Io& io, MemberCertificate& m) {
  io.varint(m.node);
  io.bytes(m.name);
  io.bytes(m.fingerprint);
  io.u8(m.is_revoked);
}

void access_layout(wire::Io& io, Access& m) {
  const std::uint8_t format =
      io.format(m.generations.empty() ? kAccessFormat : kAccessFormatWithGenerations,
                {kAccessFormat, kAccessFormatWithGenerations});
  io.varint(m.serial);
  io.list(m.users, wire::kBytes, wire::kBytes);
  io.list(m.certificates, certificate_layout);
  if (format == kAccessFormatWithGenerations) {
    io.rest(m.generations, wire::kBytes, wire::kVarint);
  }
}

}  // namespace

std::string encode_access(const Access& access) { return wire::encode(access, access_layout); }

base::Result<Access> decode_access(base::ByteView encoded) {
  return wire::decode(encoded, access_layout, "the record of users and certificates");
}

base::Result<Access> access_of(const model::Directory& directory) {
  return directory.access.contents == nullptr ? Access()
                                              : decode_access(*directory.access.contents);
}

model::AccessRecord next_access_record(Access changed) {
  ++changed.serial;
  return {.contents = std::make_shared<const std::string>(encode_access(changed))};
}

}  // namespace ostraka::codec
