#include "gateway/resp/script/idempotency_record.h"

#include "base/digest/sha1.h"

namespace ostraka::gateway::resp {
namespace {

constexpr std::string_view kFormat = "once:1:";
constexpr std::string_view kOtherUse =
    "ERR the idempotency key was used for another command or RESP version, or holds other data";
constexpr std::string_view kReplyDropped =
    "APPLIED the command has run with this idempotency key; its reply was too long to keep";

// Leaves out the keyspace's identifier, which changes when a database is resharded or restored.
std::string digest_of(const ScriptRequest& request) {
  const ScriptStep& step = request.steps.front();
  std::string text;
  base::Writer out(text);
  out.u8(request.protocol == codec::RespProtocol::resp3 ? 3 : 2);
  out.bytes(step.is_function ? step.text : step.digest);
  out.varint(step.keys);
  for (const base::ByteView word : step.args) {
    out.bytes(word);
  }
  return base::sha1_hex(text);
}

}  // namespace

IdempotencyRecord::IdempotencyRecord(const ScriptRequest& request, ScriptClient& client,
                                     std::size_t value_bytes_max)
    : request_(request),
      client_(client),
      value_bytes_max_(value_bytes_max),
      header_(std::string(kFormat) + digest_of(request)),
      seconds_(std::to_string(request.once->seconds)),
      step_{.database = request.steps.front().database} {}

std::optional<std::string> IdempotencyRecord::find_reply() {
  step_.args = {"GET", request_.once->key};
  std::string found;
  client_.run(step_, codec::RespProtocol::resp2, found);
  if (client_.is_waiting() || found.starts_with("$-1")) {
    return std::nullopt;
  }
  if (!found.starts_with('$')) {
    return found.starts_with("-WRONGTYPE") ? error(kOtherUse) : found;
  }
  constexpr std::size_t kLineEnd = 2;
  const std::size_t begin = found.find('\n') + 1;
  const base::ByteView value = base::ByteView(found).substr(begin, found.size() - begin - kLineEnd);
  if (!value.starts_with(header_)) {
    return error(kOtherUse);
  }
  return value == header_ ? error(kReplyDropped) : std::string(value.substr(header_.size()));
}

void IdempotencyRecord::store_reply(base::ByteView reply) {
  const bool fits =
      reply.size() <= kReplyBytesMax && header_.size() + reply.size() <= value_bytes_max_;
  value_ = header_ + std::string(fits ? reply : base::ByteView());
  step_.args = {"SET", request_.once->key, value_, "EX", seconds_};
  // If the write fails, the state has failed, and discards the command's writes too.
  std::string ignored;
  client_.run(step_, codec::RespProtocol::resp2, ignored);
}

std::string IdempotencyRecord::error(std::string_view text) const {
  std::string reply;
  codec::RespWriter(reply, request_.protocol).error(text);
  return reply;
}

}  // namespace ostraka::gateway::resp
