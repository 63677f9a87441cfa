#include "gateway/etcd/services.h"

#include "base/assert.h"
#include "gateway/etcd/auth/auth_service.h"
#include "gateway/etcd/cluster/cluster_service.h"
#include "gateway/etcd/health/health_service.h"
#include "gateway/etcd/kv/kv_service.h"
#include "gateway/etcd/lease/lease_service.h"
#include "gateway/etcd/lock/lock_service.h"
#include "gateway/etcd/maintenance/maintenance_service.h"
#include "gateway/etcd/watch/watch_service.h"

#include <string>
#include <string_view>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

// A service comes after those that it uses.
constexpr std::unique_ptr<Service> (*kServices[])(Context&) = {
    make_watch_service, make_kv_service,      make_lease_service,       make_lock_service,
    make_auth_service,  make_cluster_service, make_maintenance_service, make_health_service,
};

// Leases, locks, watches and compactions never wait for admission: a late renewal would lose keys.
std::optional<CommandEffect> admission_of(std::string_view path) {
  if (!path.starts_with("/etcdserverpb.KV/") || path.ends_with("/Compact")) {
    return std::nullopt;
  }
  return path.ends_with("/Range") ? CommandEffect::read : CommandEffect::write;
}

// Clients that were written for etcd 3.3 use the prefix /v3beta.
void add_beta_paths(grpc::Method& method) {
  constexpr std::string_view kPrefix = "/v3/";
  for (const std::string& path : std::vector(method.json_paths)) {
    OSTRAKA_ASSERT(path.starts_with(kPrefix), "a JSON path starts with /v3/");
    method.json_paths.push_back("/v3beta/" + path.substr(kPrefix.size()));
  }
}

}  // namespace

Services::Services(port::Executor& executor, router::Router& router, Host& host,
                   const Options& options)
    : options_(options),
      client_(executor, router, options_, stats_),
      context_{.executor = executor,
               .router = router,
               .host = host,
               .options = options_,
               .stats = stats_,
               .client = client_} {
  for (const auto make_service : kServices) {
    Service& service = *services_.emplace_back(make_service(context_));
    Methods methods;
    service.add_methods(methods);
    for (grpc::Method& method : methods) {
      add_beta_paths(method);
      method.admitted_as = admission_of(method.path);
      open_calls_.guard(method, service.may_wait(method));
      methods_.push_back(std::move(method));
    }
  }
}

Services::~Services() {
  while (!services_.empty()) {
    services_.pop_back();
  }
}

}  // namespace ostraka::gateway::etcd_api
