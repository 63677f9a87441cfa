#include "cluster/standby/roles/role_state.h"

#include "cluster/standby/encoded_lists.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr std::uint8_t kRoleStateFormat = 1;
constexpr std::uint8_t kRoleStateFormatExtended = 2;

void write_promotion(const Promotion& promotion, base::Writer& out) {
  out.u64(promotion.pair.id);
  out.varint(promotion.pair.term);
  write_takeover(promotion.takeover, out);
  write_items(promotion.dropped, out);
  write_items(promotion.old_primary, out);
  out.u8(promotion.is_old_primary_fenced ? 1 : 0);
  out.u8(promotion.is_forced ? 1 : 0);
}

Promotion read_promotion(base::Reader& in) {
  return {.pair = {.id = in.u64(), .term = in.varint()},
          .takeover = read_takeover(in),
          .dropped = read_items<std::string>(in),
          .old_primary = read_items<std::string>(in),
          .is_old_primary_fenced = in.u8() != 0,
          .is_forced = in.u8() != 0};
}

void write_lost_writes(const LostWrites& lost, base::Writer& out) {
  out.u32(lost.node.value());
  out.bytes(lost.file);
  out.varint(lost.changes);
  out.bytes(lost.incomplete_because);
  write_items(lost.missing_keyspaces, out);
}

LostWrites read_lost_writes(base::Reader& in) {
  return {.node = model::NodeId(in.u32()),
          .file = std::string(in.bytes()),
          .changes = in.varint(),
          .incomplete_because = std::string(in.bytes()),
          .missing_keyspaces = read_items<std::string>(in)};
}

template <typename Value>
void write_if_present(const std::optional<Value>& value, void (*write)(const Value&, base::Writer&),
                      base::Writer& out) {
  out.u8(value.has_value() ? 1 : 0);
  if (value.has_value()) {
    write(*value, out);
  }
}

template <typename Value>
std::optional<Value> read_if_present(Value (*read)(base::Reader&), base::Reader& in) {
  return in.u8() != 0 ? std::optional(read(in)) : std::nullopt;
}

void write_role_extension(const RoleState& state, base::Writer& out) {
  write_if_present(state.inventory, write_inventory, out);
  write_items(state.copied, out);
  if (state.promotion.has_value()) {
    out.varint(state.promotion->retained.size());
    for (const auto& [name, applied] : state.promotion->retained) {
      out.bytes(name);
      out.i64(applied);
    }
  }
}

void read_role_extension(base::Reader& in, RoleState& state) {
  state.inventory = read_if_present(read_inventory, in);
  state.copied = read_items<std::uint64_t>(in);
  if (state.promotion.has_value()) {
    for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
      const std::string name(in.bytes());
      state.promotion->retained[name] = in.i64();
    }
  }
}

std::string encode_role_state(const RoleState& state) {
  std::string encoded;
  base::Writer out(encoded);
  const bool is_extended = state.inventory.has_value() || !state.copied.empty() ||
                           (state.promotion.has_value() && !state.promotion->retained.empty());
  out.u8(is_extended ? kRoleStateFormatExtended : kRoleStateFormat);
  out.varint(state.attempt);
  out.u8(static_cast<std::uint8_t>(state.step));
  out.u8(state.is_opening ? 1 : 0);
  write_if_present(state.takeover, write_takeover, out);
  write_if_present(state.promotion, write_promotion, out);
  write_if_present(state.lost, write_lost_writes, out);
  if (is_extended) {
    write_role_extension(state, out);
  }
  return encoded;
}

base::Result<RoleState> decode_role_state(base::ByteView encoded) {
  if (encoded.empty()) {
    return RoleState();
  }
  base::Reader in(encoded);
  const std::uint8_t format = in.u8();
  if (format != kRoleStateFormat && format != kRoleStateFormatExtended) {
    return base::fail(base::ErrorCode::format_unknown, "role state");
  }
  RoleState state{.attempt = in.varint(),
                  .step = static_cast<SwitchoverStep>(in.u8()),
                  .is_opening = in.u8() != 0,
                  .takeover = read_if_present(read_takeover, in),
                  .promotion = read_if_present(read_promotion, in),
                  .lost = read_if_present(read_lost_writes, in)};
  if (format == kRoleStateFormatExtended) {
    read_role_extension(in, state);
  }
  if (!in.finished() || state.step > SwitchoverStep::cancelling) {
    return base::fail(base::ErrorCode::malformed, "role state");
  }
  return state;
}

}  // namespace

void write_inventory(const Inventory& inventory, base::Writer& out) {
  write_items(inventory.stores, out);
  out.varint(inventory.own_keyspaces.size());
  for (const auto& [name, database] : inventory.own_keyspaces) {
    out.bytes(name);
    out.u32(database);
  }
  write_items(inventory.excluded, out);
}

Inventory read_inventory(base::Reader& in) {
  Inventory inventory{.stores = read_items<std::string>(in)};
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const std::string name(in.bytes());
    inventory.own_keyspaces[name] = in.u32();
  }
  inventory.excluded = read_items<std::string>(in);
  return inventory;
}

void write_takeover(const Takeover& takeover, base::Writer& out) {
  out.i64(takeover.timestamp);
  write_items(takeover.old_parts, out);
  write_items(takeover.new_parts, out);
  out.i64(takeover.applied);
  out.u8(takeover.is_damaged ? 1 : 0);
}

Takeover read_takeover(base::Reader& in) {
  return {.timestamp = in.i64(),
          .old_parts = read_items<model::KeyspaceId>(in),
          .new_parts = read_items<model::KeyspaceId>(in),
          .applied = in.i64(),
          .is_damaged = in.u8() != 0};
}

model::StandbyRecord encode(const RoleRecord& record) {
  Pairing pairing = record.pairing;
  pairing.role_state = record.state == RoleState() ? "" : encode_role_state(record.state);
  return {.role = record.role, .pairing = pairing == Pairing() ? "" : encode(pairing)};
}

base::Result<RoleRecord> decode_role_record(const model::StandbyRecord& stored) {
  RoleRecord record{.role = stored.role};
  OSTRAKA_ASSIGN(record.pairing, decode_pairing(stored.pairing));
  OSTRAKA_ASSIGN(record.state, decode_role_state(std::exchange(record.pairing.role_state, {})));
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
