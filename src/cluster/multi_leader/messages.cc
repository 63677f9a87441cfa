#include "cluster/multi_leader/messages.h"

#include "base/wire.h"
#include "codec/multi_leader/sites.h"
#include "codec/multi_leader/steps.h"

#include <algorithm>

namespace ostraka::multi_leader {
namespace {

constexpr std::uint8_t kPullFormat = 1;

void pull_format_layout(wire::Io& io) {
  std::uint8_t format = kPullFormat;
  io.u8(format);
  if (format != kPullFormat) {
    io.fail({base::ErrorCode::format_unknown, "a site runs a later release"});
  }
}

void pull_request_layout(wire::Io& io, PullRequest& m) {
  pull_format_layout(io);
  io.bytes(m.keyspace);
  codec::sites_layout(io, m.sites);
  io.bytes(m.source);
  io.u64(m.session);
  position_layout(io, m.start);
}

void behind_ms_layout(wire::Io& io, std::int64_t& m) {
  std::int64_t clamped = std::clamp<std::int64_t>(m, 0, 0xffff'ffff);
  io.u32(io.is_decoding() ? m : clamped);
}

void pull_reply_layout(wire::Io& io, PullReply& m) {
  pull_format_layout(io);
  io.varint(m.sequence);
  position_layout(io, m.after);
  position_layout(io, m.until);
  io.optional(m.behind_ms, behind_ms_layout);
  acknowledgements_layout(io, m.knowledge.acknowledged);
  site_timestamp_layout(io, m.knowledge.valid_from);
  io.bytes(m.cells);
  if (io.is_decoding()) {
    io.check(codec::decode_cells(m.cells).has_value());
  }
}

}  // namespace

std::string encode(const PullRequest& request) {
  return wire::encode(request, pull_request_layout);
}

base::Result<PullRequest> decode_pull_request(base::ByteView bytes) {
  return wire::decode(bytes, pull_request_layout, "request of a site");
}

std::string encode(const PullReply& reply) { return wire::encode(reply, pull_reply_layout); }

base::Result<PullReply> decode_pull_reply(base::ByteView bytes) {
  return wire::decode(bytes, pull_reply_layout, "reply of a site");
}

}  // namespace ostraka::multi_leader
