// The few calls of etcd's JSON gateway that the failover lock needs. The server may be etcd or an
// etcd keyspace of Ostraka.
//
// One call at a time. Errors: those of HttpClient; unauthenticated, permission_denied,
// invalid_argument and no_leader, with the text of the server; malformed. A write may take effect
// despite an error. After a call is cancelled, the client may only be destroyed.
// Threads: one reactor. A call always waits, and its caller may then destroy the client.
#pragma once

#include "base/result.h"
#include "cluster/standby/lock/http_client.h"
#include "cluster/standby/options.h"
#include "codec/etcd/messages.h"
#include "port/task/task.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::standby {

class EtcdClient {
 public:
  // `options` outlives the client, and is read at each login. `timeout` is for each HTTP request.
  EtcdClient(const HttpPorts& ports, const Options& options, std::vector<std::string> urls,
             base::Duration timeout)
      : http_(ports, std::move(urls), timeout), options_(options) {}

  port::Task<base::Result<etcd::TxnResponse>> txn(etcd::TxnRequest request);
  port::Task<base::Result<etcd::LeaseGrantResponse>> grant_lease(std::int64_t ttl_seconds);
  // The TTL of the response is 0 if the lease has expired.
  port::Task<base::Result<etcd::LeaseKeepAliveResponse>> renew_lease(std::int64_t id);
  port::Task<base::Result<etcd::LeaseRevokeResponse>> revoke_lease(std::int64_t id);

 private:
  // Logs in first if necessary. Returns the body of a successful response.
  port::Task<base::Result<std::string>> call(const char* path, std::string body);
  port::Task<base::Result<std::string>> post(const char* path, std::string body);

  HttpClient http_;
  const Options& options_;
  std::string token_;
};

}  // namespace ostraka::standby
