#include "gateway/resp/consistency/session_token.h"

#include "base/hash.h"
#include "base/text/base64.h"

#include <optional>

namespace ostraka::gateway::resp {
namespace {

constexpr std::uint8_t kTokenFormat = 1;
constexpr std::size_t kTokenChecksumBytes = 4;

std::optional<std::string> token_bytes(base::ByteView text) {
  const std::string bytes = base::decode_base64(text).value_or("");
  // Rejects non-canonical text: the checksum does not cover the trailing padding bits.
  return base::to_base64_url(bytes) == text ? std::optional(bytes) : std::nullopt;
}

std::uint32_t token_checksum(base::ByteView bytes) {
  return static_cast<std::uint32_t>(base::hash64(bytes));
}

}  // namespace

std::string encode_token(const SessionToken& token) {
  std::string bytes;
  base::Writer out(bytes);
  out.u8(kTokenFormat);
  out.u64(token.cluster);
  out.u64(token.process);
  out.i64(token.seen_by.as_nanoseconds());
  out.i64(token.wrote_at.as_milliseconds());
  out.varint(token.last_read.shard.value());
  out.varint(token.last_read.term.value());
  out.varint(token.last_read.index.value());
  out.u32(token_checksum(bytes));
  return base::to_base64_url(bytes);
}

base::Result<SessionToken> decode_token(base::ByteView text) {
  const std::optional<std::string> bytes =
      text.size() <= kSessionTokenCharactersMax ? token_bytes(text) : std::nullopt;
  if (!bytes.has_value() || bytes->size() <= kTokenChecksumBytes) {
    return base::fail(base::ErrorCode::malformed, "session token");
  }
  base::Reader whole(*bytes);
  const base::ByteView body = whole.raw(bytes->size() - kTokenChecksumBytes);
  if (whole.u32() != token_checksum(body)) {
    return base::fail(base::ErrorCode::malformed, "session token");
  }
  base::Reader in(body);
  if (in.u8() != kTokenFormat) {
    return base::fail(base::ErrorCode::format_unknown, "session token");
  }
  SessionToken token;
  token.cluster = in.u64();
  token.process = in.u64();
  token.seen_by = base::Instant::from_nanoseconds(in.i64());
  token.wrote_at = base::WallTime::from_milliseconds(in.i64());
  token.last_read.shard = model::ShardId(in.varint());
  token.last_read.term = model::Term(in.varint());
  token.last_read.index = model::LogIndex(in.varint());
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "session token");
  }
  return token;
}

}  // namespace ostraka::gateway::resp
