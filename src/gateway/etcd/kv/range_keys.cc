#include "gateway/etcd/kv/range_keys.h"

#include "base/assert.h"

#include <algorithm>
#include <compare>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

constexpr std::size_t kUnencodedBytesMax = std::size_t{256} << 10;

std::size_t memory_of(const etcd::KeyValue& kv) {
  return sizeof(kv) + kv.key.size() + kv.value.size();
}

std::strong_ordering compare_by(etcd::SortTarget target, const etcd::KeyValue& a,
                                const etcd::KeyValue& b) {
  switch (target) {
    case etcd::SortTarget::key:
      return a.key <=> b.key;
    case etcd::SortTarget::version:
      return a.version <=> b.version;
    case etcd::SortTarget::create:
      return a.create_revision <=> b.create_revision;
    case etcd::SortTarget::mod:
      return a.mod_revision <=> b.mod_revision;
    case etcd::SortTarget::value:
      return a.value <=> b.value;
  }
  OSTRAKA_UNREACHABLE("the sort target was validated");
}

}  // namespace

bool is_sorted(const etcd::RangeRequest& request) {
  return request.sort_target != etcd::SortTarget::key ||
         request.sort_order == etcd::SortOrder::descend;
}

void RangeKeys::add(std::vector<etcd::KeyValue> kvs) {
  // A single key is never encoded here, because a stream holds it back.
  if (!is_sorted(*request_) && kvs_.size() > 1 && kvs_bytes_ > kUnencodedBytesMax) {
    // Protobuf parsers merge concatenated messages, and append to their repeated fields.
    etcd::encode_to(encoded_, etcd::RangeResponse{.kvs = std::exchange(kvs_, {})});
    kvs_bytes_ = 0;
  }
  added_ += std::ssize(kvs);
  for (etcd::KeyValue& kv : kvs) {
    kvs_bytes_ += memory_of(kv);
    kvs_.push_back(std::move(kv));
  }
  if (request_->limit > 0 && std::ssize(kvs_) / 2 >= request_->limit) {
    drop_beyond_limit();
  }
}

std::vector<etcd::KeyValue> RangeKeys::take_all_but_last() {
  OSTRAKA_ASSERT(!is_sorted(*request_) && encoded_.empty(), "a stream encodes no keys in advance");
  std::vector<etcd::KeyValue> taken = std::exchange(kvs_, {});
  if (!taken.empty()) {
    kvs_bytes_ = memory_of(taken.back());
    kvs_.push_back(std::move(taken.back()));
    taken.pop_back();
  }
  return taken;
}

std::string RangeKeys::finish(etcd::RangeResponse& response) {
  if (is_sorted(*request_)) {
    drop_beyond_limit();
    std::sort(kvs_.begin(), kvs_.end(),
              [this](const etcd::KeyValue& a, const etcd::KeyValue& b) { return precedes(a, b); });
    if (request_->keys_only) {
      for (etcd::KeyValue& kv : kvs_) {
        kv.value.clear();  // it was read for sorting
      }
    }
  }
  response.kvs = std::move(kvs_);
  return std::move(encoded_);
}

// Ties are in ascending key order, in either direction.
bool RangeKeys::precedes(const etcd::KeyValue& a, const etcd::KeyValue& b) const {
  const std::strong_ordering order = compare_by(request_->sort_target, a, b);
  if (std::is_eq(order)) {
    return a.key < b.key;
  }
  return std::is_lt(order) != (request_->sort_order == etcd::SortOrder::descend);
}

void RangeKeys::drop_beyond_limit() {
  if (request_->limit <= 0 || std::ssize(kvs_) <= request_->limit) {
    return;
  }
  const auto first_dropped = kvs_.begin() + request_->limit;
  std::nth_element(
      kvs_.begin(), first_dropped, kvs_.end(),
      [this](const etcd::KeyValue& a, const etcd::KeyValue& b) { return precedes(a, b); });
  for (auto kv = first_dropped; kv != kvs_.end(); ++kv) {
    kvs_bytes_ -= memory_of(*kv);
  }
  kvs_.erase(first_dropped, kvs_.end());
}

}  // namespace ostraka::gateway::etcd_api
