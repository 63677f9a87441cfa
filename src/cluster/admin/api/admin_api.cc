#include "cluster/admin/api/admin_api.h"

#include "cluster/admin/api/handlers.h"
#include "cluster/version_check.h"

#include <cstddef>
#include <map>
#include <string_view>
#include <utility>

namespace ostraka::admin {
namespace {

// A new cluster raises its version within this time.
constexpr base::Duration kDeferLimit = base::Duration::seconds(3);

QueryHandler* query_handler(std::string_view what) {
  static const std::map<std::string_view, QueryHandler*> kHandlers{
      {"keyspaces", list_keyspaces},
      {"shards", list_shards},
      {"nodes", list_nodes},
      {"cluster", show_settings},
      {"sites", list_sites},
      {"stores", list_stores},
      {"users", list_users},
      {"user/export", export_users},
      {"revocations", list_revocations},
  };
  return kHandlers.contains(what) ? kHandlers.at(what) : nullptr;
}

ChangeHandler* change_handler(std::string_view what) {
  static const std::map<std::string_view, ChangeHandler*> kHandlers{
      {"keyspace/drop", drop_keyspace}, {"node/change", change_node},
      {"cluster/set", change_settings}, {"site/add", add_site},
      {"site/remove", remove_site},     {"store/add", add_store},
      {"store/alter", alter_store},     {"store/remove", remove_store},
      {kChangeUsers, change_users},     {"revocation/delete", delete_revocation},
      {"shard/split", split_shard},     {"shard/merge", merge_shard},
      {"shard/move", move_shard},       {"shard/transfer", transfer_shard},
      {"shard/unpin", unpin_shard},     {"shard/recover", recover_shard},
      {"store/attach", attach_store},
  };
  return kHandlers.contains(what) ? kHandlers.at(what) : nullptr;
}

port::Task<Reply> run_request(RequestContext* context, std::string what, std::string body) {
  if (QueryHandler* const query = query_handler(what)) {
    OSTRAKA_CO_ASSIGN(const cluster::ReadDirectory now, co_await context->parts().directory.read());
    co_return query(*context, now.directory);
  }
  if (ChangeHandler* const change = change_handler(what)) {
    co_return co_await context->attempt(std::bind_front(change, context, std::move(body)));
  }
  if (what == "keyspace/create") {
    co_return co_await create_keyspace(context, std::move(body));
  }
  if (what == "keyspace/alter") {
    co_return co_await alter_keyspace(context, std::move(body));
  }
  if (what == "keyspace/replace") {
    co_return co_await replace_keyspace(context, std::move(body));
  }
  if (what == "keyspace/show") {
    co_return co_await show_keyspace(context, std::move(body));
  }
  if (what == "standby" || what.starts_with("standby/")) {
    co_return co_await handle_standby_request(&context->parts().standby, what, std::move(body));
  }
  co_return base::fail(base::ErrorCode::unsupported, "'" + what + "' of a later version");
}

}  // namespace

AdminApi::AdminApi(port::Executor& executor, store::Store& store, cluster::ShardAgent& agent,
                   cluster::ControlPlane& control, standby::Service& standby,
                   const multi_leader::Service& sites)
    : context_(std::make_unique<RequestContext>(
          RequestContext::Parts{.executor = executor,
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
                                .shared_storage = agent.shared_storage(),
                                .standby = standby,
                                .sites = sites})) {}

AdminApi::~AdminApi() = default;

void AdminApi::handle(const std::string& what, const std::string& body, OnReply on_reply) {
  if (context_->version() >= cluster::kKeyspacesVersion) {
    dispatch(what, body, std::move(on_reply));
  } else {
    deferred_.push_back({what, body, std::move(on_reply), context_->now() + kDeferLimit});
  }
}

void AdminApi::dispatch(const std::string& what, const std::string& body, OnReply on_reply) {
  context_->tasks().spawn(run_request(context_.get(), what, body), std::move(on_reply));
}

void AdminApi::run_deferred(bool supports_keyspaces) {
  for (std::size_t i = 0; i < deferred_.size();) {
    if (!supports_keyspaces && context_->now() < deferred_[i].deadline) {
      ++i;
      continue;
    }
    Deferred request = std::move(deferred_[i]);
    deferred_.erase(deferred_.begin() + static_cast<std::ptrdiff_t>(i));
    if (supports_keyspaces) {
      dispatch(request.what, request.body, std::move(request.on_reply));
    } else {
      request.on_reply(cluster::version_error(cluster::kKeyspacesVersion, "keyspaces need"));
    }
  }
}

void AdminApi::stop() {
  for (Deferred& request : std::exchange(deferred_, {})) {
    request.on_reply(base::fail(base::ErrorCode::shutting_down));
  }
  context_->stop();
}

}  // namespace ostraka::admin
