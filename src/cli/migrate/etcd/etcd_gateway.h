// Calls a running etcd through its JSON gateway, and logs in again when the token expires.
//
// Threads: one. Errors start with the address: connection_refused (no answer within the retry
// timeout), past_is_gone (the source has compacted the revision), too_large, malformed,
// invalid_argument (with the source's message).
#pragma once

#include "base/result.h"
#include "cli/client/http_client.h"
#include "codec/etcd/json.h"
#include "codec/etcd/messages.h"

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::migrate {

inline constexpr std::chrono::seconds kEtcdRetryTimeout{60};
// As a key, the first possible key. As the end of a range, no end.
inline constexpr std::string_view kZeroByte("\0", 1);

struct EtcdServer {
  std::string address;
  std::string user;  // empty: anonymous
  std::string password;
  std::shared_ptr<const tls::Credentials> tls;  // null: plaintext
};

class EtcdGateway {
 public:
  explicit EtcdGateway(EtcdServer server) : server_(std::move(server)) {}

  // Does nothing without a user, or if the source's authentication is disabled.
  [[nodiscard]] base::Status log_in();
  [[nodiscard]] bool is_logged_in() const { return !token_.empty(); }
  [[nodiscard]] const EtcdServer& server() const { return server_; }

  // `path` follows "/v3/". Until a call has succeeded, an unreachable source fails at once.
  template <typename Response, typename Request>
  [[nodiscard]] base::Result<Response> call(std::string_view path, const Request& request) {
    OSTRAKA_ASSIGN(const std::string answer, post(path, etcd::to_json(request)));
    base::Result<Response> response = etcd::from_json<Response>(answer);
    if (!response.has_value()) {
      return fail(response.error().code, response.error().context);
    }
    OSTRAKA_TRY(check_cluster(response->header));
    return response;
  }
  [[nodiscard]] base::Result<client::HttpStream> stream(std::string_view path, std::string body);

  // A load balancer may lead to another cluster, whose revisions mean something else.
  [[nodiscard]] base::Status check_cluster(const etcd::ResponseHeader& header);
  [[nodiscard]] std::unexpected<base::Error> fail(base::ErrorCode code,
                                                  const std::string& problem) const {
    return base::fail(code, server_.address + ": " + problem);
  }

 private:
  [[nodiscard]] client::HttpCall request(std::string_view path, std::string body) const;
  [[nodiscard]] base::Result<std::string> post(std::string_view path, const std::string& body);
  [[nodiscard]] base::Result<std::string> post_once(std::string_view path, const std::string& body);

  EtcdServer server_;
  std::string token_;
  std::uint64_t cluster_id_ = 0;
};

}  // namespace ostraka::migrate
