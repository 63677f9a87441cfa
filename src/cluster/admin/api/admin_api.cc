#include "cluster/admin/api/admin_api.h"

#include "cluster/admin/api/cache_requests.h"
#include "cluster/admin/api/standby_requests.h"

#include <cstddef>
#include <utility>

namespace ostraka::admin {
namespace {

// A new cluster raises its version within this time.
constexpr base::Duration kDeferLimit = base::Duration::seconds(3);

}  // namespace

AdminApi::AdminApi(port::Executor& executor, store::Store& store, cluster::ShardAgent& agent,
                   cluster::ControlPlane& control, standby::Service& standby,
                   const multi_leader::Service& sites)
    : executor_(executor),
      store_(store),
      standby_(standby),
      requests_({.executor = executor,
                 .store = store,
                 .router = agent.router(),
                 .reports = agent.reports(),
                 .nodes = agent.node_reports(),
                 .directory = agent.directory(),
                 .merge_controller = control.merge_controller(),
                 .orders = control.orders(),
                 .controller = control.controller(),
                 .recovery = control.recovery(),
                 .rings = control.rings(),
                 .shared_storage = agent.shared_storage()},
                sites),
      history_requests_({executor, store, agent.router(), agent.directory(), requests_}),
      change_stream_requests_(
          {executor, store, agent.router(), agent.directory(), history_requests_}),
      cache_requests_(std::make_unique<CacheRequests>(
          cluster::CacheLimits::Parts{executor, store, agent.router(), agent.directory()},
          change_stream_requests_)) {}

AdminApi::~AdminApi() = default;

void AdminApi::handle(const std::string& what, const std::string& body, OnReply on_reply) {
  if (store_.find(model::kMetaShard)->cluster_version() >= cluster::kKeyspacesVersion) {
    dispatch(what, body, std::move(on_reply));
  } else {
    deferred_.push_back({what, body, std::move(on_reply), executor_.now() + kDeferLimit});
  }
}

void AdminApi::dispatch(const std::string& what, const std::string& body, OnReply on_reply) {
  if (is_standby_request(what)) {
    handle_standby_request(standby_, what, body, std::move(on_reply));
  } else if (what == "keyspace/create") {
    standby_.refresh_inventory(
        [this, what, body, reply = std::move(on_reply)](const base::Result<bool>& asked) mutable {
          asked.has_value() ? cache_requests_->handle(what, body, std::move(reply))
                            : reply(std::unexpected(asked.error()));
        });
  } else {
    cache_requests_->handle(what, body, std::move(on_reply));
  }
}

void AdminApi::run_deferred(bool supports_keyspaces) {
  for (std::size_t i = 0; i < deferred_.size();) {
    if (!supports_keyspaces && executor_.now() < deferred_[i].deadline) {
      ++i;
      continue;
    }
    Deferred request = std::move(deferred_[i]);
    deferred_.erase(deferred_.begin() + static_cast<std::ptrdiff_t>(i));
    if (supports_keyspaces) {
      dispatch(request.what, request.body, std::move(request.on_reply));
    } else {
      request.on_reply(base::fail(
          base::ErrorCode::unsupported,
          "keyspaces need cluster version 2: upgrade every node, and see --raise-version-after"));
    }
  }
}

void AdminApi::stop() {
  for (Deferred& request : std::exchange(deferred_, {})) {
    request.on_reply(base::fail(base::ErrorCode::shutting_down));
  }
  requests_.stop();
}

}  // namespace ostraka::admin
