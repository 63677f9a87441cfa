#include "codec/etcd/cluster_messages.h"

#include "codec/etcd/schema.h"

namespace ostraka::etcd {
namespace {

constexpr std::string_view kAlarmTypes[] = {"NONE", "NOSPACE", "CORRUPT"};
constexpr std::string_view kAlarmActions[] = {"GET", "ACTIVATE", "DEACTIVATE"};
constexpr std::string_view kDowngradeActions[] = {"VALIDATE", "ENABLE", "CANCEL"};
constexpr std::string_view kServingStatuss[] = {"UNKNOWN", "SERVING", "NOT_SERVING",
                                                "SERVICE_UNKNOWN"};

}  // namespace

constinit const Schema Member::kSchema = {{
    field<&Member::id>(1, "ID"),
    text<&Member::name>(2, "name"),
    text<&Member::peer_urls>(3, "peerURLs"),
    text<&Member::client_urls>(4, "clientURLs"),
    field<&Member::is_learner>(5, "isLearner"),
}};

constinit const Schema MemberAddRequest::kSchema = {{
    text<&MemberAddRequest::peer_urls>(1, "peerURLs"),
    field<&MemberAddRequest::is_learner>(2, "isLearner"),
}};

constinit const Schema MemberAddResponse::kSchema = {{
    field<&MemberAddResponse::header>(1, "header"),
    field<&MemberAddResponse::member>(2, "member"),
    field<&MemberAddResponse::members>(3, "members"),
}};

constinit const Schema MemberRemoveRequest::kSchema = {{field<&MemberRemoveRequest::id>(1, "ID")}};

constinit const Schema MemberRemoveResponse::kSchema = {{
    field<&MemberRemoveResponse::header>(1, "header"),
    field<&MemberRemoveResponse::members>(2, "members"),
}};

constinit const Schema MemberUpdateRequest::kSchema = {{
    field<&MemberUpdateRequest::id>(1, "ID"),
    text<&MemberUpdateRequest::peer_urls>(2, "peerURLs"),
}};

constinit const Schema MemberUpdateResponse::kSchema = {{
    field<&MemberUpdateResponse::header>(1, "header"),
    field<&MemberUpdateResponse::members>(2, "members"),
}};

constinit const Schema MemberListRequest::kSchema = {
    {field<&MemberListRequest::linearizable>(1, "linearizable")}};

constinit const Schema MemberListResponse::kSchema = {{
    field<&MemberListResponse::header>(1, "header"),
    field<&MemberListResponse::members>(2, "members"),
}};

constinit const Schema MemberPromoteRequest::kSchema = {
    {field<&MemberPromoteRequest::id>(1, "ID")}};

constinit const Schema MemberPromoteResponse::kSchema = {{
    field<&MemberPromoteResponse::header>(1, "header"),
    field<&MemberPromoteResponse::members>(2, "members"),
}};

constinit const Schema AlarmRequest::kSchema = {{
    field<&AlarmRequest::action>(1, "action", kAlarmActions),
    field<&AlarmRequest::member_id>(2, "memberID"),
    field<&AlarmRequest::alarm>(3, "alarm", kAlarmTypes),
}};

constinit const Schema AlarmMember::kSchema = {{
    field<&AlarmMember::member_id>(1, "memberID"),
    field<&AlarmMember::alarm>(2, "alarm", kAlarmTypes),
}};

constinit const Schema AlarmResponse::kSchema = {{
    field<&AlarmResponse::header>(1, "header"),
    field<&AlarmResponse::alarms>(2, "alarms"),
}};

constinit const Schema StatusRequest::kSchema = {};

constinit const Schema DowngradeInfo::kSchema = {{
    field<&DowngradeInfo::enabled>(1, "enabled"),
    text<&DowngradeInfo::target_version>(2, "targetVersion"),
}};

constinit const Schema StatusResponse::kSchema = {{
    field<&StatusResponse::header>(1, "header"),
    text<&StatusResponse::version>(2, "version"),
    field<&StatusResponse::db_size>(3, "dbSize"),
    field<&StatusResponse::leader>(4, "leader"),
    field<&StatusResponse::raft_index>(5, "raftIndex"),
    field<&StatusResponse::raft_term>(6, "raftTerm"),
    field<&StatusResponse::raft_applied_index>(7, "raftAppliedIndex"),
    text<&StatusResponse::errors>(8, "errors"),
    field<&StatusResponse::db_size_in_use>(9, "dbSizeInUse"),
    field<&StatusResponse::is_learner>(10, "isLearner"),
    text<&StatusResponse::storage_version>(11, "storageVersion"),
    field<&StatusResponse::db_size_quota>(12, "dbSizeQuota"),
    field<&StatusResponse::downgrade_info>(13, "downgradeInfo"),
}};

constinit const Schema DefragmentRequest::kSchema = {};

constinit const Schema DefragmentResponse::kSchema = {
    {field<&DefragmentResponse::header>(1, "header")}};

constinit const Schema HashRequest::kSchema = {};

constinit const Schema HashResponse::kSchema = {{
    field<&HashResponse::header>(1, "header"),
    field<&HashResponse::hash>(2, "hash"),
}};

constinit const Schema HashKVRequest::kSchema = {{field<&HashKVRequest::revision>(1, "revision")}};

constinit const Schema HashKVResponse::kSchema = {{
    field<&HashKVResponse::header>(1, "header"),
    field<&HashKVResponse::hash>(2, "hash"),
    field<&HashKVResponse::compact_revision>(3, "compact_revision"),
    field<&HashKVResponse::hash_revision>(4, "hash_revision"),
}};

constinit const Schema SnapshotRequest::kSchema = {};

constinit const Schema SnapshotResponse::kSchema = {{
    field<&SnapshotResponse::header>(1, "header"),
    field<&SnapshotResponse::remaining_bytes>(2, "remaining_bytes"),
    field<&SnapshotResponse::blob>(3, "blob"),
    text<&SnapshotResponse::version>(4, "version"),
}};

constinit const Schema MoveLeaderRequest::kSchema = {
    {field<&MoveLeaderRequest::target_id>(1, "targetID")}};

constinit const Schema MoveLeaderResponse::kSchema = {
    {field<&MoveLeaderResponse::header>(1, "header")}};

constinit const Schema DowngradeRequest::kSchema = {{
    field<&DowngradeRequest::action>(1, "action", kDowngradeActions),
    text<&DowngradeRequest::version>(2, "version"),
}};

constinit const Schema DowngradeResponse::kSchema = {{
    field<&DowngradeResponse::header>(1, "header"),
    text<&DowngradeResponse::version>(2, "version"),
}};

constinit const Schema RpcStatus::kSchema = {{
    field<&RpcStatus::code>(1, "code"),
    text<&RpcStatus::message>(2, "message"),
}};

constinit const Schema HealthCheckRequest::kSchema = {
    {text<&HealthCheckRequest::service>(1, "service")}};

constinit const Schema HealthCheckResponse::kSchema = {
    {field<&HealthCheckResponse::status>(1, "status", kServingStatuss)}};

}  // namespace ostraka::etcd
