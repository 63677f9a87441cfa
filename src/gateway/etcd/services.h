// All etcd services of one keyspace, without a transport. Server registers them with a gRPC server,
// and unit tests call them directly.
//
// Threads: one reactor. The executor, the router and the host outlive this object, which outlives
// the handlers of its calls.
#pragma once

#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/etcd/call/open_calls.h"
#include "gateway/etcd/call/service.h"
#include "gateway/etcd/health/health_pages.h"
#include "gateway/etcd/host.h"
#include "gateway/etcd/options.h"
#include "port/executor.h"
#include "routing/router/router.h"

#include <memory>
#include <vector>

namespace ostraka::gateway::etcd_api {

class Services {
 public:
  Services(port::Executor& executor, router::Router& router, Host& host, const Options& options);
  Services(const Services&) = delete;
  Services& operator=(const Services&) = delete;
  ~Services();

  [[nodiscard]] const Methods& methods() const { return methods_; }
  [[nodiscard]] std::vector<Page> pages() { return pages_.list(); }
  [[nodiscard]] Context& context() { return context_; }

  // Refuses new calls, and ends the calls that would wait indefinitely.
  void drain() { open_calls_.drain(); }

 private:
  Options options_;
  Stats stats_;
  KeyspaceClient client_;
  Context context_;
  OpenCalls open_calls_{context_};
  HealthPages pages_{context_};
  std::vector<std::unique_ptr<Service>> services_;
  Methods methods_;
};

}  // namespace ostraka::gateway::etcd_api
