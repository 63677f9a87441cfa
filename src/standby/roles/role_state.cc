#include "standby/roles/role_state.h"

#include "standby/encoded_lists.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr std::uint8_t kRoleStateFormat = 1;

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

std::string encode_role_state(const RoleState& state) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kRoleStateFormat);
  out.varint(state.attempt);
  out.u8(static_cast<std::uint8_t>(state.step));
  out.u8(state.is_opening ? 1 : 0);
  write_if_present(state.takeover, write_takeover, out);
  write_if_present(state.promotion, write_promotion, out);
  write_if_present(state.lost, write_lost_writes, out);
  return encoded;
}

base::Result<RoleState> decode_role_state(base::ByteView encoded) {
  if (encoded.empty()) {
    return RoleState();
  }
  base::Reader in(encoded);
  if (in.u8() != kRoleStateFormat) {
    return base::fail(base::ErrorCode::format_unknown, "role state");
  }
  RoleState state{.attempt = in.varint(),
                  .step = static_cast<SwitchoverStep>(in.u8()),
                  .is_opening = in.u8() != 0,
                  .takeover = read_if_present(read_takeover, in),
                  .promotion = read_if_present(read_promotion, in),
                  .lost = read_if_present(read_lost_writes, in)};
  if (!in.finished() || state.step > SwitchoverStep::cancelling) {
    return base::fail(base::ErrorCode::malformed, "role state");
  }
  return state;
}

}  // namespace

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
