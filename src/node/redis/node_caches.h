// The size limits of databases on a node: serves CONFIG and INFO, and keeps the shares of the
// shards that the node leads up to date.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/status/node_status.h"
#include "cluster/caches/cache_limits.h"
#include "cluster/caches/cache_shares.h"
#include "gateway/resp/cache_control.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

namespace ostraka::node {

class NodeCaches final : public gateway::resp::CacheControl {
 public:
  explicit NodeCaches(const cluster::CacheLimits::Parts& parts)
      : parts_(parts),
        limits_(parts),
        shares_({parts.executor, parts.store, parts.router, parts.directory},
                cluster::cache_share_setting(parts.store)) {}

  void tick() {
    shares_.on_directory(parts_.router.map().directory());
    shares_.tick();
  }
  void add_facts(admin::NodeFacts& facts) const {
    for (const auto& [database, usage] : cluster::led_cache_usage(parts_.store, parts_.router)) {
      facts.caches[database] = {.limit_bytes = usage.limit_bytes,
                                .used_bytes = usage.used_bytes,
                                .evicted_keys = usage.evicted_keys,
                                .full_shards = usage.full_shards};
    }
  }

  [[nodiscard]] bool has_limits() const override { return limits_.has_limits(); }
  [[nodiscard]] model::CacheLimit limit_of(model::KeyspaceId keyspace) const override {
    return limits_.limit_of(keyspace);
  }
  void change(model::KeyspaceId keyspace, std::optional<std::uint64_t> bytes,
              std::optional<model::EvictionPolicy> policy,
              std::move_only_function<void(base::Status)> on_done) override {
    limits_.change(keyspace, {.bytes = bytes, .policy = policy}, std::move(on_done));
  }
  void usage(model::KeyspaceId keyspace,
             std::move_only_function<void(std::optional<Usage>)> on_usage) override {
    limits_.usage(keyspace, [done = std::move(on_usage)](
                                const base::Result<cluster::CacheUsage>& sum) mutable {
      done(sum.has_value() ? std::optional(Usage{sum->used_bytes, sum->evicted_keys})
                           : std::nullopt);
    });
  }

 private:
  cluster::CacheLimits::Parts parts_;
  cluster::CacheLimits limits_;
  cluster::ShardReconciler shares_;
};

}  // namespace ostraka::node
