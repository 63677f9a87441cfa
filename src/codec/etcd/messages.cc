#include "codec/etcd/messages.h"

#include "codec/etcd/schema.h"

namespace ostraka::etcd {
namespace {

constexpr std::string_view kSortOrders[] = {"NONE", "ASCEND", "DESCEND"};
constexpr std::string_view kSortTargets[] = {"KEY", "VERSION", "CREATE", "MOD", "VALUE"};
constexpr std::string_view kCompareResults[] = {"EQUAL", "GREATER", "LESS", "NOT_EQUAL"};
constexpr std::string_view kCompareTargets[] = {"VERSION", "CREATE", "MOD", "VALUE", "LEASE"};
constexpr std::string_view kEventTypes[] = {"PUT", "DELETE"};
constexpr std::string_view kFilterTypes[] = {"NOPUT", "NODELETE"};

}  // namespace

constinit const Schema Empty::kSchema = {};

constinit const Schema ResponseHeader::kSchema = {{
    field<&ResponseHeader::cluster_id>(1, "cluster_id"),
    field<&ResponseHeader::member_id>(2, "member_id"),
    field<&ResponseHeader::revision>(3, "revision"),
    field<&ResponseHeader::raft_term>(4, "raft_term"),
}};

constinit const Schema KeyValue::kSchema = {{
    field<&KeyValue::key>(1, "key"),
    field<&KeyValue::create_revision>(2, "create_revision"),
    field<&KeyValue::mod_revision>(3, "mod_revision"),
    field<&KeyValue::version>(4, "version"),
    field<&KeyValue::value>(5, "value"),
    field<&KeyValue::lease>(6, "lease"),
}};

constinit const Schema Event::kSchema = {{
    field<&Event::type>(1, "type", kEventTypes),
    field<&Event::kv>(2, "kv"),
    field<&Event::prev_kv>(3, "prev_kv"),
}};

constinit const Schema RangeRequest::kSchema = {{
    field<&RangeRequest::key>(1, "key"),
    field<&RangeRequest::range_end>(2, "range_end"),
    field<&RangeRequest::limit>(3, "limit"),
    field<&RangeRequest::revision>(4, "revision"),
    field<&RangeRequest::sort_order>(5, "sort_order", kSortOrders),
    field<&RangeRequest::sort_target>(6, "sort_target", kSortTargets),
    field<&RangeRequest::serializable>(7, "serializable"),
    field<&RangeRequest::keys_only>(8, "keys_only"),
    field<&RangeRequest::count_only>(9, "count_only"),
    field<&RangeRequest::min_mod_revision>(10, "min_mod_revision"),
    field<&RangeRequest::max_mod_revision>(11, "max_mod_revision"),
    field<&RangeRequest::min_create_revision>(12, "min_create_revision"),
    field<&RangeRequest::max_create_revision>(13, "max_create_revision"),
}};

constinit const Schema RangeResponse::kSchema = {{
    field<&RangeResponse::header>(1, "header"),
    field<&RangeResponse::kvs>(2, "kvs"),
    field<&RangeResponse::more>(3, "more"),
    field<&RangeResponse::count>(4, "count"),
}};

constinit const Schema PutRequest::kSchema = {{
    field<&PutRequest::key>(1, "key"),
    field<&PutRequest::value>(2, "value"),
    field<&PutRequest::lease>(3, "lease"),
    field<&PutRequest::prev_kv>(4, "prev_kv"),
    field<&PutRequest::ignore_value>(5, "ignore_value"),
    field<&PutRequest::ignore_lease>(6, "ignore_lease"),
}};

constinit const Schema PutResponse::kSchema = {{
    field<&PutResponse::header>(1, "header"),
    field<&PutResponse::prev_kv>(2, "prev_kv"),
}};

constinit const Schema DeleteRangeRequest::kSchema = {{
    field<&DeleteRangeRequest::key>(1, "key"),
    field<&DeleteRangeRequest::range_end>(2, "range_end"),
    field<&DeleteRangeRequest::prev_kv>(3, "prev_kv"),
}};

constinit const Schema DeleteRangeResponse::kSchema = {{
    field<&DeleteRangeResponse::header>(1, "header"),
    field<&DeleteRangeResponse::deleted>(2, "deleted"),
    field<&DeleteRangeResponse::prev_kvs>(3, "prev_kvs"),
}};

constinit const Schema Compare::kSchema = {{
    field<&Compare::result>(1, "result", kCompareResults),
    field<&Compare::target>(2, "target", kCompareTargets),
    field<&Compare::key>(3, "key"),
    field<&Compare::version>(4, "version"),
    field<&Compare::create_revision>(5, "create_revision"),
    field<&Compare::mod_revision>(6, "mod_revision"),
    field<&Compare::value>(7, "value"),
    field<&Compare::lease>(8, "lease"),
    field<&Compare::range_end>(64, "range_end"),
}};

constinit const Schema TxnRequest::kSchema = {{
    field<&TxnRequest::compare>(1, "compare"),
    field<&TxnRequest::success>(2, "success"),
    field<&TxnRequest::failure>(3, "failure"),
}};

constinit const Schema RequestOp::kSchema = {{
    oneof<&RequestOp::request, RangeRequest>(1, "request_range"),
    oneof<&RequestOp::request, PutRequest>(2, "request_put"),
    oneof<&RequestOp::request, DeleteRangeRequest>(3, "request_delete_range"),
    oneof<&RequestOp::request, TxnRequest>(4, "request_txn"),
}};

constinit const Schema TxnResponse::kSchema = {{
    field<&TxnResponse::header>(1, "header"),
    field<&TxnResponse::succeeded>(2, "succeeded"),
    field<&TxnResponse::responses>(3, "responses"),
}};

constinit const Schema ResponseOp::kSchema = {{
    oneof<&ResponseOp::response, RangeResponse>(1, "response_range"),
    oneof<&ResponseOp::response, PutResponse>(2, "response_put"),
    oneof<&ResponseOp::response, DeleteRangeResponse>(3, "response_delete_range"),
    oneof<&ResponseOp::response, TxnResponse>(4, "response_txn"),
}};

constinit const Schema CompactionRequest::kSchema = {{
    field<&CompactionRequest::revision>(1, "revision"),
    field<&CompactionRequest::physical>(2, "physical"),
}};

constinit const Schema CompactionResponse::kSchema = {
    {field<&CompactionResponse::header>(1, "header")}};

constinit const Schema WatchCreateRequest::kSchema = {{
    field<&WatchCreateRequest::key>(1, "key"),
    field<&WatchCreateRequest::range_end>(2, "range_end"),
    field<&WatchCreateRequest::start_revision>(3, "start_revision"),
    field<&WatchCreateRequest::progress_notify>(4, "progress_notify"),
    field<&WatchCreateRequest::filters>(5, "filters", kFilterTypes),
    field<&WatchCreateRequest::prev_kv>(6, "prev_kv"),
    field<&WatchCreateRequest::watch_id>(7, "watch_id"),
    field<&WatchCreateRequest::fragment>(8, "fragment"),
}};

constinit const Schema WatchCancelRequest::kSchema = {
    {field<&WatchCancelRequest::watch_id>(1, "watch_id")}};

constinit const Schema WatchProgressRequest::kSchema = {};

constinit const Schema WatchRequest::kSchema = {{
    oneof<&WatchRequest::request, WatchCreateRequest>(1, "create_request"),
    oneof<&WatchRequest::request, WatchCancelRequest>(2, "cancel_request"),
    oneof<&WatchRequest::request, WatchProgressRequest>(3, "progress_request"),
}};

constinit const Schema WatchResponse::kSchema = {{
    field<&WatchResponse::header>(1, "header"),
    field<&WatchResponse::watch_id>(2, "watch_id"),
    field<&WatchResponse::created>(3, "created"),
    field<&WatchResponse::canceled>(4, "canceled"),
    field<&WatchResponse::compact_revision>(5, "compact_revision"),
    text<&WatchResponse::cancel_reason>(6, "cancel_reason"),
    field<&WatchResponse::fragment>(7, "fragment"),
    field<&WatchResponse::events>(11, "events"),
}};

constinit const Schema LeaseGrantRequest::kSchema = {{
    field<&LeaseGrantRequest::ttl>(1, "TTL"),
    field<&LeaseGrantRequest::id>(2, "ID"),
}};

constinit const Schema LeaseGrantResponse::kSchema = {{
    field<&LeaseGrantResponse::header>(1, "header"),
    field<&LeaseGrantResponse::id>(2, "ID"),
    field<&LeaseGrantResponse::ttl>(3, "TTL"),
    text<&LeaseGrantResponse::error>(4, "error"),
}};

constinit const Schema LeaseRevokeRequest::kSchema = {{field<&LeaseRevokeRequest::id>(1, "ID")}};

constinit const Schema LeaseRevokeResponse::kSchema = {
    {field<&LeaseRevokeResponse::header>(1, "header")}};

constinit const Schema LeaseKeepAliveRequest::kSchema = {
    {field<&LeaseKeepAliveRequest::id>(1, "ID")}};

constinit const Schema LeaseKeepAliveResponse::kSchema = {{
    field<&LeaseKeepAliveResponse::header>(1, "header"),
    field<&LeaseKeepAliveResponse::id>(2, "ID"),
    field<&LeaseKeepAliveResponse::ttl>(3, "TTL"),
}};

constinit const Schema LeaseTimeToLiveRequest::kSchema = {{
    field<&LeaseTimeToLiveRequest::id>(1, "ID"),
    field<&LeaseTimeToLiveRequest::keys>(2, "keys"),
}};

constinit const Schema LeaseTimeToLiveResponse::kSchema = {{
    field<&LeaseTimeToLiveResponse::header>(1, "header"),
    field<&LeaseTimeToLiveResponse::id>(2, "ID"),
    field<&LeaseTimeToLiveResponse::ttl>(3, "TTL"),
    field<&LeaseTimeToLiveResponse::granted_ttl>(4, "grantedTTL"),
    field<&LeaseTimeToLiveResponse::keys>(5, "keys"),
}};

constinit const Schema LeaseLeasesRequest::kSchema = {};

constinit const Schema LeaseStatus::kSchema = {{field<&LeaseStatus::id>(1, "ID")}};

constinit const Schema LeaseLeasesResponse::kSchema = {{
    field<&LeaseLeasesResponse::header>(1, "header"),
    field<&LeaseLeasesResponse::leases>(2, "leases"),
}};

}  // namespace ostraka::etcd
