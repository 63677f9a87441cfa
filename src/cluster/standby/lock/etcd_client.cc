#include "cluster/standby/lock/etcd_client.h"

#include "codec/etcd/auth_messages.h"
#include "codec/etcd/json.h"
#include "codec/etcd/schema.h"
#include "port/task/wait.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

namespace ostraka::standby {
namespace {

// The gateway wraps each message of a stream.
struct StreamedRenewal {
  std::optional<etcd::LeaseKeepAliveResponse> result = {};
  static const etcd::Schema kSchema;
};
constinit const etcd::Schema StreamedRenewal::kSchema = {{
    etcd::field<&StreamedRenewal::result>(1, "result"),
}};

bool is_printable_ascii(char c) { return c >= ' ' && c <= '~'; }

// The body goes into logs and status, so it is shortened and stays on one line.
std::unexpected<base::Error> etcd_refusal(base::ErrorCode code, std::string_view body) {
  constexpr std::size_t kQuotedBytesMax = 200;
  std::string quoted(body.substr(0, kQuotedBytesMax));
  std::erase_if(quoted, [](char c) { return !is_printable_ascii(c); });
  return base::fail(code, "the lock's server answered " + quoted);
}

}  // namespace

port::Task<base::Result<etcd::TxnResponse>> EtcdClient::txn(etcd::TxnRequest request) {
  OSTRAKA_CO_ASSIGN(const std::string body, co_await call("/v3/kv/txn", etcd::to_json(request)));
  co_return etcd::from_json<etcd::TxnResponse>(body);
}

port::Task<base::Result<etcd::LeaseGrantResponse>> EtcdClient::grant_lease(
    std::int64_t ttl_seconds) {
  const etcd::LeaseGrantRequest request{.ttl = ttl_seconds};
  OSTRAKA_CO_ASSIGN(const std::string body,
                    co_await call("/v3/lease/grant", etcd::to_json(request)));
  co_return etcd::from_json<etcd::LeaseGrantResponse>(body);
}

port::Task<base::Result<etcd::LeaseKeepAliveResponse>> EtcdClient::renew_lease(std::int64_t id) {
  const etcd::LeaseKeepAliveRequest request{.id = id};
  OSTRAKA_CO_ASSIGN(const std::string body,
                    co_await call("/v3/lease/keepalive", etcd::to_json(request)));
  OSTRAKA_CO_ASSIGN(const StreamedRenewal renewal, etcd::from_json<StreamedRenewal>(body));
  if (!renewal.result.has_value()) {  // a stream reports its error with status 200
    token_.clear();
    co_return etcd_refusal(base::ErrorCode::no_leader, body);
  }
  co_return *renewal.result;
}

port::Task<base::Result<etcd::LeaseRevokeResponse>> EtcdClient::revoke_lease(std::int64_t id) {
  const etcd::LeaseRevokeRequest request{.id = id};
  OSTRAKA_CO_ASSIGN(const std::string body,
                    co_await call("/v3/lease/revoke", etcd::to_json(request)));
  co_return etcd::from_json<etcd::LeaseRevokeResponse>(body);
}

port::Task<base::Result<std::string>> EtcdClient::call(const char* path, std::string body) {
  if (!options_.lock_user.empty() && token_.empty()) {
    const etcd::AuthenticateRequest login{.name = options_.lock_user,
                                          .password = options_.lock_password};
    OSTRAKA_CO_ASSIGN(const std::string reply,
                      co_await post("/v3/auth/authenticate", etcd::to_json(login)));
    OSTRAKA_CO_ASSIGN(auto session, etcd::from_json<etcd::AuthenticateResponse>(reply));
    if (!std::ranges::all_of(session.token, is_printable_ascii)) {
      co_return base::fail(base::ErrorCode::malformed, "the token of the lock's server");
    }
    token_ = std::move(session.token);
  }
  co_return co_await post(path, std::move(body));
}

port::Task<base::Result<std::string>> EtcdClient::post(const char* path, std::string body) {
  const auto send = [&](const auto& done) { http_.post(path, token_, body, done); };
  OSTRAKA_CO_ASSIGN(auto reply, co_await port::completion<base::Result<HttpReply>>(send));
  if (reply.status == 200) {
    co_return std::move(reply.body);
  }
  if (reply.status >= 500) {
    co_return etcd_refusal(base::ErrorCode::no_leader, reply.body);
  }
  token_.clear();  // etcd reports an outdated token with several statuses
  co_return etcd_refusal(reply.status == 401   ? base::ErrorCode::unauthenticated
                         : reply.status == 403 ? base::ErrorCode::permission_denied
                                               : base::ErrorCode::invalid_argument,
                         reply.body);
}

}  // namespace ostraka::standby
