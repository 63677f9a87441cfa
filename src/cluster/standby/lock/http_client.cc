#include "cluster/standby/lock/http_client.h"

#include "base/assert.h"
#include "codec/http/request_writer.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr codec::HttpResponseOptions kLockResponseOptions{.limits = {.body_bytes_max = 256U << 10}};

bool is_host_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view(".-_:[]").contains(c);
}

bool is_host_and_port(std::string_view address) {
  constexpr std::size_t kAddressBytesMax = 300;
  const std::size_t colon = address.rfind(':');
  if (colon == 0 || colon == std::string_view::npos || address.size() > kAddressBytesMax ||
      !std::ranges::all_of(address, is_host_character)) {
    return false;
  }
  std::uint16_t port = 0;
  const char* const end = address.data() + address.size();
  return std::from_chars(address.data() + colon + 1, end, port).ptr == end && port != 0;
}

}  // namespace

base::Result<HttpEndpoint> parse_lock_url(std::string_view url) {
  const bool is_secure = url.starts_with("https://");
  if (is_secure || url.starts_with("http://")) {
    std::string_view address = url.substr(url.find("//") + 2);
    if (address.ends_with('/')) {
      address.remove_suffix(1);
    }
    if (is_host_and_port(address)) {
      return HttpEndpoint{.address = std::string(address), .is_secure = is_secure};
    }
  }
  // The text is not repeated, because it may contain a password.
  return base::fail(base::ErrorCode::invalid_argument,
                    "a URL of the lock must be http://HOST:PORT or https://HOST:PORT");
}

HttpClient::HttpClient(const HttpPorts& ports, std::vector<std::string> urls,
                       base::Duration timeout)
    : ports_(ports),
      urls_(std::move(urls)),
      timeout_(timeout),
      timer_(ports.executor.make_timer([this] { on_timer(); })),
      connecting_(ports.executor) {
  OSTRAKA_ASSERT(!urls_.empty(), "there is a server to call");
}

void HttpClient::post(std::string_view path, std::string_view authorization, std::string_view body,
                      OnReply on_reply) {
  OSTRAKA_ASSERT(on_reply_ == nullptr, "one request at a time");
  on_reply_ = std::move(on_reply);
  timer_->arm(ports_.executor.now() + timeout_);
  const base::Result<HttpEndpoint> endpoint = parse_lock_url(urls_[current_]);
  if (!endpoint.has_value()) {
    conclude(std::unexpected(endpoint.error()));
    return;
  }
  std::string request = codec::write_http_request({.method = "POST",
                                                   .path = path,
                                                   .host = endpoint->address,
                                                   .authorization = authorization,
                                                   .body = body});
  if (is_usable_) {
    stream_->write(request);
  } else {
    connect(*endpoint, std::move(request));
  }
}

void HttpClient::connect(const HttpEndpoint& endpoint, std::string request) {
  disconnect();
  port::Network* const network = endpoint.is_secure ? ports_.secure_network : &ports_.plain_network;
  if (network == nullptr) {
    conclude(
        base::fail(base::ErrorCode::unsupported, "this node has no TLS settings for the lock"));
    return;
  }
  auto on_connected =
      [this, request = std::move(request)](base::Result<std::unique_ptr<port::Stream>> stream) {
        if (!stream.has_value()) {
          conclude(std::unexpected(stream.error()));
          return;
        }
        stream_ = std::move(*stream);
        is_usable_ = true;
        parser_.emplace(kLockResponseOptions);
        stream_->start(*this);
        stream_->write(request);
      };
  network->connect(endpoint.address, ports_.executor.now() + timeout_,
                   connecting_.guard(std::move(on_connected)));
}

void HttpClient::disconnect() {
  connecting_.cancel();
  is_usable_ = false;
  if (stream_ != nullptr) {
    stream_->abort();  // a queued request must not be sent after its caller has given up
    stream_.reset();
  }
}

std::size_t HttpClient::on_bytes(base::ByteView bytes) {
  if (!is_usable_ || on_reply_ == nullptr || outcome_.has_value()) {
    is_usable_ = false;  // these bytes would be taken for the reply to the next request
    return bytes.size();
  }
  base::ByteView rest = bytes;
  base::Result<std::optional<HttpReply>> reply = parser_->next(rest);
  if (!reply.has_value()) {
    conclude(std::unexpected(reply.error()));
  } else if (reply->has_value()) {
    is_usable_ = (*reply)->keeps_alive && rest.empty();
    conclude(std::move(**reply));
  } else {
    return bytes.size() - rest.size();
  }
  return bytes.size();
}

void HttpClient::on_closed(const base::Error& reason) {
  is_usable_ = false;
  conclude(std::unexpected(reason));
}

// The timer delivers the outcome, so that no callback runs inside a call of the stream.
void HttpClient::conclude(base::Result<HttpReply> outcome) {
  if (on_reply_ != nullptr && !outcome_.has_value()) {
    outcome_ = std::move(outcome);
    timer_->arm(ports_.executor.now());
  }
}

void HttpClient::on_timer() {
  base::Result<HttpReply> outcome = std::exchange(outcome_, std::nullopt)
                                        .value_or(base::fail(base::ErrorCode::deadline_exceeded));
  if (!outcome.has_value()) {
    outcome = base::fail(
        outcome.error().code,
        urls_[current_] + (outcome.error().context.empty() ? "" : ": ") + outcome.error().context);
  }
  if (!outcome.has_value() || outcome->status >= 500) {
    disconnect();
    current_ = (current_ + 1) % urls_.size();
  }
  std::exchange(on_reply_, nullptr)(std::move(outcome));
}

}  // namespace ostraka::standby
