#include "codec/etcd/lock_messages.h"

#include "codec/etcd/schema.h"

namespace ostraka::etcd {

constinit const Schema LockRequest::kSchema = {{
    field<&LockRequest::name>(1, "name"),
    field<&LockRequest::lease>(2, "lease"),
}};

constinit const Schema LockResponse::kSchema = {{
    field<&LockResponse::header>(1, "header"),
    field<&LockResponse::key>(2, "key"),
}};

constinit const Schema UnlockRequest::kSchema = {{field<&UnlockRequest::key>(1, "key")}};

constinit const Schema UnlockResponse::kSchema = {{field<&UnlockResponse::header>(1, "header")}};

constinit const Schema LeaderKey::kSchema = {{
    field<&LeaderKey::name>(1, "name"),
    field<&LeaderKey::key>(2, "key"),
    field<&LeaderKey::rev>(3, "rev"),
    field<&LeaderKey::lease>(4, "lease"),
}};

constinit const Schema CampaignRequest::kSchema = {{
    field<&CampaignRequest::name>(1, "name"),
    field<&CampaignRequest::lease>(2, "lease"),
    field<&CampaignRequest::value>(3, "value"),
}};

constinit const Schema CampaignResponse::kSchema = {{
    field<&CampaignResponse::header>(1, "header"),
    field<&CampaignResponse::leader>(2, "leader"),
}};

constinit const Schema ProclaimRequest::kSchema = {{
    field<&ProclaimRequest::leader>(1, "leader"),
    field<&ProclaimRequest::value>(2, "value"),
}};

constinit const Schema ProclaimResponse::kSchema = {
    {field<&ProclaimResponse::header>(1, "header")}};

constinit const Schema LeaderRequest::kSchema = {{field<&LeaderRequest::name>(1, "name")}};

constinit const Schema LeaderResponse::kSchema = {{
    field<&LeaderResponse::header>(1, "header"),
    field<&LeaderResponse::kv>(2, "kv"),
}};

constinit const Schema ResignRequest::kSchema = {{field<&ResignRequest::leader>(1, "leader")}};

constinit const Schema ResignResponse::kSchema = {{field<&ResignResponse::header>(1, "header")}};

}  // namespace ostraka::etcd
