// The opening handshake and the frames of WebSocket (RFC 6455), for a server without extensions.
#pragma once

#include "base/bytes.h"
#include "codec/http/http.h"
#include "gateway/grpc/internal/request_head.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::grpc {

[[nodiscard]] bool asks_for_websocket(const RequestHead& head);
// The response with status 101, or the refusal.
[[nodiscard]] std::expected<std::string, codec::HttpResponse> answer_handshake(
    const RequestHead& head);
// The token of the subprotocols "Bearer, TOKEN", or else of the cookie `token`, or else empty.
// etcd's gateway reads these two, because the standard client API cannot set other headers.
[[nodiscard]] std::string_view handshake_token(const RequestHead& head);

enum class Opcode : std::uint8_t {
  continuation = 0,
  text = 1,
  binary = 2,
  close = 8,
  ping = 9,
  pong = 10,
};

// Section 7.4.1.
enum class CloseCode : std::uint16_t {
  normal = 1000,
  going_away = 1001,
  protocol_error = 1002,
  too_large = 1009,
};

// Of a frame from the server that is a whole message.
[[nodiscard]] std::string frame_header(Opcode opcode, std::size_t payload_bytes);
[[nodiscard]] std::string close_payload(CloseCode code);

// Reads a client's frames. It buffers nothing: a message is returned in pieces as it arrives.
class FrameReader {
 public:
  static constexpr std::size_t kPieceBytesMax = 64U << 10;

  // A whole control frame, or part of a message. Every part has the opcode `text`.
  struct Piece {
    Opcode opcode = Opcode::text;
    std::string payload = {};  // unmasked
    bool ends_message = false;
  };
  using Next = std::expected<std::optional<Piece>, CloseCode>;

  explicit FrameReader(std::size_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}

  // Takes a piece from the front of `in`. If there is none, the rest of `in` must be passed again.
  // After an error, the reader must not be used.
  [[nodiscard]] Next next(base::ByteView& in);

 private:
  [[nodiscard]] Next take_control(base::ByteView& in, Opcode opcode, std::size_t bytes);
  [[nodiscard]] Piece take_data(base::ByteView& in);
  void take_mask(base::ByteView& in);
  [[nodiscard]] std::string take_unmasked(base::ByteView& in, std::size_t bytes);

  std::size_t message_bytes_max_;
  std::size_t message_bytes_ = 0;  // announced by the frames of the current message
  std::size_t missing_bytes_ = 0;  // of the current frame
  std::array<char, 4> mask_ = {};
  std::size_t mask_position_ = 0;
  bool awaits_continuation_ = false;
};

}  // namespace ostraka::gateway::grpc
