// Executes a RangeRequest as bounded steps at one revision.
//
// Invariant: the response is the one that a single read at the first step's revision would give.
// The first step has the consistency that the client asked for, and pins the revision. Any replica
// that has reached the revision gives the same answer, so later steps try the local replica first.
// Threads: one reactor. Destruction cancels the read, and is allowed within the callback.
#pragma once

#include "base/budget.h"
#include "codec/etcd/command.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/messages.h"
#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/etcd/call/pending.h"
#include "gateway/etcd/kv/count_cache.h"
#include "gateway/etcd/kv/range_keys.h"
#include "gateway/grpc/call.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::etcd_api {

struct RangeResult {
  grpc::Status status = {};
  etcd::RangeResponse response = {};  // with a complete header
  std::string encoded_keys = {};      // see RangeKeys::finish()
};

class RangeReader {
 public:
  using OnResult = std::move_only_function<void(RangeResult)>;
  // Returns false to pause the read until resume(). It must not destroy the reader.
  using OnKeys = std::move_only_function<bool(std::vector<etcd::KeyValue>)>;

  // Starts the read; `on_result` is called in a later turn. The sort options must be valid.
  // `caller` and `counts` outlive the reader. `counts` may be null.
  RangeReader(Context& context, const etcd::Caller& caller, etcd::RangeRequest request,
              CountCache* counts, OnResult on_result);
  RangeReader(const RangeReader&) = delete;
  RangeReader& operator=(const RangeReader&) = delete;
  ~RangeReader() = default;

  // Passes on keys as they are read, so that the result has only the last ones, at least one. Call
  // it in the turn of the constructor, and only if the keys need no sorting.
  void stream_to(OnKeys on_keys) { on_keys_ = std::move(on_keys); }
  // Does nothing unless the read is paused.
  void resume();

 private:
  // The state of one attempt.
  struct Progress {
    RangeKeys keys;
    std::int64_t revision = 0;  // 0 until it is pinned
    etcd::RangeResponse response = {};
    std::string resume_key = {};
    std::string last_key = {};  // of the page
    bool is_first_step = true;
    // The keys between the known count's key and the request's key are being counted.
    bool is_counting_gap = false;
  };

  [[nodiscard]] bool has_filters() const;
  [[nodiscard]] bool is_page() const;
  [[nodiscard]] std::int64_t keys_needed() const;
  [[nodiscard]] bool has_all_keys() const;
  [[nodiscard]] etcd::RangeStepRequest next_step() const;
  void send_step();
  void on_refused(const Outcome& outcome);
  void on_step(etcd::RangeStepResponse step);
  [[nodiscard]] bool keep_keys(etcd::RangeStepResponse& step);
  void pass_on_keys();
  void finish();
  void report(RangeResult result);

  Context& context_;
  const etcd::Caller& caller_;
  const etcd::RangeRequest request_;
  CountCache* counts_;
  OnResult on_result_;
  OnKeys on_keys_;
  std::optional<KnownCount> known_count_;
  Progress progress_;
  ReadMode mode_;  // of the next step
  bool is_replica_behind_ = false;
  bool has_streamed_ = false;
  bool is_paused_ = false;
  int restarts_ = 0;
  base::BudgetShare memory_;
  Pending step_;
};

}  // namespace ostraka::gateway::etcd_api
