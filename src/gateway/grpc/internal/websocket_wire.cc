#include "gateway/grpc/internal/websocket_wire.h"

#include "base/digest/sha1.h"
#include "base/text/base64.h"
#include "base/text/hex.h"
#include "base/text/utf8.h"
#include "gateway/grpc/internal/json_wire.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::grpc {
namespace {

constexpr std::string_view kBearer = "Bearer";
constexpr std::size_t kKeyBytes = 16;

// The first two bytes of a frame (section 5.2).
constexpr unsigned kFinalBit = 0x80;
constexpr unsigned kReservedBits = 0x70;
constexpr unsigned kOpcodeBits = 0x0f;
constexpr unsigned kMaskedBit = 0x80;
constexpr unsigned kLengthBits = 0x7f;
constexpr std::size_t kShortLengthMax = 125;
constexpr std::size_t kLengthIn2Bytes = 126;
constexpr std::size_t kLengthIn8Bytes = 127;
constexpr std::size_t kFixedBytes = 2;
constexpr std::size_t kMaskBytes = 4;

// Takes the first item of a list, without the white space around it.
std::string_view take_item(std::string_view& list, char separator) {
  std::string_view item = list.substr(0, list.find(separator));
  list.remove_prefix(std::min(item.size() + 1, list.size()));
  item.remove_prefix(std::min(item.find_first_not_of(" \t"), item.size()));
  return item.substr(0, item.find_last_not_of(" \t") + 1);
}

bool lists(std::string_view list, std::string_view lower_case_item) {
  while (!list.empty()) {
    if (lower_case(take_item(list, ',')) == lower_case_item) {
      return true;
    }
  }
  return false;
}

// Browsers let any page open a WebSocket to any address, and name the page in Origin. Many other
// clients send Origin too, with the address that they connect to. No page has that origin, because
// this server has no page with scripts, unless DNS rebinding has moved the name. So the host must
// be an IP address or localhost. Without a port, http:// and wss:// would be different servers.
bool may_be_from_web_page(const RequestHead& head) {
  const std::string_view origin = head.find("origin");
  if (origin.empty()) {
    return false;
  }
  const std::string address(head.find("host"));
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos || address.ends_with(']') ||
      (origin != "http://" + address && origin != "https://" + address)) {
    return true;
  }
  const std::string_view host = std::string_view(address).substr(0, colon);
  return host != "localhost" && !host.starts_with('[') &&
         host.find_first_not_of("0123456789.") != std::string_view::npos;
}

void append_big_endian(std::uint64_t number, std::size_t bytes, std::string& out) {
  while (bytes > 0) {
    out.push_back(static_cast<char>(number >> (8 * --bytes)));
  }
}

std::uint64_t read_big_endian(base::ByteView bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) {
    number = (number << 8U) | static_cast<unsigned char>(byte);
  }
  return number;
}

// Section 7.4, with the codes that were registered later.
bool is_valid_close(base::ByteView payload) {
  if (payload.size() < sizeof(CloseCode)) {
    return payload.empty();
  }
  const std::uint64_t code = read_big_endian(payload.substr(0, sizeof(CloseCode)));
  const bool is_known = (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) ||
                        (code >= 3000 && code <= 4999);
  return is_known && base::is_utf8(payload.substr(sizeof(CloseCode)));
}

}  // namespace

bool asks_for_websocket(const RequestHead& head) {
  return head.find(":method") == "GET" && lists(head.find("upgrade"), "websocket");
}

std::expected<std::string, codec::HttpResponse> answer_handshake(const RequestHead& head) {
  if (may_be_from_web_page(head)) {
    return std::unexpected(json_error(
        403, {Code::permission_denied,
              "requests from web pages are not allowed; other clients must omit Origin"}));
  }
  const std::string key(head.find("sec-websocket-key"));
  if (head.find("sec-websocket-version") != "13" || !lists(head.find("connection"), "upgrade") ||
      base::decode_base64(key).value_or("").size() != kKeyBytes) {
    codec::HttpResponse refusal = json_error(
        400, {Code::invalid_argument,
              "a WebSocket needs Connection: Upgrade, Sec-WebSocket-Version: 13 and a valid key"});
    refusal.headers = {{"Sec-WebSocket-Version", "13"}};
    return std::unexpected(std::move(refusal));
  }
  std::string response =
      "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
      "Sec-WebSocket-Accept: ";
  const std::string digest = base::sha1_hex(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11");
  base::append_base64(base::decode_hex(digest).value_or(""), response);
  if (std::string_view protocols = head.find("sec-websocket-protocol");
      take_item(protocols, ',') == kBearer) {
    response.append("\r\nSec-WebSocket-Protocol: ").append(kBearer);
  }
  return response + "\r\n\r\n";
}

std::string_view handshake_token(const RequestHead& head) {
  if (std::string_view protocols = head.find("sec-websocket-protocol");
      take_item(protocols, ',') == kBearer) {
    return take_item(protocols, ',');
  }
  for (std::string_view cookies = head.find("cookie"); !cookies.empty();) {
    if (std::string_view cookie = take_item(cookies, ';'); take_item(cookie, '=') == "token") {
      return cookie;
    }
  }
  return {};
}

std::string frame_header(Opcode opcode, std::size_t payload_bytes) {
  std::string header(1, static_cast<char>(kFinalBit | std::to_underlying(opcode)));
  if (payload_bytes <= kShortLengthMax) {
    append_big_endian(payload_bytes, 1, header);
  } else {
    const bool is_long = payload_bytes > UINT16_MAX;
    append_big_endian(is_long ? kLengthIn8Bytes : kLengthIn2Bytes, 1, header);
    append_big_endian(payload_bytes, is_long ? 8 : 2, header);
  }
  return header;
}

std::string close_payload(CloseCode code) {
  std::string payload;
  append_big_endian(std::to_underlying(code), sizeof(code), payload);
  return payload;
}

FrameReader::Next FrameReader::next(base::ByteView& in) {
  if (missing_bytes_ > 0) {
    return in.empty() ? Next() : take_data(in);
  }
  if (in.size() < kFixedBytes) {
    return std::nullopt;
  }
  const unsigned first = static_cast<unsigned char>(in[0]);
  const unsigned second = static_cast<unsigned char>(in[1]);
  const auto opcode = static_cast<Opcode>(first & kOpcodeBits);
  const bool is_final = (first & kFinalBit) != 0;
  const std::size_t length = second & kLengthBits;
  const bool is_control = opcode >= Opcode::close && opcode <= Opcode::pong;
  const bool is_expected =
      is_control
          ? is_final && length <= kShortLengthMax
          : opcode <= Opcode::binary && awaits_continuation_ == (opcode == Opcode::continuation);
  if (!is_expected || (first & kReservedBits) != 0 || (second & kMaskedBit) == 0) {
    return std::unexpected(CloseCode::protocol_error);
  }
  if (is_control) {
    return take_control(in, opcode, length);
  }
  const std::size_t long_length_bytes = length == kLengthIn8Bytes ? 8 : 2;
  const std::size_t length_bytes = length <= kShortLengthMax ? 0 : long_length_bytes;
  if (in.size() < kFixedBytes + length_bytes + kMaskBytes) {
    return std::nullopt;
  }
  const std::uint64_t bytes =
      length_bytes == 0 ? length : read_big_endian(in.substr(kFixedBytes, length_bytes));
  message_bytes_ = awaits_continuation_ ? message_bytes_ : 0;
  if (bytes > message_bytes_max_ - message_bytes_) {
    return std::unexpected(CloseCode::too_large);
  }
  message_bytes_ += bytes;
  missing_bytes_ = bytes;
  awaits_continuation_ = !is_final;
  in.remove_prefix(kFixedBytes + length_bytes);
  take_mask(in);
  return take_data(in);
}

FrameReader::Next FrameReader::take_control(base::ByteView& in, Opcode opcode, std::size_t bytes) {
  if (in.size() < kFixedBytes + kMaskBytes + bytes) {
    return std::nullopt;
  }
  in.remove_prefix(kFixedBytes);
  take_mask(in);
  Piece piece{.opcode = opcode, .payload = take_unmasked(in, bytes)};
  if (opcode == Opcode::close && !is_valid_close(piece.payload)) {
    return std::unexpected(CloseCode::protocol_error);
  }
  return piece;
}

FrameReader::Piece FrameReader::take_data(base::ByteView& in) {
  const std::size_t bytes = std::min({missing_bytes_, in.size(), kPieceBytesMax});
  missing_bytes_ -= bytes;
  return {.payload = take_unmasked(in, bytes),
          .ends_message = missing_bytes_ == 0 && !awaits_continuation_};
}

void FrameReader::take_mask(base::ByteView& in) {
  in.remove_prefix(in.copy(mask_.data(), mask_.size()));
  mask_position_ = 0;
}

std::string FrameReader::take_unmasked(base::ByteView& in, std::size_t bytes) {
  std::string payload(in.substr(0, bytes));
  in.remove_prefix(bytes);
  for (char& byte : payload) {
    byte = static_cast<char>(byte ^ mask_[mask_position_++ % kMaskBytes]);
  }
  return payload;
}

}  // namespace ostraka::gateway::grpc
