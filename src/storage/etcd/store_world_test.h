// A store over in-memory rows with typed calls, and builders of requests, for tests.
#pragma once

#include "base/assert.h"
#include "codec/etcd/internal_messages.h"
#include "storage/etcd/memory_rows.h"
#include "storage/etcd/store.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::etcd::testing {

// As a key: the lowest key. As a range's end: no end.
inline std::string zero_key() { return std::string(1, '\0'); }

inline RequestOp put_op(std::string key, std::string value = "v") {
  return {PutRequest{.key = std::move(key), .value = std::move(value)}};
}
inline RequestOp get_op(std::string key, std::string range_end = {}) {
  return {RangeRequest{.key = std::move(key), .range_end = std::move(range_end)}};
}
inline RequestOp delete_op(std::string key, std::string range_end = {}) {
  return {DeleteRangeRequest{.key = std::move(key), .range_end = std::move(range_end)}};
}
inline TxnRequest txn_of(std::vector<Compare> compare, std::vector<RequestOp> success,
                         std::vector<RequestOp> failure = {}) {
  return {
      .compare = std::move(compare), .success = std::move(success), .failure = std::move(failure)};
}
inline RangeRequest all_keys_at(std::int64_t revision = 0) {
  return {.key = zero_key(), .range_end = zero_key(), .revision = revision};
}

class StoreWorld {
 public:
  Outcome execute(CommandKind kind, base::ByteView request) {
    base::Result<Outcome> outcome =
        Store(rows, limits).execute({.kind = kind, .caller = caller, .request = request}, now());
    OSTRAKA_ASSERT(outcome.has_value(), "the rows are sound");
    return *std::move(outcome);
  }
  template <typename Request>
  Error error_of(CommandKind kind, const Request& request) {
    return execute(kind, encode(request)).error;
  }
  template <typename Response, typename Request>
  Response call(CommandKind kind, const Request& request) {
    const Outcome outcome = execute(kind, encode(request));
    OSTRAKA_ASSERT(outcome.error == Error::none, "the command succeeds");
    return decode<Response>(outcome.body).value();
  }

  // Returns the new revision.
  std::int64_t put(const std::string& key, const std::string& value = "v", std::int64_t lease = 0) {
    return call<PutResponse>(CommandKind::put,
                             PutRequest{.key = key, .value = value, .lease = lease})
        .header.revision;
  }
  DeleteRangeResponse remove(const std::string& key, const std::string& range_end = {}) {
    return call<DeleteRangeResponse>(CommandKind::delete_range,
                                     DeleteRangeRequest{.key = key, .range_end = range_end});
  }
  TxnResponse txn(const TxnRequest& request) {
    return call<TxnResponse>(CommandKind::txn, request);
  }
  Error compact(std::int64_t revision) {
    return error_of(CommandKind::compact, CompactionRequest{.revision = revision});
  }
  LeaseGrantResponse grant(std::int64_t id, std::int64_t ttl) {
    return call<LeaseGrantResponse>(CommandKind::lease_grant,
                                    LeaseGrantRequest{.ttl = ttl, .id = id});
  }
  std::int64_t renew(std::int64_t id) {
    return call<LeaseKeepAliveResponse>(CommandKind::lease_keep_alive,
                                        LeaseKeepAliveRequest{.id = id})
        .ttl;
  }
  LeaseTimeToLiveResponse lease(std::int64_t id) {
    return call<LeaseTimeToLiveResponse>(CommandKind::lease_time_to_live,
                                         LeaseTimeToLiveRequest{.id = id, .keys = true});
  }
  StoreStatus status() { return call<StoreStatus>(CommandKind::status, Empty()); }
  RangeStepResponse step(const RangeStepRequest& request) {
    return call<RangeStepResponse>(CommandKind::range_step, request);
  }
  ChangesResponse changes(const ChangesRequest& request) {
    return call<ChangesResponse>(CommandKind::read_changes, request);
  }

  // Joins all steps of a range without a limit.
  RangeResponse range(const RangeRequest& request) {
    RangeResponse whole;
    RangeStepRequest next{.range = request};
    do {
      const RangeStepResponse part = step(next);
      whole.kvs.insert(whole.kvs.end(), part.kvs.begin(), part.kvs.end());
      whole.count += part.count;
      next.range.revision = part.revision;
      next.resume_key = part.next_key;
    } while (!next.resume_key.empty());
    return whole;
  }
  // The events of all keys from `revision` to the present, with prev_kv.
  std::vector<Event> events(std::int64_t revision) {
    std::vector<Event> all;
    ChangesRequest next{
        .key = zero_key(), .range_end = zero_key(), .revision = revision, .prev_kv = true};
    for (;;) {
      const ChangesResponse part = changes(next);
      OSTRAKA_ASSERT(!part.is_compacted, "the revision is retained");
      all.insert(all.end(), part.events.begin(), part.events.end());
      if (part.next_revision > part.header.revision) {
        return all;
      }
      next.revision = part.next_revision;
      next.sequence = part.next_sequence;
    }
  }

  [[nodiscard]] base::WallTime now() const { return base::WallTime::from_milliseconds(now_ms); }
  std::optional<base::WallTime> next_tick() { return Store(rows, limits).next_tick().value(); }
  // Returns whether a tick was due.
  bool tick_if_due() {
    const std::optional<base::WallTime> due = next_tick();
    if (!due.has_value() || *due > now()) {
      return false;
    }
    call<Empty>(CommandKind::tick, Empty());
    return true;
  }
  // Lets time pass under a leader that looks for work every 100 ms.
  void pass(std::int64_t ms) {
    for (; ms > 0; ms -= 100) {
      now_ms += 100;
      tick_if_due();
    }
  }

  MemoryRows rows;
  Limits limits;
  Caller caller = {.is_internal = true};
  std::int64_t now_ms = 1'000'000;
};

}  // namespace ostraka::etcd::testing
