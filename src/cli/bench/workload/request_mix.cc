#include "cli/bench/workload/request_mix.h"

#include "base/assert.h"

namespace ostraka::bench::internal {

RequestMix::RequestMix(const LoadOptions& options)
    : shares_(shares_of(options)),
      reads_latest_(options.ycsb == YcsbWorkload::d),
      keys_(options.ycsb.has_value() ? Distribution::zipfian : options.distribution, options.keys,
            options.seed),
      prng_(options.seed ^ 0x6d6978),
      next_insert_(options.load_keys ? 0 : options.keys),
      insert_end_(options.load_keys ? options.keys : UINT64_MAX) {}

RequestMix::Shares RequestMix::shares_of(const LoadOptions& options) {
  using enum RequestKind;
  if (options.load_keys || options.check_writes) {
    return {insert, 1, insert};
  }
  if (!options.ycsb.has_value()) {
    return {read, options.read_ratio, update};
  }
  switch (*options.ycsb) {
    case YcsbWorkload::a:
      return {read, 0.5, update};
    case YcsbWorkload::b:
      return {read, 0.95, update};
    case YcsbWorkload::c:
      return {read, 1, update};
    case YcsbWorkload::d:
      return {read, 0.95, insert};
    case YcsbWorkload::e:
      return {scan, 0.95, insert};
    case YcsbWorkload::f:
      return {read, 0.5, read_modify_write};
  }
  OSTRAKA_UNREACHABLE("unknown YCSB workload");
}

Request RequestMix::next() {
  Request request{.kind = prng_.unit() < shares_.share ? shares_.often : shares_.otherwise};
  if (request.kind == RequestKind::insert) {
    request.key = next_insert();
  } else {
    request.key = reads_latest_ ? recent_key() : keys_.next();
  }
  if (request.kind == RequestKind::scan) {
    request.scan_length = 1 + static_cast<std::uint32_t>(prng_.below(kScanLengthMax));
  }
  return request;
}

void RequestMix::insert_ended(std::uint64_t key, bool again) {
  if (again) {
    again_.push_back(key);
  } else {
    unacknowledged_.erase(key);
  }
}

std::uint64_t RequestMix::next_insert() {
  if (!again_.empty()) {
    const std::uint64_t key = again_.back();
    again_.pop_back();
    return key;
  }
  if (reads_latest_) {
    unacknowledged_.insert(next_insert_);
  }
  return next_insert_++;
}

// The rank is below the initial number of keys, so the difference is never negative.
std::uint64_t RequestMix::recent_key() {
  const std::uint64_t stored = unacknowledged_.empty() ? next_insert_ : *unacknowledged_.begin();
  return stored - 1 - keys_.zipfian_rank();
}

}  // namespace ostraka::bench::internal
