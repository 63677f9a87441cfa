#include "codec/cluster/access.h"

#include "codec/cluster/keyspace_record.h"

#include <memory>
#include <utility>

namespace ostraka::codec {
namespace {

constexpr std::uint8_t kAccessFormat = 1;
constexpr std::uint8_t kAccessFormatWithGenerations = 2;

}  // namespace

std::string encode_access(const Access& access) {
  std::string out;
  base::Writer writer(out);
  writer.u8(access.generations.empty() ? kAccessFormat : kAccessFormatWithGenerations);
  writer.varint(access.serial);
  writer.varint(access.users.size());
  for (const auto& [name, rules] : access.users) {
    writer.bytes(name);
    writer.bytes(rules);
  }
  writer.varint(access.certificates.size());
  for (const MemberCertificate& certificate : access.certificates) {
    writer.varint(certificate.node.value());
    writer.bytes(certificate.name);
    writer.bytes(certificate.fingerprint);
    writer.u8(certificate.is_revoked ? 1 : 0);
  }
  for (const auto& [name, generation] : access.generations) {
    writer.bytes(name);
    writer.varint(generation);
  }
  return out;
}

base::Result<Access> decode_access(base::ByteView encoded) {
  base::Reader in(encoded);
  const std::uint8_t version = in.u8();
  if (in.ok() && version != kAccessFormat && version != kAccessFormatWithGenerations) {
    return base::fail(base::ErrorCode::format_unknown, "the record of users and certificates");
  }
  Access access{.serial = in.varint()};
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const std::string name(in.bytes());
    access.users[name] = in.bytes();
  }
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    access.certificates.push_back({.node = read_id<model::NodeId>(in),
                                   .name = std::string(in.bytes()),
                                   .fingerprint = std::string(in.bytes()),
                                   .is_revoked = in.u8() != 0});
  }
  while (version == kAccessFormatWithGenerations && in.ok() && in.remaining() > 0) {
    const std::string name(in.bytes());
    access.generations[name] = in.varint();
  }
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "the record of users and certificates");
  }
  return access;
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
