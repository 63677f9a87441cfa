// The plain HTTP pages of an etcd endpoint: /version, /health, /livez, /readyz and /metrics.
//
// They need no authentication and reveal no keys. Threads: one reactor.
#pragma once

#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/etcd/call/pending.h"
#include "gateway/grpc/server.h"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::etcd_api {

struct Page {
  std::string path;
  grpc::PageHandler handler;
};

class HealthPages {
 public:
  explicit HealthPages(Context& context) : context_(context) {}

  // The handlers refer to this object.
  [[nodiscard]] std::vector<Page> list();

 private:
  void health(std::string_view query, grpc::PageResponder respond);
  void check_read(ReadMode mode, bool is_verbose, grpc::PageResponder respond);
  // Reads from the keyspace, and reports the outcome.
  void probe(ReadMode mode, KeyspaceClient::OnOutcome on_outcome);

  Context& context_;
  std::uint64_t last_probe_ = 0;
  std::map<std::uint64_t, Pending> probes_;
};

}  // namespace ostraka::gateway::etcd_api
