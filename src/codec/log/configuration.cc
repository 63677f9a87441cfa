#include "codec/log/configuration.h"

#include "base/assert.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <vector>

namespace ostraka::codec {
namespace {

constexpr std::uint8_t kFormatVersion = 1;
constexpr std::uint8_t kFormatWithNextId = 2;
// Since cluster version 6: the next ID may be 0, and each member is followed by its role.
constexpr std::uint8_t kFormatWithRoles = 3;
// id, incarnation, two empty strings
constexpr std::size_t kMemberBytesMin = 1 + 8 + 1 + 1;

void write_members(const std::vector<model::Member>& members, bool has_roles,
                   base::Writer& writer) {
  writer.varint(members.size());
  model::NodeId previous;
  bool first = true;
  for (const model::Member& member : members) {
    OSTRAKA_ASSERT(first || member.id > previous, "members are sorted by id, each once");
    first = false;
    previous = member.id;
    writer.varint(member.id.value());
    writer.u64(member.incarnation.value());
    writer.bytes(member.name);
    writer.bytes(member.peer_address);
    if (has_roles) {
      writer.u8(member.is_log_only ? 1 : 0);
    }
  }
}

void read_members(base::Reader& reader, bool has_roles, std::vector<model::Member>& members) {
  const std::uint64_t count = reader.varint();
  if (count > reader.remaining() / kMemberBytesMin) {
    reader.mark_bad();
    return;
  }
  members.reserve(static_cast<std::size_t>(count));
  for (std::uint64_t i = 0; i < count && reader.ok(); ++i) {
    const std::uint64_t id = reader.varint();
    const model::Incarnation incarnation(reader.u64());
    const base::ByteView name = reader.bytes();
    const base::ByteView address = reader.bytes();
    const std::uint8_t role = has_roles ? reader.u8() : 0;
    if (role > 1 || id > std::numeric_limits<model::NodeId::rep>::max()) {
      reader.mark_bad();
      return;
    }
    const model::NodeId node(static_cast<model::NodeId::rep>(id));
    if (!members.empty() && node <= members.back().id) {
      reader.mark_bad();
      return;
    }
    members.push_back({node, incarnation, std::string(name), std::string(address), role == 1});
  }
}

}  // namespace

void encode_configuration(const model::Configuration& configuration, std::string& out) {
  base::Writer writer(out);
  const bool has_roles = std::ranges::any_of(
      std::array{&configuration.voters, &configuration.voters_outgoing, &configuration.learners},
      [](const auto* members) {
        return std::ranges::any_of(*members, &model::Member::is_log_only);
      });
  const bool has_next_id = has_roles || !configuration.next_id.is_none();
  writer.u8(has_roles ? kFormatWithRoles : has_next_id ? kFormatWithNextId : kFormatVersion);
  if (has_next_id) {
    writer.varint(configuration.next_id.value());
  }
  write_members(configuration.voters, has_roles, writer);
  write_members(configuration.voters_outgoing, has_roles, writer);
  write_members(configuration.learners, has_roles, writer);
}

base::Result<model::Configuration> decode_configuration(base::ByteView encoded) {
  base::Reader reader(encoded);
  const std::uint8_t version = reader.u8();
  if (!reader.ok()) {
    return base::fail(base::ErrorCode::malformed, "configuration: empty");
  }
  if (version < kFormatVersion || version > kFormatWithRoles) {
    return base::fail(base::ErrorCode::format_unknown, "configuration: format version");
  }
  model::Configuration configuration;
  const bool has_roles = version == kFormatWithRoles;
  if (version >= kFormatWithNextId) {
    const std::uint64_t next_id = reader.varint();
    if ((next_id == 0 && !has_roles) || next_id > std::numeric_limits<model::NodeId::rep>::max()) {
      reader.mark_bad();
    }
    configuration.next_id = model::NodeId(static_cast<model::NodeId::rep>(next_id));
  }
  read_members(reader, has_roles, configuration.voters);
  read_members(reader, has_roles, configuration.voters_outgoing);
  read_members(reader, has_roles, configuration.learners);
  if (!reader.finished()) {
    return base::fail(base::ErrorCode::malformed, "configuration");
  }
  return configuration;
}

}  // namespace ostraka::codec
