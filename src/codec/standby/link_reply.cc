#include "codec/standby/link_reply.h"

#include "codec/resp/resp_number.h"
#include "codec/resp/resp_reply.h"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

namespace ostraka::codec {
namespace {

using base::ErrorCode;

constexpr std::size_t kLinkLineBytesMax = 2 * kLinkErrorContextBytesMax;

// Replies that Redis defines and the error table lacks, by the beginning of their text. All of
// these refuse a request before it runs.
constexpr std::array<std::pair<base::ByteView, ErrorCode>, 6> kLinkRefusals{{
    {"NOAUTH", ErrorCode::unauthenticated},
    {"WRONGPASS", ErrorCode::unauthenticated},
    {"ERR Protocol error: unauthenticated", ErrorCode::unauthenticated},
    {"NOPERM", ErrorCode::permission_denied},
    {"ERR max number of clients", ErrorCode::busy},
    {"ERR Protocol error: invalid bulk length", ErrorCode::too_large},
}};

ErrorCode code_of_link_refusal(base::ByteView text) {
  if (text.starts_with(base::redis_prefix_of(ErrorCode::no_leader))) {
    return ErrorCode::no_leader;
  }
  // A node that is starting or was removed uses the same prefix.
  if (text.starts_with(base::redis_prefix_of(ErrorCode::shutting_down))) {
    return ErrorCode::busy;
  }
  const auto* const refusal = std::ranges::find_if(
      kLinkRefusals, [text](const auto& each) { return text.starts_with(each.first); });
  return refusal == kLinkRefusals.end() ? ErrorCode::unknown_outcome : refusal->second;
}

std::string link_context_of(base::ByteView text) {
  std::string context(text.substr(0, kLinkErrorContextBytesMax));
  std::ranges::replace_if(
      context, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; }, ' ');
  return context;
}

// Another protocol may never send the line end for which the parser waits.
bool may_begin_link_reply(base::ByteView bytes) {
  const std::size_t end = bytes.find('\n');
  return bytes.empty() || (base::ByteView("+-$").contains(bytes.front()) &&
                           (end == base::ByteView::npos || bytes.substr(0, end).ends_with('\r')));
}

std::unexpected<base::Error> not_a_link_reply() {
  return base::fail(ErrorCode::malformed, "the reply is not from the Redis port of a node");
}

}  // namespace

std::string link_error_text(const base::Error& error) {
  return std::string(kLinkErrorPrefix) + std::to_string(std::to_underlying(error.code)) + " " +
         link_context_of(error.context);
}

base::Error link_error_of(base::ByteView text) {
  if (text.starts_with(kLinkErrorPrefix)) {
    const base::ByteView rest = text.substr(kLinkErrorPrefix.size());
    const std::size_t space = std::min(rest.find(' '), rest.size());
    const std::uint64_t number = parse_resp_unsigned(rest.substr(0, space)).value_or(0);
    const auto code = base::error_code_from(static_cast<std::uint16_t>(
        std::min<std::uint64_t>(number, std::numeric_limits<std::uint16_t>::max())));
    // A later release may have more codes, and this one cannot tell whether they are definite.
    return {code.value_or(ErrorCode::unknown_outcome),
            link_context_of(rest.substr(std::min(space + 1, rest.size())))};
  }
  if (text.starts_with("ERR unknown command")) {  // the text goes on to quote the request
    return {ErrorCode::unsupported, "the server cannot replicate to another cluster: upgrade it"};
  }
  return {code_of_link_refusal(text), link_context_of(text)};
}

base::Result<std::optional<LinkReply>> LinkReplyReader::read(base::ByteView bytes) {
  received_.append(bytes);
  if (!may_begin_link_reply(received_)) {
    return not_a_link_reply();
  }
  base::ByteView rest = received_;
  RespToken token;
  const RespParse parsed = take_resp_token(
      rest, token, {.line_bytes_max = kLinkLineBytesMax, .length_max = bulk_bytes_max_});
  if (parsed == RespParse::incomplete) {
    return std::nullopt;
  }
  if (parsed == RespParse::too_large) {
    return base::fail(ErrorCode::too_large,
                      "a reply of " + std::to_string(token.number) + " bytes");
  }
  if (parsed == RespParse::malformed || token.is_null() || !rest.empty()) {
    return not_a_link_reply();
  }
  // In place, because a copy would double the memory of a large reply.
  received_.erase(0, static_cast<std::size_t>(token.text.data() - received_.data()));
  received_.resize(token.text.size());
  return LinkReply{.kind = token.type == RespType::bulk    ? LinkReply::Kind::bulk
                           : token.type == RespType::error ? LinkReply::Kind::error
                                                           : LinkReply::Kind::status,
                   .bytes = std::exchange(received_, {})};
}

}  // namespace ostraka::codec
