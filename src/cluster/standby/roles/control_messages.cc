#include "cluster/standby/roles/control_messages.h"

#include "base/wire.h"
#include "cluster/membership/members.h"
#include "cluster/membership/wildcard_address.h"

#include <fmt/format.h>

#include <algorithm>

namespace ostraka::standby {
namespace {

constexpr std::uint8_t kControlFormat = 1;
constexpr std::size_t kPeerAddressBytesMax = 261;  // a DNS name and a port

bool is_dialable(const std::string& address) {
  // Addresses appear in logs and in INFO, where a line break would start a new field.
  const auto is_visible = [](char each) { return each > ' ' && each <= '~'; };
  return address.size() <= kPeerAddressBytesMax && std::ranges::all_of(address, is_visible) &&
         cluster::is_valid_address(address) && !address.ends_with(":0") &&
         !cluster::is_wildcard(address);
}

bool has_valid_fields(const ControlRequest& request) {
  const Takeover& takeover = request.takeover;
  const FollowRequest& follow = request.follow;
  switch (request.kind) {
    case ControlKind::follow:
      return follow.proposed_id != 0 && check_peer_addresses(follow.addresses, "").has_value() &&
             (follow.retention_ms == 0 || (follow.retention_ms >= kStandbyRetentionMsMin &&
                                           follow.retention_ms <= codec::kRetentionMsMax));
    case ControlKind::handover:
      return request.pair.id != 0 && takeover.timestamp > 0 &&
             takeover.old_parts.size() == takeover.new_parts.size();
    case ControlKind::fence:
      return request.pair.id != 0 && takeover.timestamp >= 0;
    case ControlKind::hello:
    case ControlKind::demote:
    case ControlKind::cancel:
    case ControlKind::inventory:
      break;
  }
  return request.pair.id != 0;
}

void follow_request_layout(wire::Io& io, FollowRequest& m) {
  io.u64(m.proposed_id);
  io.list(m.addresses, wire::kBytes);
  io.u8(m.are_addresses_default);
  io.i64(m.retention_ms);
  io.u8(m.may_erase);
  io.u8(m.needs_copy);
  io.u8(m.skips_unsupported);
}

void control_request_layout(wire::Io& io, ControlRequest& m) {
  io.u8(m.kind);
  io.format(kControlFormat);
  io.check_known(m.kind >= ControlKind::hello && m.kind <= ControlKind::inventory);
  pair_id_layout(io, m.pair);
  io.varint(m.attempt);
  takeover_layout(io, m.takeover);
  follow_request_layout(io, m.follow);
  io.check(has_valid_fields(m));
}

void control_reply_layout(wire::Io& io, ControlReply& m) {
  io.format(kControlFormat);
  pair_id_layout(io, m.pair);
  io.i64(m.timestamp);
  io.i64(m.milliseconds);
  io.bytes(m.text);
}

}  // namespace

std::string encode(const ControlRequest& request) {
  return wire::encode(request, control_request_layout);
}

base::Result<ControlRequest> decode_control_request(base::ByteView encoded) {
  return wire::decode(encoded, control_request_layout, "control request");
}

std::string encode(const ControlReply& reply) { return wire::encode(reply, control_reply_layout); }

base::Result<ControlReply> decode_control_reply(base::ByteView encoded) {
  return wire::decode(encoded, control_reply_layout, "control reply");
}

base::Status check_peer_addresses(const std::vector<std::string>& addresses, const char* what) {
  if (addresses.empty() || addresses.size() > kPeerAddressesMax ||
      !std::ranges::all_of(addresses, is_dialable)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("'{}' must list 1 to {} Redis addresses, each as HOST:PORT", what,
                                  kPeerAddressesMax));
  }
  return {};
}

}  // namespace ostraka::standby
