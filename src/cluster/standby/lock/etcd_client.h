// The few calls of etcd's JSON gateway that the failover lock needs. The server may be etcd or an
// etcd keyspace of Ostraka.
//
// One call at a time. Errors: those of HttpClient; unauthenticated, permission_denied,
// invalid_argument and no_leader, with the text of the server; malformed. A write may take effect
// despite an error. Threads: as HttpClient.
#pragma once

#include "base/result.h"
#include "cluster/standby/lock/http_client.h"
#include "cluster/standby/options.h"
#include "codec/etcd/messages.h"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::standby {

class EtcdClient {
 public:
  template <typename Value>
  using Callback = std::move_only_function<void(base::Result<Value>)>;

  // `options` outlives the client, and is read at each login. `timeout` is for each HTTP request.
  EtcdClient(const HttpPorts& ports, const Options& options, std::vector<std::string> urls,
             base::Duration timeout)
      : http_(ports, std::move(urls), timeout), options_(options) {}

  void txn(const etcd::TxnRequest& request, Callback<etcd::TxnResponse> done);
  void grant_lease(std::int64_t ttl_seconds, Callback<etcd::LeaseGrantResponse> done);
  // The TTL of the response is 0 if the lease has expired.
  void renew_lease(std::int64_t id, Callback<etcd::LeaseKeepAliveResponse> done);
  void revoke_lease(std::int64_t id, Callback<etcd::LeaseRevokeResponse> done);

 private:
  // Logs in first if necessary. `done` gets the body of a successful response.
  void call(std::string_view path, std::string body, Callback<std::string> done);
  void post(std::string_view path, std::string_view body, Callback<std::string> done);

  HttpClient http_;
  const Options& options_;
  std::string token_;
};

}  // namespace ostraka::standby
