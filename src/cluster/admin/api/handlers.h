// The handlers of administrative requests, which are defined in the files *_requests.cc. Bodies
// and replies are JSON, as in docs/reference/http-api.md.
//
// Threads: one reactor. Handlers run only on the leader of the meta shard.
#pragma once

#include "cluster/admin/api/request_context.h"

#include <string>

namespace ostraka::admin {

// The directory was read after the request arrived.
using QueryHandler = Reply(const RequestContext& context, const model::Directory& directory);

QueryHandler list_keyspaces;
QueryHandler list_shards;
QueryHandler list_nodes;
QueryHandler show_settings;
QueryHandler list_sites;
QueryHandler list_stores;
QueryHandler list_users;
QueryHandler export_users;
QueryHandler list_revocations;

// One attempt to change the directory: see RequestContext::attempt().
using ChangeHandler = port::Task<Reply>(RequestContext* context, std::string body,
                                        cluster::ReadDirectory now);

ChangeHandler drop_keyspace;
ChangeHandler change_node;
ChangeHandler change_settings;
ChangeHandler add_site;
ChangeHandler remove_site;
ChangeHandler add_store;
ChangeHandler alter_store;
ChangeHandler attach_store;
ChangeHandler remove_store;
ChangeHandler change_users;
ChangeHandler delete_revocation;
ChangeHandler split_shard;
ChangeHandler merge_shard;
ChangeHandler move_shard;
ChangeHandler transfer_shard;
ChangeHandler unpin_shard;
ChangeHandler recover_shard;
ChangeHandler recover_from_store;

// These also wait for the shards, and therefore access the directory themselves.
port::Task<Reply> create_keyspace(RequestContext* context, std::string body);
port::Task<Reply> alter_keyspace(RequestContext* context, std::string body);
port::Task<Reply> replace_keyspace(RequestContext* context, std::string body);
port::Task<Reply> show_keyspace(RequestContext* context, std::string body);

// The requests under /admin/standby, and the control requests of the paired cluster.
port::Task<Reply> handle_standby_request(standby::Service* service, std::string what,
                                         std::string body);

}  // namespace ostraka::admin
