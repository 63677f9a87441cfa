#include "cluster/standby/roles/role_state.h"

#include "base/wire.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr std::uint8_t kRoleStateFormat = 1;
constexpr std::uint8_t kRoleStateFormatExtended = 2;
constexpr std::uint8_t kRoleStateFormatWeakened = 3;

void promotion_layout(wire::Io& io, Promotion& m) {
  pair_id_layout(io, m.pair);
  takeover_layout(io, m.takeover);
  io.list(m.dropped, wire::kBytes);
  io.list(m.old_primary, wire::kBytes);
  io.u8(m.is_old_primary_fenced);
  io.u8(m.is_forced);
}

void lost_writes_layout(wire::Io& io, LostWrites& m) {
  io.u32(m.node);
  io.bytes(m.file);
  io.varint(m.changes);
  io.bytes(m.incomplete_because);
  io.list(m.missing_keyspaces, wire::kBytes);
}

void weakened_keyspace_layout(wire::Io& io, WeakenedKeyspace& m) {
  io.u8(m.wanted_synchronous);
  io.u8(m.wanted_replicas);
  io.u8(m.synchronous);
  io.u8(m.replicas);
}

void role_state_layout(wire::Io& io, RoleState& m) {
  const bool is_extended = m.inventory.has_value() || !m.copied.empty() ||
                           (m.promotion.has_value() && !m.promotion->retained.empty());
  const std::uint8_t format =
      io.format(!m.weakened.empty() ? kRoleStateFormatWeakened
                : is_extended       ? kRoleStateFormatExtended
                                    : kRoleStateFormat,
                {kRoleStateFormat, kRoleStateFormatExtended, kRoleStateFormatWeakened});
  io.varint(m.attempt);
  io.choice(m.step, SwitchoverStep::cancelling);
  io.u8(m.is_opening);
  io.optional(m.takeover, takeover_layout);
  io.optional(m.promotion, promotion_layout);
  io.optional(m.lost, lost_writes_layout);
  if (format >= kRoleStateFormatExtended) {
    io.optional(m.inventory, inventory_layout);
    io.list(m.copied, wire::kU64);
    if (m.promotion.has_value()) {
      io.list(m.promotion->retained, wire::kBytes, wire::kI64);
    }
  }
  if (format >= kRoleStateFormatWeakened) {
    io.list(m.weakened, wire::kU32, weakened_keyspace_layout);
  }
}

}  // namespace

void inventory_layout(wire::Io& io, Inventory& m) {
  io.list(m.stores, wire::kBytes);
  io.list(m.own_keyspaces, wire::kBytes, wire::kU32);
  io.list(m.excluded, wire::kBytes);
}

void takeover_layout(wire::Io& io, Takeover& m) {
  io.i64(m.timestamp);
  io.list(m.old_parts, wire::kU32);
  io.list(m.new_parts, wire::kU32);
  io.i64(m.applied);
  io.u8(m.is_damaged);
}

model::StandbyRecord encode(const RoleRecord& record) {
  Pairing pairing = record.pairing;
  pairing.role_state =
      record.state == RoleState() ? "" : wire::encode(record.state, role_state_layout);
  return {.role = record.role, .pairing = pairing == Pairing() ? "" : encode(pairing)};
}

base::Result<RoleRecord> decode_role_record(const model::StandbyRecord& stored) {
  RoleRecord record{.role = stored.role};
  OSTRAKA_ASSIGN(record.pairing, decode_pairing(stored.pairing));
  if (const std::string state = std::exchange(record.pairing.role_state, {}); !state.empty()) {
    OSTRAKA_ASSIGN(record.state, wire::decode(state, role_state_layout, "role state"));
  }
  if ((record.role == model::ClusterRole::promoting && !record.state.promotion.has_value()) ||
      (record.role == model::ClusterRole::fenced && !record.state.takeover.has_value())) {
    return base::fail(base::ErrorCode::malformed, "the role state does not fit the role");
  }
  return record;
}

const char* name_of(model::ClusterRole role) {
  switch (role) {
    case model::ClusterRole::primary:
      return "primary";
    case model::ClusterRole::standby:
      return "standby";
    case model::ClusterRole::demoting:
      return "demoting";
    case model::ClusterRole::promoting:
      return "promoting";
    case model::ClusterRole::fenced:
      return "fenced";
  }
  return "unknown";
}

}  // namespace ostraka::standby
