#include "gateway/etcd/kv/range_reader.h"

#include "gateway/etcd/call/response_limit.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

constexpr int kRestartsMax = 3;

ReadMode mode_of(const etcd::RangeRequest& request) {
  return request.serializable ? ReadMode::serializable : ReadMode::linearizable;
}

}  // namespace

RangeReader::RangeReader(Context& context, const etcd::Caller& caller, etcd::RangeRequest request,
                         CountCache* counts, OnResult on_result)
    : context_(context),
      caller_(caller),
      request_(std::move(request)),
      counts_(counts),
      on_result_(std::move(on_result)),
      progress_{.keys = RangeKeys(request_),
                .revision = std::max<std::int64_t>(request_.revision, 0)},
      mode_(mode_of(request_)),
      memory_(context.options.response_budget) {
  if (counts_ != nullptr && is_page() && request_.revision > 0) {
    known_count_ = counts_->find(
        {.revision = request_.revision, .range_end = request_.range_end, .key = request_.key});
  }
  send_step();
}

bool RangeReader::has_filters() const {
  return request_.min_mod_revision != 0 || request_.max_mod_revision != 0 ||
         request_.min_create_revision != 0 || request_.max_create_revision != 0;
}

// The response is the first keys of the range.
bool RangeReader::is_page() const {
  return request_.limit > 0 && !request_.count_only && !is_sorted(request_) && !has_filters();
}

// How many keys, in key order, determine the response. 0: all.
std::int64_t RangeReader::keys_needed() const {
  if (request_.limit <= 0 || request_.limit == std::numeric_limits<std::int64_t>::max()) {
    return 0;
  }
  if (!is_sorted(request_)) {
    return request_.limit;
  }
  // With a sort target but no sort order, etcd sorts only the first limit + 1 keys.
  return request_.sort_order == etcd::SortOrder::none && !has_filters() ? request_.limit + 1 : 0;
}

bool RangeReader::has_all_keys() const {
  return keys_needed() > 0 && progress_.keys.added() >= keys_needed();
}

etcd::RangeStepRequest RangeReader::next_step() const {
  etcd::RangeStepRequest step{.resume_key = progress_.resume_key};
  if (progress_.is_counting_gap) {
    step.range = {.key = known_count_->key, .range_end = request_.key, .count_only = true};
  } else if (!has_all_keys()) {
    step.range = request_;
    step.range.limit = keys_needed() == 0 ? 0 : keys_needed() - progress_.keys.added();
    step.range.keys_only = request_.keys_only && request_.sort_target != etcd::SortTarget::value;
    step.stop_at_limit = known_count_.has_value();
  } else {
    // With filters, `more` does not follow from the count: one more key must pass them.
    step.range = request_;
    step.range.limit = 1;
    step.range.keys_only = true;
    step.range.count_only = !has_filters() || progress_.response.more;
  }
  step.range.revision = progress_.revision;
  return step;
}

void RangeReader::send_step() {
  const std::string request = etcd::encode(next_step());
  // The gap lies outside the client's range, so the client may lack the permission to read it. The
  // client learns only the count of its own range.
  const etcd::Command command{
      .kind = etcd::CommandKind::range_step,
      .caller = progress_.is_counting_gap ? etcd::Caller{.is_internal = true} : caller_,
      .request = request};
  step_ = context_.client.send(
      command,
      [this](const Outcome& outcome) {
        if (!outcome.ok()) {
          on_refused(outcome);
        } else if (auto step = etcd::decode<etcd::RangeStepResponse>(outcome.body)) {
          on_step(*std::move(step));
        } else {
          report({.status = status_of(step.error(), /*is_write=*/false)});
        }
      },
      mode_);
}

void RangeReader::on_refused(const Outcome& outcome) {
  const bool is_later_step_refused = !progress_.is_first_step && outcome.error != etcd::Error::none;
  if (is_later_step_refused && outcome.error == etcd::Error::compacted && request_.revision <= 0 &&
      !has_streamed_) {
    // The client asked for the current revision, so it does not expect this error. A stream cannot
    // start again, because it has sent keys of the compacted revision.
    if (++restarts_ > kRestartsMax) {
      report({.status = {.code = grpc::Code::unavailable,
                         .message = "ostraka: compactions keep overtaking this read; try again"}});
      return;
    }
    progress_ = {.keys = RangeKeys(request_)};
    mode_ = mode_of(request_);
    send_step();
  } else if (is_later_step_refused && mode_ == ReadMode::replica) {
    // The local replica may lack the revision or the caller's permissions.
    is_replica_behind_ = true;
    mode_ = ReadMode::leader;
    send_step();
  } else {
    report({.status = outcome.status});
  }
}

void RangeReader::on_step(etcd::RangeStepResponse step) {
  if (std::exchange(progress_.is_first_step, false)) {
    // Clients start a watch after the header's revision, so later steps must not raise it.
    progress_.response.header = step.header;
    progress_.revision = step.revision;
    mode_ = is_replica_behind_ ? ReadMode::leader : ReadMode::replica;
  }
  progress_.response.count += progress_.is_counting_gap ? -step.count : step.count;
  if (!progress_.is_counting_gap && !keep_keys(step)) {
    return;
  }
  progress_.resume_key = std::move(step.next_key);
  bool is_finished = progress_.resume_key.empty();
  if (!is_finished && !progress_.is_counting_gap && known_count_.has_value() && has_all_keys()) {
    ++context_.stats.count_cache_hits;
    progress_.response.count = known_count_->count;
    progress_.is_counting_gap = true;
    progress_.resume_key.clear();
    is_finished = known_count_->key == request_.key;
  }
  if (is_finished) {
    finish();
    return;
  }
  pass_on_keys();
  if (!is_paused_) {
    send_step();
  }
}

// The last key stays for the result. Kubernetes stops reading once it has `limit` keys, and would
// then miss the header, `more` and `count`.
void RangeReader::pass_on_keys() {
  if (on_keys_ == nullptr) {
    return;
  }
  if (std::vector<etcd::KeyValue> kvs = progress_.keys.take_all_but_last(); !kvs.empty()) {
    has_streamed_ = true;
    memory_.hold(progress_.keys.bytes());
    is_paused_ = !on_keys_(std::move(kvs));
  }
}

void RangeReader::resume() {
  if (std::exchange(is_paused_, false)) {
    send_step();
  }
}

// Returns false if the read has ended with an error.
bool RangeReader::keep_keys(etcd::RangeStepResponse& step) {
  if (has_all_keys()) {
    progress_.response.more |= !step.kvs.empty();
    return true;
  }
  progress_.response.more |= step.more;
  if (is_page() && !step.kvs.empty()) {
    progress_.last_key = step.kvs.back().key;
  }
  progress_.keys.add(std::move(step.kvs));
  if (auto refusal = hold_response(context_, memory_, progress_.keys.bytes())) {
    report({.status = *std::move(refusal)});
    return false;
  }
  return true;
}

void RangeReader::finish() {
  etcd::RangeResponse& response = progress_.response;
  const std::int64_t added = progress_.keys.added();
  if (is_sorted(request_)) {
    response.more = request_.limit > 0 && added > request_.limit;
  } else if (is_page()) {
    const std::int64_t remaining = response.count - added;
    response.more = remaining > 0;
    if (counts_ != nullptr && remaining > added) {
      counts_->add({.revision = progress_.revision,
                    .range_end = request_.range_end,
                    .key = progress_.last_key + '\0'},
                   remaining);
    }
  }
  context_.complete_header(response.header);
  std::string encoded_keys = progress_.keys.finish(response);
  report({.response = std::move(response), .encoded_keys = std::move(encoded_keys)});
}

void RangeReader::report(RangeResult result) {
  progress_.keys = RangeKeys(request_);
  memory_.hold(0);
  OnResult on_result = std::move(on_result_);
  on_result(std::move(result));
}

}  // namespace ostraka::gateway::etcd_api
