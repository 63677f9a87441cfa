#include "cli/bench/workload/option_check.h"

#include "cli/bench/stats/read_staleness.h"

#include <algorithm>

namespace ostraka::bench::internal {
namespace {

// etcd's HTTP/2 limits: 16 KiB per frame and a 64 KiB window per connection. The server sends a
// window update after a quarter of the window is used.
constexpr std::uint64_t kEtcdValueMax = 16'000;
constexpr std::uint64_t kEtcdBytesMax = 48U << 10;
constexpr std::uint64_t kEtcdRequestHead = 100;
// The client keeps the revision of each key.
constexpr std::uint64_t kComparedKeysMax = 100'000'000;

base::Status check_etcd_options(const LoadOptions& options) {
  if (options.protocol == WireProtocol::etcd &&
      (options.value_bytes > kEtcdValueMax ||
       options.pipeline * (options.value_bytes + kEtcdRequestHead) > kEtcdBytesMax)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "etcd benchmarks support values of up to 16000 bytes and 48 KiB in flight "
                      "per connection: use a smaller --pipeline and more --clients");
  }
  if ((options.compares || options.watchers > 0) &&
      (options.protocol != WireProtocol::etcd || options.load_keys || options.check_writes)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "--compare and --watchers require --etcd, and cannot be combined with "
                      "--load or --check-writes");
  }
  if (options.compares && options.keys > kComparedKeysMax) {
    return base::fail(base::ErrorCode::invalid_argument, "--compare supports up to 100000000 keys");
  }
  if (options.watchers > 0 ? options.value_bytes < kStampBytes : options.watches_prefix) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "--watchers requires values of at least 15 bytes, and --watch-prefix "
                      "requires --watchers");
  }
  return {};
}

base::Status check_workload_options(const LoadOptions& options) {
  const bool is_redis = options.protocol == WireProtocol::redis;
  const bool has_command = !options.command.empty();
  if (options.ycsb.has_value() &&
      (!is_redis || has_command || options.load_keys || options.check_writes ||
       options.read_ratio > 0 || options.distribution != Distribution::uniform)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "--ycsb requires Redis, and cannot be combined with --command, --load, "
                      "--check-writes, --read-ratio or --distribution");
  }
  if (options.wait_aof.has_value() && (!is_redis || has_command)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "--wait-aof requires Redis, and cannot be combined with --command");
  }
  if (options.routes_by_slot &&
      (!is_redis || options.balance.has_value() || options.ycsb == YcsbWorkload::e)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "--cluster requires Redis, and cannot be combined with --balance or "
                      "--ycsb e");
  }
  return {};
}

}  // namespace

base::Status check_options(const LoadOptions& options) {
  if (options.endpoints.empty() || options.clients == 0 || options.pipeline == 0 ||
      options.keys == 0 || options.read_ratio < 0 || options.read_ratio > 1) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "endpoints, clients, pipeline and keys must be above zero, and the read "
                      "ratio between 0 and 1");
  }
  if (options.database != 0 && options.protocol != WireProtocol::redis) {
    return base::fail(base::ErrorCode::invalid_argument, "--db is supported only for Redis");
  }
  if (!options.weights.empty() &&
      (!options.balance.has_value() || options.weights.size() != options.endpoints.size() ||
       std::ranges::count(options.weights, 0U) > 0)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "--weights requires --balance and one positive weight per endpoint");
  }
  if (std::ranges::any_of(options.stages, [](const RateStage& s) { return s.rate <= 0; }) ||
      (!options.stages.empty() && options.load_keys)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "--rate must be above zero and cannot be combined with --load");
  }
  if (options.check_writes && (options.read_ratio > 0 || options.load_keys)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "--check-writes cannot be combined with reads or with --load");
  }
  if (!options.command.empty() &&
      (options.protocol != WireProtocol::redis || options.check_writes)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "--command is supported only for Redis, and its writes cannot be read back");
  }
  if (options.measures_age &&
      (options.protocol != WireProtocol::redis || !options.command.empty() || options.load_keys ||
       options.read_ratio == 0 || options.read_ratio == 1 || options.value_bytes < kStampBytes)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "--staleness requires Redis SET and GET, a read ratio above 0 and below 1, "
                      "and values of at least 15 bytes");
  }
  OSTRAKA_TRY(check_workload_options(options));
  return check_etcd_options(options);
}

}  // namespace ostraka::bench::internal
