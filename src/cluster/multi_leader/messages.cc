#include "cluster/multi_leader/messages.h"

#include "codec/multi_leader/sites.h"
#include "codec/multi_leader/steps.h"

#include <algorithm>

namespace ostraka::multi_leader {
namespace {

constexpr std::uint8_t kPullFormat = 1;

base::Status check_pull_format(base::Reader& in) {
  if (in.u8() != kPullFormat && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "a site runs a later release");
  }
  return {};
}

}  // namespace

std::string encode(const PullRequest& request) {
  std::string bytes;
  base::Writer out(bytes);
  out.u8(kPullFormat);
  out.bytes(request.keyspace);
  codec::write_sites(request.sites, out);
  out.bytes(request.source);
  out.u64(request.session);
  write_position(request.start, out);
  return bytes;
}

base::Result<PullRequest> decode_pull_request(base::ByteView bytes) {
  base::Reader in(bytes);
  OSTRAKA_TRY(check_pull_format(in));
  PullRequest request{.keyspace = std::string(in.bytes()),
                      .sites = codec::read_sites(in),
                      .source = std::string(in.bytes()),
                      .session = in.u64(),
                      .start = read_position(in)};
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "request of a site");
  }
  return request;
}

std::string encode(const PullReply& reply) {
  std::string bytes;
  base::Writer out(bytes);
  out.u8(kPullFormat);
  out.varint(reply.sequence);
  write_position(reply.after, out);
  write_position(reply.until, out);
  out.u8(reply.behind_ms.has_value() ? 1 : 0);
  if (reply.behind_ms.has_value()) {
    out.u32(static_cast<std::uint32_t>(std::clamp<std::int64_t>(*reply.behind_ms, 0, 0xffff'ffff)));
  }
  write_acknowledgements(reply.knowledge.acknowledged, out);
  out.i64(reply.knowledge.valid_from);
  out.bytes(reply.cells);
  return bytes;
}

base::Result<PullReply> decode_pull_reply(base::ByteView bytes) {
  base::Reader in(bytes);
  OSTRAKA_TRY(check_pull_format(in));
  PullReply reply{.sequence = in.varint(),
                  .after = read_position(in),
                  .until = read_position(in),
                  .behind_ms = in.u8() != 0 ? std::optional<std::int64_t>(in.u32()) : std::nullopt,
                  .knowledge = {.acknowledged = read_acknowledgements(in),
                                .valid_from = read_site_timestamp(in)},
                  .cells = std::string(in.bytes())};
  if (!in.finished() || !codec::decode_cells(reply.cells).has_value()) {
    return base::fail(base::ErrorCode::malformed, "reply of a site");
  }
  return reply;
}

}  // namespace ostraka::multi_leader
