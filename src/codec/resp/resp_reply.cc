#include "codec/resp/resp_reply.h"

#include "codec/resp/resp_number.h"

#include <optional>
#include <utility>

namespace ostraka::codec {
namespace {

constexpr base::ByteView kReplyLineEnd = "\r\n";

RespParse parse_token_number(RespToken& token, std::int64_t min, std::size_t max) {
  const std::optional<std::int64_t> number = parse_resp_integer(token.text);
  if (!number.has_value() || *number < min) {
    return RespParse::malformed;
  }
  token.number = *number;
  return std::cmp_greater(*number, max) ? RespParse::too_large : RespParse::complete;
}

RespParse parse_token_line(RespToken& token, std::size_t length_max) {
  constexpr std::int64_t kFormatBytes = base::ByteView("txt:").size();
  switch (token.type) {
    case RespType::status:
    case RespType::error:
    case RespType::null:
    case RespType::boolean:
    case RespType::number:
    case RespType::big_number:
      return RespParse::complete;
    case RespType::integer:
      return parse_token_number(token, INT64_MIN, SIZE_MAX);
    case RespType::bulk:
    case RespType::array:
      return parse_token_number(token, -1, length_max);
    case RespType::verbatim:
      return parse_token_number(token, kFormatBytes, length_max);
    case RespType::map:
    case RespType::set:
    case RespType::push:
      return parse_token_number(token, 0, length_max);
  }
  return RespParse::malformed;
}

}  // namespace

RespParse take_resp_header(base::ByteView& in, RespToken& token, RespReplyLimits limits) {
  const std::size_t end = in.substr(0, limits.line_bytes_max).find(kReplyLineEnd);
  if (end == base::ByteView::npos) {
    return in.size() < limits.line_bytes_max ? RespParse::incomplete : RespParse::malformed;
  }
  if (end == 0) {
    return RespParse::malformed;
  }
  token = {.type = static_cast<RespType>(in.front()), .text = in.substr(1, end - 1)};
  const RespParse parsed = parse_token_line(token, limits.length_max);
  if (parsed == RespParse::complete) {
    in.remove_prefix(end + kReplyLineEnd.size());
  }
  return parsed;
}

RespParse take_resp_token(base::ByteView& in, RespToken& token, RespReplyLimits limits) {
  base::ByteView rest = in;
  if (const RespParse parsed = take_resp_header(rest, token, limits);
      parsed != RespParse::complete) {
    return parsed;
  }
  if ((token.type == RespType::bulk || token.type == RespType::verbatim) && !token.is_null()) {
    const auto size = static_cast<std::size_t>(token.number);
    if (rest.size() < size + kReplyLineEnd.size()) {
      return RespParse::incomplete;
    }
    if (!rest.substr(size).starts_with(kReplyLineEnd)) {
      return RespParse::malformed;
    }
    token.text = rest.substr(0, size);
    rest.remove_prefix(size + kReplyLineEnd.size());
  }
  in = rest;
  return RespParse::complete;
}

}  // namespace ostraka::codec
