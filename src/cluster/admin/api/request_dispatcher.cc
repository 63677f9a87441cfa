#include "cluster/admin/api/request_dispatcher.h"

#include <functional>
#include <utility>

namespace ostraka::admin {

RequestDispatcher::RequestDispatcher(const RequestContext::Parts& parts,
                                     const multi_leader::Service& sites)
    : context_(parts),
      keyspaces_(context_),
      shards_(context_),
      nodes_(context_),
      settings_(context_),
      sites_(context_, sites),
      queries_{
          {"keyspaces", std::bind_front(&KeyspaceRequests::list_keyspaces, &keyspaces_)},
          {"shards", std::bind_front(&ShardRequests::list_shards, &shards_)},
          {"nodes", std::bind_front(&NodeRequests::list_nodes, &nodes_)},
          {"cluster", std::bind_front(&SettingsRequests::show, &settings_)},
          {"sites", std::bind_front(&SiteRequests::show, &sites_)},
          {"stores", &StoreRequests::list},
          {"users", std::bind_front(&AccessRequests::list_users, &access_)},
          {"user/export", std::bind_front(&AccessRequests::export_users, &access_)},
          {"revocations", std::bind_front(&AccessRequests::list_revocations, &access_)},
          {"keyspace/show", std::bind_front(&KeyspaceRequests::show, &keyspaces_)},
      },
      changes_{
          {"keyspace/create", std::bind_front(&KeyspaceRequests::create, &keyspaces_)},
          {"keyspace/drop", std::bind_front(&KeyspaceRequests::drop, &keyspaces_)},
          {"keyspace/alter", std::bind_front(&KeyspaceRequests::alter, &keyspaces_)},
          {"node/change", std::bind_front(&NodeRequests::change_node, &nodes_)},
          {"cluster/set", std::bind_front(&SettingsRequests::change, &settings_)},
          {"site/add", std::bind_front(&SiteRequests::add, &sites_)},
          {"site/remove", std::bind_front(&SiteRequests::remove, &sites_)},
          {"store/add", std::bind_front(&StoreRequests::add, &stores_)},
          {"store/alter", std::bind_front(&StoreRequests::alter, &stores_)},
          {"store/remove", std::bind_front(&StoreRequests::remove, &stores_)},
          {kChangeUsers, std::bind_front(&AccessRequests::change_users, &access_)},
          {"revocation/delete", std::bind_front(&AccessRequests::delete_revocation, &access_)},
          {"shard/split", std::bind_front(&ShardRequests::split, &shards_)},
          {"shard/merge", std::bind_front(&ShardRequests::merge, &shards_)},
          {"shard/move", std::bind_front(&ShardRequests::move, &shards_)},
          {"shard/transfer", std::bind_front(&ShardRequests::transfer, &shards_)},
          {"shard/unpin", std::bind_front(&ShardRequests::unpin, &shards_)},
          {"shard/recover", std::bind_front(&ShardRequests::recover, &shards_)},
      } {}

void RequestDispatcher::handle(const std::string& what, const std::string& body, OnReply on_reply) {
  if (const auto query = queries_.find(what); query != queries_.end()) {
    context_.query(query->second, body, std::move(on_reply));
  } else if (const auto change = changes_.find(what); change != changes_.end()) {
    context_.attempt(change->second, body, std::move(on_reply));
  } else {
    on_reply(base::fail(base::ErrorCode::unsupported, "'" + what + "' of a later version"));
  }
}

void RequestDispatcher::stop() {
  context_.stop();
  keyspaces_.stop();
}

}  // namespace ostraka::admin
