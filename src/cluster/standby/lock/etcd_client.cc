#include "cluster/standby/lock/etcd_client.h"

#include "codec/etcd/auth_messages.h"
#include "codec/etcd/json.h"
#include "codec/etcd/schema.h"

#include <algorithm>
#include <optional>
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

template <typename Message>
base::Result<Message> message_in(const base::Result<std::string>& body) {
  OSTRAKA_TRY(body);
  return etcd::from_json<Message>(*body);
}

template <typename Message>
EtcdClient::Callback<std::string> decoding_json(EtcdClient::Callback<Message> done) {
  return [done = std::move(done)](const base::Result<std::string>& body) mutable {
    done(message_in<Message>(body));
  };
}

}  // namespace

void EtcdClient::txn(const etcd::TxnRequest& request, Callback<etcd::TxnResponse> done) {
  call("/v3/kv/txn", etcd::to_json(request), decoding_json(std::move(done)));
}

void EtcdClient::grant_lease(std::int64_t ttl_seconds, Callback<etcd::LeaseGrantResponse> done) {
  call("/v3/lease/grant", etcd::to_json(etcd::LeaseGrantRequest{.ttl = ttl_seconds}),
       decoding_json(std::move(done)));
}

void EtcdClient::renew_lease(std::int64_t id, Callback<etcd::LeaseKeepAliveResponse> done) {
  call("/v3/lease/keepalive", etcd::to_json(etcd::LeaseKeepAliveRequest{.id = id}),
       [this, done = std::move(done)](const base::Result<std::string>& body) mutable {
         const base::Result<StreamedRenewal> renewal = message_in<StreamedRenewal>(body);
         if (!renewal.has_value()) {
           done(std::unexpected(renewal.error()));
         } else if (!renewal->result.has_value()) {  // a stream reports its error with status 200
           token_.clear();
           done(etcd_refusal(base::ErrorCode::no_leader, *body));
         } else {
           done(*renewal->result);
         }
       });
}

void EtcdClient::revoke_lease(std::int64_t id, Callback<etcd::LeaseRevokeResponse> done) {
  call("/v3/lease/revoke", etcd::to_json(etcd::LeaseRevokeRequest{.id = id}),
       decoding_json(std::move(done)));
}

void EtcdClient::call(std::string_view path, std::string body, Callback<std::string> done) {
  if (options_.lock_user.empty() || !token_.empty()) {
    post(path, body, std::move(done));
    return;
  }
  const etcd::AuthenticateRequest login{.name = options_.lock_user,
                                        .password = options_.lock_password};
  post("/v3/auth/authenticate", etcd::to_json(login),
       decoding_json<etcd::AuthenticateResponse>(
           [this, path, body = std::move(body),
            done = std::move(done)](base::Result<etcd::AuthenticateResponse> session) mutable {
             if (!session.has_value()) {
               done(std::unexpected(session.error()));
             } else if (!std::ranges::all_of(session->token, is_printable_ascii)) {
               done(base::fail(base::ErrorCode::malformed, "the token of the lock's server"));
             } else {
               token_ = std::move(session->token);
               post(path, body, std::move(done));
             }
           }));
}

void EtcdClient::post(std::string_view path, std::string_view body, Callback<std::string> done) {
  http_.post(path, token_, body,
             [this, done = std::move(done)](base::Result<HttpReply> reply) mutable {
               if (!reply.has_value()) {
                 done(std::unexpected(reply.error()));
               } else if (reply->status == 200) {
                 done(std::move(reply->body));
               } else if (reply->status >= 500) {
                 done(etcd_refusal(base::ErrorCode::no_leader, reply->body));
               } else {
                 token_.clear();  // etcd reports an outdated token with several statuses
                 done(etcd_refusal(reply->status == 401   ? base::ErrorCode::unauthenticated
                                   : reply->status == 403 ? base::ErrorCode::permission_denied
                                                          : base::ErrorCode::invalid_argument,
                                   reply->body));
               }
             });
}

}  // namespace ostraka::standby
