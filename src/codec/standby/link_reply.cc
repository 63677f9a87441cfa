#include "codec/standby/link_reply.h"

#include "codec/resp/resp_number.h"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

namespace ostraka::codec {
namespace {

using base::ErrorCode;

constexpr base::ByteView kLinkLineEnd = "\r\n";
constexpr std::size_t kLinkLineBytesMax = 2 * kLinkErrorContextBytesMax;

// By the beginning of the text. All of these refuse a request before it runs.
constexpr std::array<std::pair<base::ByteView, ErrorCode>, 8> kLinkRefusals{{
    {"NOAUTH", ErrorCode::unauthenticated},
    {"WRONGPASS", ErrorCode::unauthenticated},
    {"ERR Protocol error: unauthenticated", ErrorCode::unauthenticated},
    {"NOPERM", ErrorCode::permission_denied},
    {"TRYAGAIN", ErrorCode::busy},
    {"NOLEADER", ErrorCode::no_leader},
    {"ERR max number of clients", ErrorCode::busy},
    {"ERR Protocol error: invalid bulk length", ErrorCode::too_large},
}};

std::string link_context_of(base::ByteView text) {
  std::string context(text.substr(0, kLinkErrorContextBytesMax));
  std::ranges::replace_if(
      context, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; }, ' ');
  return context;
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
  const auto* const refusal = std::ranges::find_if(
      kLinkRefusals, [text](const auto& each) { return text.starts_with(each.first); });
  return {refusal == kLinkRefusals.end() ? ErrorCode::unknown_outcome : refusal->second,
          link_context_of(text)};
}

base::Result<std::optional<LinkReply>> LinkReplyReader::read(base::ByteView bytes) {
  return missing_ == 0 ? read_line(bytes) : read_bulk(bytes);
}

base::Result<std::optional<LinkReply>> LinkReplyReader::read_line(base::ByteView bytes) {
  const std::size_t end = bytes.find('\n');
  const base::ByteView piece = end == base::ByteView::npos ? bytes : bytes.substr(0, end + 1);
  if (received_.size() + piece.size() > kLinkLineBytesMax) {
    return not_a_link_reply();
  }
  received_.append(piece);
  // Another protocol may never send a line end.
  if (!received_.empty() && !base::ByteView("+-$").contains(received_.front())) {
    return not_a_link_reply();
  }
  if (end == base::ByteView::npos) {
    return std::nullopt;
  }
  const std::string line = std::exchange(received_, {});
  const base::ByteView rest = bytes.substr(piece.size());
  if (!line.ends_with(kLinkLineEnd) || (line.front() != '$' && !rest.empty())) {
    return not_a_link_reply();
  }
  std::string text = line.substr(1, line.size() - 1 - kLinkLineEnd.size());
  if (line.front() != '$') {
    return LinkReply{.kind = line.front() == '+' ? LinkReply::Kind::status : LinkReply::Kind::error,
                     .bytes = std::move(text)};
  }
  const std::optional<std::uint64_t> length = parse_resp_unsigned(text);
  if (!length.has_value()) {
    return not_a_link_reply();
  }
  if (*length > bulk_bytes_max_) {
    return base::fail(ErrorCode::too_large, "a reply of " + text + " bytes");
  }
  missing_ = *length + kLinkLineEnd.size();
  return read_bulk(rest);
}

base::Result<std::optional<LinkReply>> LinkReplyReader::read_bulk(base::ByteView bytes) {
  if (bytes.size() > missing_) {
    return not_a_link_reply();
  }
  received_.append(bytes);
  missing_ -= bytes.size();
  if (missing_ > 0) {
    return std::nullopt;
  }
  if (!received_.ends_with(kLinkLineEnd)) {
    return not_a_link_reply();
  }
  received_.resize(received_.size() - kLinkLineEnd.size());
  return LinkReply{.kind = LinkReply::Kind::bulk, .bytes = std::exchange(received_, {})};
}

}  // namespace ostraka::codec
