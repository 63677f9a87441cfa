#include "cluster/standby/roles/control_messages.h"

#include "cluster/membership/members.h"
#include "cluster/membership/wildcard_address.h"
#include "cluster/standby/encoded_lists.h"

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

}  // namespace

std::string encode(const ControlRequest& request) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(static_cast<std::uint8_t>(request.kind));
  out.u8(kControlFormat);
  out.u64(request.pair.id);
  out.varint(request.pair.term);
  out.varint(request.attempt);
  write_takeover(request.takeover, out);
  const FollowRequest& follow = request.follow;
  out.u64(follow.proposed_id);
  write_items(follow.addresses, out);
  out.u8(follow.are_addresses_default ? 1 : 0);
  out.i64(follow.retention_ms);
  out.u8(follow.may_erase ? 1 : 0);
  out.u8(follow.needs_copy ? 1 : 0);
  out.u8(follow.skips_unsupported ? 1 : 0);
  return encoded;
}

base::Result<ControlRequest> decode_control_request(base::ByteView encoded) {
  base::Reader in(encoded);
  const std::uint8_t kind = in.u8();
  if (in.u8() != kControlFormat || kind < std::to_underlying(ControlKind::hello) ||
      kind > std::to_underlying(ControlKind::inventory)) {
    return base::fail(base::ErrorCode::format_unknown, "control request");
  }
  ControlRequest request{.kind = static_cast<ControlKind>(kind),
                         .pair = {.id = in.u64(), .term = in.varint()},
                         .attempt = in.varint(),
                         .takeover = read_takeover(in),
                         .follow = {.proposed_id = in.u64(),
                                    .addresses = read_items<std::string>(in),
                                    .are_addresses_default = in.u8() != 0,
                                    .retention_ms = in.i64(),
                                    .may_erase = in.u8() != 0,
                                    .needs_copy = in.u8() != 0,
                                    .skips_unsupported = in.u8() != 0}};
  if (!in.finished() || !has_valid_fields(request)) {
    return base::fail(base::ErrorCode::malformed, "control request");
  }
  return request;
}

std::string encode(const ControlReply& reply) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kControlFormat);
  out.u64(reply.pair.id);
  out.varint(reply.pair.term);
  out.i64(reply.timestamp);
  out.i64(reply.milliseconds);
  out.bytes(reply.text);
  return encoded;
}

base::Result<ControlReply> decode_control_reply(base::ByteView encoded) {
  base::Reader in(encoded);
  if (in.u8() != kControlFormat) {
    return base::fail(base::ErrorCode::format_unknown, "control reply");
  }
  ControlReply reply{.pair = {.id = in.u64(), .term = in.varint()},
                     .timestamp = in.i64(),
                     .milliseconds = in.i64(),
                     .text = std::string(in.bytes())};
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "control reply");
  }
  return reply;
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
