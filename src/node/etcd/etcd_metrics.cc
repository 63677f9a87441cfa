#include "node/etcd/etcd_metrics.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::node {
namespace {

struct EtcdSample {
  base::MetricFamily family;
  std::uint64_t value = 0;
};

// The same families in the same order for every endpoint.
std::vector<EtcdSample> samples_of(const EtcdEndpoint& endpoint) {
  const auto [services, transport, watches] = endpoint.stats();
  return {
      {{"ostraka_etcd_serving", "1 if the address serves its keyspace, otherwise 0."},
       endpoint.is_serving() ? 1U : 0U},
      {{"ostraka_etcd_connections", "Open connections of etcd clients."}, transport.connections},
      {{"ostraka_etcd_open_calls", "Calls and streams in progress."}, transport.open_calls},
      {{"ostraka_etcd_calls_total", "Calls and streams started, over gRPC or JSON."},
       transport.calls},
      {{"ostraka_etcd_failed_calls_total", "Calls and streams that ended with an error."},
       transport.failed_calls},
      {{"ostraka_etcd_refused_total",
        "Requests and connections refused as malformed, by a limit, or for lack of a leader."},
       transport.refused + services.refused},
      {{"ostraka_etcd_received_bytes_total", "Bytes received from etcd clients."},
       transport.received_bytes},
      {{"ostraka_etcd_sent_bytes_total", "Bytes sent to etcd clients."}, transport.sent_bytes},
      {{"ostraka_etcd_reads_total", "Read commands sent to the keyspace's shard."}, services.reads},
      {{"ostraka_etcd_writes_total", "Write commands sent to the keyspace's shard."},
       services.writes},
      {{"ostraka_etcd_unknown_outcomes_total", "Writes that may or may not have been applied."},
       services.unknown_outcomes},
      {{"ostraka_etcd_watchers", "Open watches."}, watches.watchers},
      {{"ostraka_etcd_slow_watchers", "Watches that are catching up from stored history."},
       watches.slow_watchers},
      {{"ostraka_etcd_watch_events_total", "Events sent to watches."}, watches.events_sent}};
}

}  // namespace

void add_etcd_metrics(const std::list<EtcdEndpoint>& endpoints, base::MetricsText& out) {
  std::vector<std::vector<EtcdSample>> samples;
  samples.reserve(endpoints.size());
  for (const EtcdEndpoint& endpoint : endpoints) {
    samples.push_back(samples_of(endpoint));
  }
  // The format requires the samples of a family to be adjacent.
  for (std::size_t family = 0; !samples.empty() && family < samples.front().size(); ++family) {
    std::size_t i = 0;
    for (const EtcdEndpoint& endpoint : endpoints) {
      const EtcdSample& sample = samples[i++][family];
      const std::array labels{base::MetricLabel{.name = "keyspace", .value = endpoint.name()}};
      if (sample.family.name.ends_with("_total")) {
        out.counter(sample.family, sample.value, labels);
      } else {
        out.gauge(sample.family, static_cast<double>(sample.value), labels);
      }
    }
  }
}

}  // namespace ostraka::node
