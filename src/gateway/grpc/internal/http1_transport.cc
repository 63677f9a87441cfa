// HTTP/1.1: one exchange at a time, so that pipelined responses keep their order. The exchange
// starts when the head has arrived, and gets the body piece by piece.
#include "base/assert.h"
#include "codec/http/http.h"
#include "gateway/grpc/internal/connection.h"
#include "gateway/grpc/internal/dispatch.h"
#include "gateway/grpc/internal/exchange.h"
#include "gateway/grpc/internal/json_wire.h"
#include "gateway/grpc/internal/transport.h"
#include "gateway/grpc/internal/websocket_wire.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::gateway::grpc {
namespace {

// The parser keeps the capacity of its largest body, so it is replaced after a larger one.
constexpr std::size_t kKeptBodyBytes = 16U << 10;

// `head` is a valid request head, possibly after empty lines.
bool is_http_1_0(std::string_view head) {
  return head.substr(0, head.find("\r\n", head.find_first_not_of("\r\n"))).ends_with("HTTP/1.0");
}

class Http1Exchange final : public Exchange {
 public:
  Http1Exchange(Connection& connection, const codec::HttpRequest& request, bool knows_chunks);
  ~Http1Exchange() override { handler_.reset(); }

  [[nodiscard]] Connection& connection() const override { return connection_; }
  [[nodiscard]] const RequestHead& head() const override { return head_; }
  [[nodiscard]] bool is_http2() const override { return false; }
  void respond(const codec::HttpResponse& response) override;
  void begin(std::string_view content_type) override;
  void write(base::ByteView prefix, base::ByteView bytes) override;
  void end(std::span<const port::Http2Header> trailers) override;
  [[nodiscard]] bool is_writable() const override { return !is_blocked_; }
  // The parser bounds the whole body, so neither flow control nor a further limit is needed.
  void consume(std::size_t /*bytes*/) override {}
  [[nodiscard]] bool hold(std::size_t bytes) override {
    held_bytes_ = bytes;
    return true;
  }
  void wake() override { connection_.schedule_flush(); }

  // `body` is all that has arrived so far.
  void on_request(base::ByteView body, bool is_complete);
  void on_flush();
  void close_afterwards() { keeps_alive_ = false; }
  [[nodiscard]] ExchangeHandler* handler() const { return handler_.get(); }
  [[nodiscard]] bool has_request() const { return has_request_; }
  [[nodiscard]] bool has_begun() const { return has_begun_; }
  [[nodiscard]] bool has_ended() const { return has_ended_; }
  // After a response to an incomplete request, the client may or may not send the rest.
  [[nodiscard]] bool keeps_alive() const { return keeps_alive_ && has_request_; }
  [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }

 private:
  Connection& connection_;
  RequestHead head_;
  std::size_t body_bytes_ = 0;  // that the handler has seen
  std::size_t held_bytes_ = 0;
  bool knows_chunks_;
  bool keeps_alive_;
  bool is_dispatched_ = false;
  bool has_request_ = false;
  bool has_begun_ = false;
  bool has_ended_ = false;
  bool is_blocked_ = false;
  std::unique_ptr<ExchangeHandler> handler_;
};

Http1Exchange::Http1Exchange(Connection& connection, const codec::HttpRequest& request,
                             bool knows_chunks)
    : connection_(connection), knows_chunks_(knows_chunks), keeps_alive_(request.keep_alive) {
  std::string target(request.path);
  if (!request.query.empty()) {
    target.append("?").append(request.query);
  }
  head_.add(":method", request.method);
  head_.add(":path", target);
  for (const auto& [name, value] : request.headers) {
    head_.add(lower_case(name), value);
  }
}

void Http1Exchange::on_request(base::ByteView body, bool is_complete) {
  has_request_ = is_complete;
  if (!std::exchange(is_dispatched_, true)) {
    handler_ = dispatch(*this);
    if (!has_begun_ && !is_complete && knows_chunks_ &&
        lower_case(head_.find("expect")) == "100-continue") {
      connection_.write(base::ByteView("HTTP/1.1 100 Continue\r\n\r\n"));
    }
  }
  if (handler_ == nullptr) {
    return;
  }
  if (body.size() > body_bytes_) {
    handler_->on_body(body.substr(std::exchange(body_bytes_, body.size())));
  }
  if (is_complete) {
    handler_->on_body_end();
  }
}

void Http1Exchange::on_flush() {
  is_blocked_ = is_blocked_ && connection_.room() == 0;
  if (handler_ != nullptr) {
    handler_->on_wake();
  }
}

void Http1Exchange::respond(const codec::HttpResponse& response) {
  OSTRAKA_ASSERT(!has_begun_, "a request has one response");
  has_begun_ = true;
  has_ended_ = true;
  keeps_alive_ = keeps_alive();
  std::string out;
  codec::append_http_response(
      response, {.keep_alive = keeps_alive_, .head_only = head_.find(":method") == "HEAD"}, out);
  connection_.write(base::Buffer::take(std::move(out)));
  connection_.schedule_flush();
}

// Without chunks, closing the connection ends the body.
void Http1Exchange::begin(std::string_view content_type) {
  OSTRAKA_ASSERT(!has_begun_, "a request has one response");
  has_begun_ = true;
  keeps_alive_ = keeps_alive_ && knows_chunks_;
  std::string out = "HTTP/1.1 200 OK\r\nContent-Type: ";
  out.append(content_type).append("\r\n");
  out += knows_chunks_ ? "Transfer-Encoding: chunked\r\n" : "";
  out += keeps_alive_ ? "\r\n" : "Connection: close\r\n\r\n";
  connection_.write(base::ByteView(out));
}

void Http1Exchange::write(base::ByteView prefix, base::ByteView bytes) {
  OSTRAKA_ASSERT(has_begun_ && !has_ended_, "a body follows its head");
  const std::size_t size = prefix.size() + bytes.size();
  OSTRAKA_ASSERT(size > 0, "an empty chunk would end the body");
  const base::ByteView line_end = knows_chunks_ ? "\r\n" : "";
  if (knows_chunks_) {
    std::array<char, 2 * sizeof(size)> digits = {};
    const char* const last = std::to_chars(digits.begin(), digits.end(), size, 16).ptr;
    connection_.write(base::ByteView(digits.data(), last));
  }
  for (const base::ByteView piece : {line_end, prefix, bytes, line_end}) {
    connection_.write(piece);
  }
  is_blocked_ = is_blocked_ || connection_.room() == 0;
  connection_.schedule_flush();
}

void Http1Exchange::end(std::span<const port::Http2Header> trailers) {
  OSTRAKA_ASSERT(has_begun_ && !has_ended_ && trailers.empty(), "a body ends once");
  has_ended_ = true;
  connection_.write(base::ByteView(knows_chunks_ ? "0\r\n\r\n" : ""));
  connection_.schedule_flush();
}

class Http1Transport final : public Transport {
 public:
  explicit Http1Transport(Connection& connection) : connection_(connection) { reset_parser(); }

  [[nodiscard]] std::size_t on_bytes(base::ByteView bytes) override;
  void flush() override;
  void check_time(base::Instant now) override;
  void retire() override {
    is_retired_ = true;
    if (exchange_ != nullptr) {
      exchange_->close_afterwards();
    }
  }
  void drain_calls() override {
    if (exchange_ != nullptr && exchange_->handler() != nullptr) {
      exchange_->handler()->on_drain();
    }
  }
  [[nodiscard]] bool has_calls() const override { return exchange_ != nullptr; }
  [[nodiscard]] std::size_t held_bytes() const override {
    return exchange_ == nullptr ? 0 : parser_->body_bytes() + exchange_->held_bytes();
  }

 private:
  void reset_parser() {
    parser_.emplace(codec::HttpLimits{.head_bytes_max = RequestHead::kBytesMax,
                                      .body_bytes_max = connection_.context().json_bytes_max()});
  }
  [[nodiscard]] bool answer_upgrade();
  void refuse(int http_status, const Status& status);

  Connection& connection_;
  std::optional<codec::HttpRequestParser> parser_;
  base::Instant head_began_at_ = base::Instant::never();
  bool is_retired_ = false;
  std::unique_ptr<Http1Exchange> exchange_;
};

// Reading pauses only when a further request has arrived, because a paused socket would hide that
// the client of a long call has gone.
std::size_t Http1Transport::on_bytes(base::ByteView bytes) {
  if (exchange_ != nullptr ? exchange_->has_request() : connection_.room() == 0) {
    head_began_at_ = base::Instant::never();
    connection_.set_reading(false);
    return 0;
  }
  base::ByteView in = bytes;
  const base::Result<bool> is_complete = parser_->next(in);
  if (!is_complete.has_value()) {
    const base::Error& error = is_complete.error();
    const bool is_too_large = error.code == base::ErrorCode::too_large;
    refuse(codec::http_status_of(error.code),
           {is_too_large ? Code::resource_exhausted : Code::invalid_argument,
            error.context + (is_too_large ? " exceeds the limit" : " is invalid")});
    return bytes.size();
  }
  if (exchange_ == nullptr && (*is_complete || parser_->in_request())) {
    exchange_ =
        std::make_unique<Http1Exchange>(connection_, parser_->request(), !is_http_1_0(bytes));
    if (*is_complete && answer_upgrade()) {
      head_began_at_ = base::Instant::never();
      return bytes.size() - in.size();
    }
  }
  if (exchange_ != nullptr) {
    exchange_->on_request(parser_->request().body, *is_complete);
  }
  head_began_at_ = exchange_ != nullptr || in.empty()
                       ? base::Instant::never()
                       : std::min(head_began_at_, connection_.received_at());
  if (*is_complete && !in.empty()) {
    connection_.set_reading(false);
  }
  return bytes.size() - in.size();
}

// Returns false if the new exchange does not ask for a WebSocket to a method.
bool Http1Transport::answer_upgrade() {
  const RequestHead& head = exchange_->head();
  if (!asks_for_websocket(head) || head.is_too_large()) {
    return false;
  }
  Context& context = connection_.context();
  const auto method = context.json_methods.find(parser_->request().path);
  if (method == context.json_methods.end()) {
    return false;
  }
  if (const auto answer = answer_handshake(head); answer.has_value()) {
    connection_.write(base::ByteView(*answer));
    connection_.upgrade(make_websocket_transport(connection_, head, *method->second));
  } else {
    ++context.stats.refused;
    exchange_->respond(answer.error());
    connection_.close();  // frames may follow
  }
  return true;
}

void Http1Transport::flush() {
  if (exchange_ != nullptr) {
    exchange_->on_flush();
    if (!exchange_->has_ended()) {
      return;
    }
    if (!exchange_->keeps_alive()) {
      connection_.close();
      return;
    }
    exchange_.reset();
    if (parser_->body_bytes() > kKeptBodyBytes) {
      reset_parser();
    }
  }
  if (is_retired_) {
    connection_.close();
  } else if (connection_.room() > 0) {
    connection_.set_reading(true);  // presents a pipelined request again
  }
}

void Http1Transport::check_time(base::Instant now) {
  if (head_began_at_ < now - connection_.context().options.request_timeout) {
    refuse(408, {Code::deadline_exceeded, "the request took too long to arrive"});
  } else if (exchange_ != nullptr && exchange_->handler() != nullptr) {
    exchange_->handler()->check_time(now);
  }
}

void Http1Transport::refuse(int http_status, const Status& status) {
  ++connection_.context().stats.refused;
  if (exchange_ == nullptr || !exchange_->has_begun()) {
    std::string out;
    codec::append_http_response(json_error(http_status, status), {.keep_alive = false}, out);
    connection_.write(base::ByteView(out));
  }
  connection_.close();
}

}  // namespace

std::unique_ptr<Transport> make_http1_transport(Connection& connection) {
  return std::make_unique<Http1Transport>(connection);
}

}  // namespace ostraka::gateway::grpc
