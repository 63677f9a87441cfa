#include "cli/migrate/etcd/etcd_gateway.h"

#include "cli/terminal/printable.h"
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/cluster_messages.h"
#include "codec/etcd/error.h"

#include <fmt/format.h>

#include <thread>

namespace ostraka::migrate {
namespace {

constexpr base::Duration kEtcdAnswerMax = base::Duration::seconds(30);
constexpr std::chrono::milliseconds kEtcdRetryPause{200};
constexpr std::size_t kEtcdAnswerBytesMax = std::size_t{256} << 20;

// `busy` means that the request may be retried.
base::Error error_of_answer(const client::HttpAnswer& answer) {
  const std::string text =
      etcd::from_json<etcd::RpcStatus>(answer.body).value_or(etcd::RpcStatus()).message;
  const auto is = [&text](etcd::Error error) { return text == etcd::text_of(error); };
  if (is(etcd::Error::compacted)) {
    return {base::ErrorCode::past_is_gone,
            "it has compacted the revision that was being read: pause its compaction"};
  }
  if (is(etcd::Error::user_empty) || is(etcd::Error::permission_denied)) {
    return {base::ErrorCode::invalid_argument,
            text +
                ": name a user who may read all keys, and for --users has the role root, as "
                "in etcd://root@HOST:PORT"};
  }
  if (is(etcd::Error::invalid_auth_token) || is(etcd::Error::auth_old_revision)) {
    return {base::ErrorCode::unauthenticated, text};
  }
  if (answer.status == 503 || is(etcd::Error::too_many_requests)) {
    return {base::ErrorCode::busy, console::printable(text)};
  }
  if (text.contains("message larger than max")) {
    return {base::ErrorCode::too_large, console::printable(text)};
  }
  if (text.empty() || answer.status == 404) {
    return {base::ErrorCode::invalid_argument,
            fmt::format("HTTP status {} ({}): the source must be the client port of etcd 3.4 or "
                        "later, with --enable-grpc-gateway",
                        answer.status, console::printable(answer.body))};
  }
  return {base::ErrorCode::invalid_argument, console::printable(text)};
}

}  // namespace

client::HttpCall EtcdGateway::request(std::string_view path, std::string body) const {
  return {.method = "POST",
          .path = fmt::format("/v3/{}", path),
          .body = std::move(body),
          .tls = server_.tls.get(),
          .token = token_,
          .answer_bytes_max = kEtcdAnswerBytesMax};
}

base::Result<std::string> EtcdGateway::post_once(std::string_view path, const std::string& body) {
  auto answer = client::http_call(server_.address, request(path, body), kEtcdAnswerMax);
  if (!answer.has_value()) {
    const base::ErrorCode code = answer.error().code;
    const bool may_need_tls =
        (code == base::ErrorCode::malformed || code == base::ErrorCode::connection_closed) &&
        server_.tls == nullptr;
    return base::fail(
        code == base::ErrorCode::too_large ? code : base::ErrorCode::connection_refused,
        answer.error().to_string() + (may_need_tls ? " (for a port with TLS, use etcds://)" : ""));
  }
  if (answer->status != 200) {
    return std::unexpected(error_of_answer(*answer));
  }
  // An empty text would be read as a response without keys.
  if (!answer->body.ends_with('}') && !answer->body.ends_with("}\n")) {
    return base::fail(base::ErrorCode::connection_refused, "the response is incomplete");
  }
  return std::move(answer->body);
}

base::Result<std::string> EtcdGateway::post(std::string_view path, const std::string& body) {
  for (const auto since = std::chrono::steady_clock::now();;) {
    base::Result<std::string> answer = post_once(path, body);
    if (answer.has_value()) {
      return answer;
    }
    const base::ErrorCode code = answer.error().code;
    const bool may_pass = code == base::ErrorCode::unauthenticated ||
                          code == base::ErrorCode::busy ||
                          code == base::ErrorCode::connection_refused;
    if (!may_pass || cluster_id_ == 0 ||
        std::chrono::steady_clock::now() - since >= kEtcdRetryTimeout) {
      return fail(code, answer.error().context);
    }
    if (code == base::ErrorCode::unauthenticated) {
      // If the login fails, the next attempt reports that.
      static_cast<void>(log_in());
    }
    std::this_thread::sleep_for(kEtcdRetryPause);
  }
}

base::Result<client::HttpStream> EtcdGateway::stream(std::string_view path, std::string body) {
  return client::HttpStream::open(server_.address, request(path, std::move(body)), kEtcdAnswerMax);
}

base::Status EtcdGateway::check_cluster(const etcd::ResponseHeader& header) {
  if (header.cluster_id == 0 || (cluster_id_ != 0 && header.cluster_id != cluster_id_)) {
    return fail(base::ErrorCode::malformed, "a response is not from this etcd cluster");
  }
  cluster_id_ = header.cluster_id;
  return {};
}

base::Status EtcdGateway::log_in() {
  if (server_.user.empty()) {
    return {};
  }
  const std::string previous = std::exchange(token_, {});
  const auto answer = post_once(
      "auth/authenticate",
      etcd::to_json(etcd::AuthenticateRequest{.name = server_.user, .password = server_.password}));
  if (!answer.has_value()) {
    if (answer.error().context == etcd::text_of(etcd::Error::auth_not_enabled)) {
      return {};
    }
    token_ = previous;
    return fail(answer.error().code, answer.error().context);
  }
  OSTRAKA_ASSIGN(const auto response, etcd::from_json<etcd::AuthenticateResponse>(*answer));
  if (response.token.find_first_of("\r\n") != std::string::npos) {
    return fail(base::ErrorCode::malformed, "its token is not valid in an HTTP header");
  }
  token_ = response.token;
  return {};
}

}  // namespace ostraka::migrate
