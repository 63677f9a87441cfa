#include "cluster/multi_leader/service.h"

#include <array>

namespace ostraka::multi_leader {

void Service::append_metrics(base::MetricsText& out) const {
  const std::vector<KeyspaceStatus> keyspaces = status();
  const auto for_links = [&keyspaces](const auto& add) {
    for (const KeyspaceStatus& keyspace : keyspaces) {
      for (const LinkStatus& link : keyspace.links) {
        add(link,
            std::array<base::MetricLabel, 2>{{{"keyspace", keyspace.name}, {"site", link.site}}});
      }
    }
  };
  for_links([&out](const LinkStatus& link, const auto& labels) {
    out.gauge({"ostraka_site_following", "1 if the keyspace follows the site's change log"},
              link.state == LinkStatus::State::following ? 1 : 0, labels);
  });
  for_links([&out](const LinkStatus& link, const auto& labels) {
    if (link.lag_ms.has_value()) {
      out.gauge({"ostraka_site_lag_seconds", "How far the keyspace is behind the site"},
                static_cast<double>(*link.lag_ms) / 1000, labels);
    }
  });
  for_links([&out](const LinkStatus& link, const auto& labels) {
    out.counter({"ostraka_site_conflicts_total", "Conflicts that the site's changes have caused"},
                link.conflicts, labels);
  });
  for_links([&out](const LinkStatus& link, const auto& labels) {
    if (link.clock_offset_ms.has_value()) {
      out.gauge({"ostraka_site_clock_offset_seconds", "How far the site's clock is ahead"},
                static_cast<double>(*link.clock_offset_ms) / 1000, labels);
    }
  });
  const auto add_counts = [&](const base::MetricFamily& family, const auto member) {
    for (const KeyspaceStatus& keyspace : keyspaces) {
      if (const std::optional<std::uint64_t>& count = keyspace.*member) {
        out.gauge(family, static_cast<double>(*count),
                  std::array<base::MetricLabel, 1>{{{"keyspace", keyspace.name}}});
      }
    }
  };
  add_counts({"ostraka_site_tombstones", "Tombstones that the last sweep has found"},
             &KeyspaceStatus::tombstones);
  add_counts({"ostraka_site_conflicted_keys", "Keys with a conflict, as of the last sweep"},
             &KeyspaceStatus::conflicted_keys);
}

}  // namespace ostraka::multi_leader
