#include "cluster/admin/status/cache_metrics.h"

#include <array>
#include <cstdint>
#include <string>

namespace ostraka::admin {
namespace {

struct CacheGauge {
  base::MetricFamily family;
  std::uint64_t NodeFacts::Cache::* value;
};
// Evictions are a gauge too, because a shard takes its count along when its leader changes.
constexpr CacheGauge kCacheGauges[] = {
    {{"ostraka_cache_limit_bytes", "The database's size limit in the shards led here"},
     &NodeFacts::Cache::limit_bytes},
    {{"ostraka_cache_used_bytes", "The database's keys and values in the shards led here"},
     &NodeFacts::Cache::used_bytes},
    {{"ostraka_cache_evicted_keys", "Keys ever evicted from the database's shards led here"},
     &NodeFacts::Cache::evicted_keys},
    {{"ostraka_cache_full_shards", "The database's shards led here that refuse writes with OOM"},
     &NodeFacts::Cache::full_shards}};

}  // namespace

void add_cache_metrics(const NodeFacts& facts, base::MetricsText& out) {
  for (const CacheGauge& gauge : kCacheGauges) {
    for (const auto& [database, cache] : facts.caches) {
      const std::string number = std::to_string(database);
      const std::array<base::MetricLabel, 1> labels{{{"database", number}}};
      out.gauge(gauge.family, static_cast<double>(cache.*gauge.value), labels);
    }
  }
}

}  // namespace ostraka::admin
