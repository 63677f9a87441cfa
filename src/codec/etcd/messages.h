// The messages of the KV, Watch and Lease services.
//
// Names and meanings are those of etcd 3.6. Threads: values.
#pragma once

#include "codec/etcd/protobuf.h"

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace ostraka::etcd {

enum class SortOrder : std::int32_t { none, ascend, descend };
enum class SortTarget : std::int32_t { key, version, create, mod, value };
enum class CompareResult : std::int32_t { equal, greater, less, not_equal };
enum class CompareTarget : std::int32_t { version, create, mod, value, lease };
enum class EventType : std::int32_t { put, remove };
enum class FilterType : std::int32_t { no_put, no_delete };

// For commands without a request or a response.
struct Empty {
  static const Schema kSchema;
};

struct ResponseHeader {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::int64_t revision = 0;
  std::uint64_t raft_term = 0;
  static const Schema kSchema;
  friend bool operator==(const ResponseHeader&, const ResponseHeader&) = default;
};

struct KeyValue {
  std::string key = {};
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t version = 0;
  std::string value = {};
  std::int64_t lease = 0;
  static const Schema kSchema;
  friend bool operator==(const KeyValue&, const KeyValue&) = default;
};

struct Event {
  EventType type = EventType::put;
  KeyValue kv = {};
  std::optional<KeyValue> prev_kv = {};
  static const Schema kSchema;
  friend bool operator==(const Event&, const Event&) = default;
};

struct RangeRequest {
  std::string key = {};
  std::string range_end = {};
  std::int64_t limit = 0;
  std::int64_t revision = 0;
  SortOrder sort_order = SortOrder::none;
  SortTarget sort_target = SortTarget::key;
  bool serializable = false;
  bool keys_only = false;
  bool count_only = false;
  std::int64_t min_mod_revision = 0;
  std::int64_t max_mod_revision = 0;
  std::int64_t min_create_revision = 0;
  std::int64_t max_create_revision = 0;
  static const Schema kSchema;
};

struct RangeResponse {
  ResponseHeader header = {};
  std::vector<KeyValue> kvs = {};
  bool more = false;
  std::int64_t count = 0;
  static const Schema kSchema;
};

struct PutRequest {
  std::string key = {};
  std::string value = {};
  std::int64_t lease = 0;
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;
  static const Schema kSchema;
};

struct PutResponse {
  ResponseHeader header = {};
  std::optional<KeyValue> prev_kv = {};
  static const Schema kSchema;
};

struct DeleteRangeRequest {
  std::string key = {};
  std::string range_end = {};
  bool prev_kv = false;
  static const Schema kSchema;
};

struct DeleteRangeResponse {
  ResponseHeader header = {};
  std::int64_t deleted = 0;
  std::vector<KeyValue> prev_kvs = {};
  static const Schema kSchema;
};

// At most one of the optional fields is set. If the one that `target` names is not, it counts as 0
// or as empty.
struct Compare {
  CompareResult result = CompareResult::equal;
  CompareTarget target = CompareTarget::version;
  std::string key = {};
  std::optional<std::int64_t> version = {};
  std::optional<std::int64_t> create_revision = {};
  std::optional<std::int64_t> mod_revision = {};
  std::optional<std::string> value = {};
  std::optional<std::int64_t> lease = {};
  std::string range_end = {};
  static const Schema kSchema;
};

struct RequestOp;

// The lists of operations have no initializer, because their element type is still incomplete.
struct TxnRequest {
  std::vector<Compare> compare = {};
  std::vector<RequestOp> success;
  std::vector<RequestOp> failure;
  static const Schema kSchema;
};

struct RequestOp {
  std::variant<std::monostate, RangeRequest, PutRequest, DeleteRangeRequest, TxnRequest> request =
      {};
  static const Schema kSchema;
};

struct ResponseOp;

struct TxnResponse {
  ResponseHeader header = {};
  bool succeeded = false;
  std::vector<ResponseOp> responses;
  static const Schema kSchema;
};

struct ResponseOp {
  std::variant<std::monostate, RangeResponse, PutResponse, DeleteRangeResponse, TxnResponse>
      response = {};
  static const Schema kSchema;
};

struct CompactionRequest {
  std::int64_t revision = 0;
  bool physical = false;
  static const Schema kSchema;
};

struct CompactionResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct WatchCreateRequest {
  std::string key = {};
  std::string range_end = {};
  std::int64_t start_revision = 0;
  bool progress_notify = false;
  std::vector<FilterType> filters = {};
  bool prev_kv = false;
  std::int64_t watch_id = 0;
  bool fragment = false;
  static const Schema kSchema;
};

struct WatchCancelRequest {
  std::int64_t watch_id = 0;
  static const Schema kSchema;
};

struct WatchProgressRequest {
  static const Schema kSchema;
};

struct WatchRequest {
  std::variant<std::monostate, WatchCreateRequest, WatchCancelRequest, WatchProgressRequest>
      request = {};
  static const Schema kSchema;
};

struct WatchResponse {
  ResponseHeader header = {};
  std::int64_t watch_id = 0;
  bool created = false;
  bool canceled = false;
  std::int64_t compact_revision = 0;
  std::string cancel_reason = {};
  bool fragment = false;
  std::vector<Event> events = {};
  static const Schema kSchema;
};

struct LeaseGrantRequest {
  std::int64_t ttl = 0;
  std::int64_t id = 0;
  static const Schema kSchema;
};

struct LeaseGrantResponse {
  ResponseHeader header = {};
  std::int64_t id = 0;
  std::int64_t ttl = 0;
  std::string error = {};
  static const Schema kSchema;
};

struct LeaseRevokeRequest {
  std::int64_t id = 0;
  static const Schema kSchema;
};

struct LeaseRevokeResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct LeaseKeepAliveRequest {
  std::int64_t id = 0;
  static const Schema kSchema;
};

struct LeaseKeepAliveResponse {
  ResponseHeader header = {};
  std::int64_t id = 0;
  std::int64_t ttl = 0;
  static const Schema kSchema;
};

struct LeaseTimeToLiveRequest {
  std::int64_t id = 0;
  bool keys = false;
  static const Schema kSchema;
};

struct LeaseTimeToLiveResponse {
  ResponseHeader header = {};
  std::int64_t id = 0;
  std::int64_t ttl = 0;
  std::int64_t granted_ttl = 0;
  std::vector<std::string> keys = {};
  static const Schema kSchema;
};

struct LeaseLeasesRequest {
  static const Schema kSchema;
};

struct LeaseStatus {
  std::int64_t id = 0;
  static const Schema kSchema;
};

struct LeaseLeasesResponse {
  ResponseHeader header = {};
  std::vector<LeaseStatus> leases = {};
  static const Schema kSchema;
};

}  // namespace ostraka::etcd
