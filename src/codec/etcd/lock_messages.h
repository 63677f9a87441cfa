// The messages of the Lock and Election services.
//
// Names and meanings are those of etcd 3.6. Threads: values.
#pragma once

#include "codec/etcd/messages.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::etcd {

struct LockRequest {
  std::string name = {};
  std::int64_t lease = 0;
  static const Schema kSchema;
};

struct LockResponse {
  ResponseHeader header = {};
  std::string key = {};
  static const Schema kSchema;
};

struct UnlockRequest {
  std::string key = {};
  static const Schema kSchema;
};

struct UnlockResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct LeaderKey {
  std::string name = {};
  std::string key = {};
  std::int64_t rev = 0;
  std::int64_t lease = 0;
  static const Schema kSchema;
};

struct CampaignRequest {
  std::string name = {};
  std::int64_t lease = 0;
  std::string value = {};
  static const Schema kSchema;
};

struct CampaignResponse {
  ResponseHeader header = {};
  std::optional<LeaderKey> leader = {};
  static const Schema kSchema;
};

struct ProclaimRequest {
  std::optional<LeaderKey> leader = {};
  std::string value = {};
  static const Schema kSchema;
};

struct ProclaimResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct LeaderRequest {
  std::string name = {};
  static const Schema kSchema;
};

struct LeaderResponse {
  ResponseHeader header = {};
  std::optional<KeyValue> kv = {};
  static const Schema kSchema;
};

struct ResignRequest {
  std::optional<LeaderKey> leader = {};
  static const Schema kSchema;
};

struct ResignResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

}  // namespace ostraka::etcd
