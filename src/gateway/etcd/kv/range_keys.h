// Collects the keys of a Range response as the steps return them, and sorts and limits them.
//
// A sorted range with a limit holds only about twice the limit, whatever its size. A large range in
// key order is encoded as it arrives, so that no single turn of the reactor encodes all of it.
// Threads: one reactor.
#pragma once

#include "codec/etcd/messages.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::gateway::etcd_api {

// Whether the response has another order than ascending keys.
[[nodiscard]] bool is_sorted(const etcd::RangeRequest& request);

class RangeKeys {
 public:
  // `request` outlives this object.
  explicit RangeKeys(const etcd::RangeRequest& request) : request_(&request) {}

  // `kvs` are in key order, and follow the keys added before.
  void add(std::vector<etcd::KeyValue> kvs);
  [[nodiscard]] std::int64_t added() const { return added_; }
  // The memory in use.
  [[nodiscard]] std::size_t bytes() const { return encoded_.size() + kvs_bytes_; }

  // The keys must not need sorting. The removed keys still count as added.
  [[nodiscard]] std::vector<etcd::KeyValue> take_all_but_last();

  // Moves the keys into the response. The result is the encoding of earlier keys, to which the
  // encoded response must be appended. It is empty for a sorted range.
  [[nodiscard]] std::string finish(etcd::RangeResponse& response);

 private:
  [[nodiscard]] bool precedes(const etcd::KeyValue& a, const etcd::KeyValue& b) const;
  void drop_beyond_limit();

  const etcd::RangeRequest* request_;
  std::string encoded_;
  std::vector<etcd::KeyValue> kvs_;  // after those in encoded_
  std::size_t kvs_bytes_ = 0;
  std::int64_t added_ = 0;
};

}  // namespace ostraka::gateway::etcd_api
