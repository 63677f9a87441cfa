#include "cluster/rpc/admin_frame.h"

#include "base/wire.h"
#include "codec/log/configuration.h"
#include "codec/peer/peer_frame_greeting.h"

namespace ostraka::cluster {

namespace {

constexpr std::size_t kTextMax = 1U << 20;
// Enough to list some 40,000 shards, and half of what a control connection may queue.
constexpr std::size_t kReplyTextMax = 8U << 20;

void admin_request_layout(wire::Io& io, AdminRequest& m) {
  io.u64(m.id);
  io.u8(m.op);
  io.bytes(m.name);
  io.bytes(m.address);
  io.check(m.name.size() <= kTextMax && m.address.size() <= kTextMax);
  io.u64(m.incarnation);
  if (io.has_more(m.engine != 0)) {
    io.u8(m.engine);
  }
  io.check(!io.has_more(false));
  if (m.op < AdminOp::status || m.op > AdminOp::tables) {
    io.fail({base::ErrorCode::unsupported, "administrative request of a later version"});
  }
}

void admin_reply_layout(wire::Io& io, AdminReply& m) {
  io.u64(m.id);
  io.u16(m.error);
  io.bytes(m.text);
  io.check(m.text.size() <= kReplyTextMax);
}

void join_reply_layout(wire::Io& io, JoinReply& m) {
  io.u16(m.error);
  io.bytes(m.text);
  io.bytes(m.redirect);
  io.check(m.text.size() <= kTextMax && m.redirect.size() <= kTextMax);
  io.u64(m.cluster);
  io.u32(m.node);
  io.nested(m.members, codec::encode_configuration, codec::decode_configuration);
  if (io.has_more(m.engine != codec::kPeerEngineRaft)) {
    io.u8(m.engine);
  }
}

}  // namespace

std::string encode(const AdminRequest& request) {
  return wire::encode(request, admin_request_layout);
}

base::Result<AdminRequest> decode_admin_request(base::ByteView body) {
  return wire::decode(body, admin_request_layout, "administrative request");
}

std::string encode(const AdminReply& reply) {
  // The receiver would drop the frame, and report after its timeout that the leader is silent.
  if (reply.text.size() > kReplyTextMax) {
    return encode(AdminReply{
        .id = reply.id,
        .error = static_cast<std::uint16_t>(base::ErrorCode::too_large),
        .text = "the reply is too large to be forwarded; ask the leader of the meta shard"});
  }
  return wire::encode(reply, admin_reply_layout);
}

base::Result<AdminReply> decode_admin_reply(base::ByteView body) {
  return wire::decode(body, admin_reply_layout, "administrative reply");
}

std::string encode(const JoinReply& reply) { return wire::encode(reply, join_reply_layout); }

base::Result<JoinReply> decode_join_reply(base::ByteView body) {
  return wire::decode(body, join_reply_layout, "reply to a request to join");
}

}  // namespace ostraka::cluster
