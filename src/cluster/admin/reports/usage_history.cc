#include "cluster/admin/reports/usage_history.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <utility>
#include <vector>

namespace ostraka::admin {
namespace {

using gateway::LatencyBuckets;
using gateway::Usage;
using Json = nlohmann::ordered_json;

constexpr std::size_t kChartedKeyspacesMax = 8;

struct UsageCounter {
  const char* field;
  std::uint64_t Usage::* value;
  base::MetricFamily family;
};

constexpr auto kUsageCounters = std::to_array<UsageCounter>({
    {"commands",
     &Usage::commands,
     {"ostraka_keyspace_commands_total", "Commands and etcd calls answered"}},
    {"received_bytes",
     &Usage::received_bytes,
     {"ostraka_keyspace_received_bytes_total", "Bytes of requests"}},
    {"sent_bytes", &Usage::sent_bytes, {"ostraka_keyspace_sent_bytes_total", "Bytes of replies"}},
    {"hits", &Usage::hits, {"ostraka_keyspace_hits_total", "Keys that a read found"}},
    {"misses", &Usage::misses, {"ostraka_keyspace_misses_total", "Keys that a read did not find"}},
    {"throttled",
     &Usage::throttled,
     {"ostraka_keyspace_throttled_total", "Times that a client waited for a limit or its turn"}},
});

// A dropped keyspace starts again from zero.
Usage usage_since(Usage now, const Usage& before) {
  if (now.commands < before.commands || now.received_bytes < before.received_bytes) {
    return now;
  }
  const auto subtract = [](std::uint64_t& from, std::uint64_t amount) {
    from -= std::min(from, amount);
  };
  for (const UsageCounter& counter : kUsageCounters) {
    subtract(now.*counter.value, before.*counter.value);
  }
  subtract(now.cpu_ns, before.cpu_ns);
  subtract(now.latency_ns, before.latency_ns);
  for (std::size_t i = 0; i < LatencyBuckets::kCount; ++i) {
    subtract(now.latency.counts[i], before.latency.counts[i]);
  }
  for (const auto& [code, count] : before.errors) {
    subtract(now.errors[code], count);
  }
  std::erase_if(now.errors, [](const auto& each) { return each.second == 0; });
  return now;
}

double rounded(double value) { return std::round(value * 1000) / 1000; }

// Interpolation within the highest bucket can exceed every recorded time. The slowest command took
// at least the mean of that bucket, for which the total time gives a lower bound.
double percentile_ms(const LatencyBuckets& latency, double total_ns, double fraction) {
  double slowest_ns = 0;
  double rest_ns = total_ns;
  for (std::size_t i = 0; i < LatencyBuckets::kCount; ++i) {
    if (const auto count = static_cast<double>(latency.counts[i]); count > 0) {
      const auto lower_ns = static_cast<double>(i == 0 ? 0 : LatencyBuckets::upper_ns(i - 1));
      slowest_ns = std::max(lower_ns, rest_ns / count);
      rest_ns -= count * static_cast<double>(LatencyBuckets::upper_ns(i));
    }
  }
  return rounded(std::min(latency.quantile_ms(fraction), slowest_ns / 1e6));
}

double rate_of(std::uint64_t count, double seconds) {
  return seconds > 0 ? rounded(static_cast<double>(count) / seconds) : 0;
}

Json rates_of(const KeyspaceUsage& used, double seconds) {
  Json rates = Json::object();
  for (const UsageCounter& counter : kUsageCounters) {
    rates[counter.field] = rate_of(used.usage.*counter.value, seconds);
  }
  rates["errors"] = rate_of(used.usage.error_total(), seconds);
  rates["cpu_percent"] = rounded(rate_of(used.usage.cpu_ns, seconds) / 1e7);
  rates["connections"] = used.connections;
  return rates;
}

// Adds the numbers of the object `more` to those of `sum`.
void add_numbers(const Json& more, Json& sum) {
  if (sum.is_null()) {
    sum = Json::object();
  }
  for (const auto& [field, value] : more.items()) {
    if (more.is_object() && value.is_number()) {
      sum[field] = rounded(number_in(sum, field.c_str()) + value.get<double>());
    }
  }
}

const Json& field_in(const Json& object, const char* key) {
  static const Json kNull;
  const auto found = object.find(key);
  return found == object.end() ? kNull : *found;
}

void keep_busiest(std::map<std::string, std::uint64_t>& commands) {
  std::uint64_t others = commands[kOtherKeyspaces];
  commands.erase(kOtherKeyspaces);
  while (commands.size() > kChartedKeyspacesMax) {
    const auto least =
        std::ranges::min_element(commands, {}, [](const auto& each) { return each.second; });
    others += least->second;
    commands.erase(least);
  }
  if (others > 0) {
    commands[kOtherKeyspaces] = others;
  }
}

Json unanswered_nodes(std::span<const NodeReply> replies) {
  Json names = Json::array();
  for (const NodeReply& reply : replies) {
    if (reply.body.is_null()) {
      names.push_back(reply.name);
    }
  }
  return names;
}

Json sorted_by(const char* field, std::vector<Json> rows) {
  std::ranges::sort(rows, [field](const Json& a, const Json& b) {
    return number_in(a, field) != number_in(b, field) ? number_in(a, field) > number_in(b, field)
                                                      : a < b;
  });
  return rows.empty() ? Json::array() : Json(std::move(rows));
}

}  // namespace

void UsageHistory::record(base::WallTime now, base::Duration elapsed, UsageByKeyspace totals,
                          Levels levels) {
  previous_ =
      std::exchange(latest_, {.seconds = static_cast<double>(elapsed.as_milliseconds()) / 1000});
  for (const auto& [name, total] : totals) {
    latest_.keyspaces[name] = {.usage = usage_since(total.usage, totals_[name].usage),
                               .connections = total.connections};
  }
  totals_ = std::move(totals);
  add_to_history(now, levels);
}

// The samples are aligned to the wall clock, so that those of different nodes can be added.
void UsageHistory::add_to_history(base::WallTime now, Levels levels) {
  for (std::size_t i = 0; i < kHistorySpans.size(); ++i) {
    const HistorySpan& span = kHistorySpans[i];
    std::deque<Sample>& samples = samples_[i];
    const std::int64_t at_ms = now.as_milliseconds() / span.step_ms * span.step_ms;
    const std::int64_t oldest_ms = at_ms - (static_cast<std::int64_t>(span.samples) * span.step_ms);
    std::erase_if(
        samples, [&](const Sample& each) { return each.at_ms <= oldest_ms || each.at_ms > at_ms; });
    if (samples.empty() || samples.back().at_ms != at_ms) {
      if (!samples.empty()) {
        keep_busiest(samples.back().commands);
      }
      samples.push_back({.at_ms = at_ms});
    }
    Sample& sample = samples.back();
    sample.seconds += latest_.seconds;
    sample.levels = levels;
    sample.all.connections = 0;
    for (const auto& [name, used] : latest_.keyspaces) {
      sample.all.usage.add(used.usage);
      sample.all.connections += used.connections;
      if (used.usage.commands > 0) {
        sample.commands[name] += used.usage.commands;
      }
    }
  }
}

Json UsageHistory::recent_usage() const {
  const double seconds = previous_.seconds + latest_.seconds;
  Json rows = Json::array();
  for (auto [name, used] : latest_.keyspaces) {
    if (const auto before = previous_.keyspaces.find(name); before != previous_.keyspaces.end()) {
      used.usage.add(before->second.usage);
    }
    Json codes = Json::object();
    for (const auto& [code, count] : used.usage.errors) {
      codes[code] = rate_of(count, seconds);
    }
    rows.push_back({{"name", name},
                    {"rates", rates_of(used, seconds)},
                    {"codes", std::move(codes)},
                    {"latency", used.usage.latency.counts},
                    {"latency_ns", used.usage.latency_ns}});
  }
  return {{"keyspaces", std::move(rows)}};
}

Json UsageHistory::history(std::string_view span) const {
  const auto* const named = std::ranges::find(kHistorySpans, span, &HistorySpan::name);
  if (named == kHistorySpans.end()) {
    return {};
  }
  Json rows = Json::array();
  for (Sample sample : samples_.at(static_cast<std::size_t>(named - kHistorySpans.begin()))) {
    Json rates = rates_of(sample.all, sample.seconds);
    rates["disk_bytes"] = sample.levels.disk_bytes;
    rates["evicted_keys"] = sample.levels.evicted_keys;
    Json keyspaces = Json::object();
    keep_busiest(sample.commands);
    for (const auto& [name, commands] : sample.commands) {
      keyspaces[name] = rate_of(commands, sample.seconds);
    }
    const auto total_ns = static_cast<double>(sample.all.usage.latency_ns);
    rows.push_back({{"at_ms", sample.at_ms},
                    {"rates", std::move(rates)},
                    {"p50_ms", percentile_ms(sample.all.usage.latency, total_ns, 0.5)},
                    {"p99_ms", percentile_ms(sample.all.usage.latency, total_ns, 0.99)},
                    {"keyspaces", std::move(keyspaces)}});
  }
  return {{"step_ms", named->step_ms}, {"samples", std::move(rows)}};
}

Json merge_usage(std::span<const NodeReply> replies) {
  struct Sum {
    Json rates;
    Json codes;
    LatencyBuckets latency;
    double latency_ns = 0;
  };
  std::map<std::string, Sum> sums;
  for (const NodeReply& reply : replies) {
    for (const Json& row : list_in(reply.body, "keyspaces")) {
      Sum& sum = sums[text_in(row, "name")];
      add_numbers(field_in(row, "rates"), sum.rates);
      add_numbers(field_in(row, "codes"), sum.codes);
      sum.latency_ns += number_in(row, "latency_ns");
      const Json& counts = list_in(row, "latency");
      for (std::size_t i = 0; i < std::min(counts.size(), LatencyBuckets::kCount); ++i) {
        sum.latency.counts[i] +=
            counts[i].is_number_unsigned() ? counts[i].get<std::uint64_t>() : 0;
      }
    }
  }
  std::vector<Json> rows;
  for (const auto& [name, sum] : sums) {
    Json& row = rows.emplace_back(sum.rates);
    row["name"] = name;
    row["p50_ms"] = percentile_ms(sum.latency, sum.latency_ns, 0.5);
    row["p99_ms"] = percentile_ms(sum.latency, sum.latency_ns, 0.99);
    row["error_codes"] = sum.codes;
  }
  return {{"keyspaces", sorted_by("cpu_percent", std::move(rows))},
          {"missing_nodes", unanswered_nodes(replies)}};
}

Json merge_history(std::span<const NodeReply> replies) {
  struct Sum {
    Json rates;
    Json keyspaces;
    double p50_ms = 0;
    double p99_ms = 0;
    std::size_t nodes = 0;
  };
  std::map<double, Sum> sums;
  double step_ms = 0;
  for (const NodeReply& reply : replies) {
    step_ms = std::max(step_ms, number_in(reply.body, "step_ms"));
    for (const Json& sample : list_in(reply.body, "samples")) {
      Sum& sum = sums[number_in(sample, "at_ms")];
      add_numbers(field_in(sample, "rates"), sum.rates);
      add_numbers(field_in(sample, "keyspaces"), sum.keyspaces);
      sum.p50_ms = std::max(sum.p50_ms, number_in(sample, "p50_ms"));
      sum.p99_ms = std::max(sum.p99_ms, number_in(sample, "p99_ms"));
      ++sum.nodes;
    }
  }
  Json rows = Json::array();
  const Sum* before = nullptr;
  for (const auto& [at_ms, sum] : sums) {
    Json row = sum.rates;
    // A shard takes its count along to its next leader, so only the sum over all nodes is steady.
    const double evicted =
        before == nullptr || before->nodes != sum.nodes
            ? 0
            : number_in(sum.rates, "evicted_keys") - number_in(before->rates, "evicted_keys");
    row.erase("evicted_keys");
    row["evictions"] = rounded(1000 * std::max(evicted, 0.0) / std::max(step_ms, 1.0));
    row["at_ms"] = at_ms;
    row["nodes"] = sum.nodes;
    row["p50_ms"] = sum.p50_ms;
    row["p99_ms"] = sum.p99_ms;
    row["keyspaces"] = sum.keyspaces;
    rows.push_back(std::move(row));
    before = &sum;
  }
  return {{"step_ms", step_ms},
          {"samples", std::move(rows)},
          {"missing_nodes", unanswered_nodes(replies)}};
}

Json merge_slow_commands(std::span<const NodeReply> replies) {
  std::map<std::pair<std::string, std::string>, Json> groups;
  for (const NodeReply& reply : replies) {
    for (const Json& entry : list_in(reply.body, "commands")) {
      const std::pair key{text_in(entry, "command"), text_in(entry, "keyspace")};
      Json& group = groups
                        .try_emplace(key, Json{{"command", key.first},
                                               {"keyspace", key.second},
                                               {"nodes", Json::array()}})
                        .first->second;
      const double took = number_in(entry, "took_ms");
      add_numbers({{"count", 1}, {"total_ms", took}}, group);
      group["max_ms"] = std::max(number_in(group, "max_ms"), took);
      group["last_at_ms"] = std::max(number_in(group, "last_at_ms"), number_in(entry, "at_ms"));
      if (Json& nodes = group["nodes"]; nodes.empty() || nodes.back() != reply.name) {
        nodes.push_back(reply.name);
      }
    }
  }
  std::vector<Json> rows;
  rows.reserve(groups.size());
  for (auto& [key, group] : groups) {
    rows.push_back(std::move(group));
  }
  return {{"commands", sorted_by("total_ms", std::move(rows))},
          {"missing_nodes", unanswered_nodes(replies)}};
}

void add_usage_metrics(const UsageByKeyspace& totals, base::MetricsText& out) {
  using Labels = std::span<const base::MetricLabel>;
  // The format requires the samples of a family to be adjacent.
  const auto each = [&totals](const std::function<void(const KeyspaceUsage&, Labels)>& add) {
    for (const auto& [name, used] : totals) {
      add(used, std::array{base::MetricLabel{"keyspace", name}});
    }
  };
  for (const UsageCounter& counter : kUsageCounters) {
    each([&](const KeyspaceUsage& used, Labels labels) {
      out.counter(counter.family, used.usage.*counter.value, labels);
    });
  }
  each([&](const KeyspaceUsage& used, Labels labels) {
    out.counter({"ostraka_keyspace_cpu_seconds_total",
                 "Time of the main event loop until commands were answered"},
                static_cast<double>(used.usage.cpu_ns) / 1e9, labels);
  });
  each([&](const KeyspaceUsage& used, Labels labels) {
    out.gauge({"ostraka_keyspace_connections", "Open connections that have used the keyspace"},
              static_cast<double>(used.connections), labels);
  });
  each([&](const KeyspaceUsage& used, Labels labels) {
    for (const auto& [code, count] : used.usage.errors) {
      out.counter({"ostraka_keyspace_errors_total", "Errors by Redis prefix or gRPC code"}, count,
                  std::array{labels.front(), base::MetricLabel{"code", code}});
    }
  });
  each([&](const KeyspaceUsage& used, Labels labels) {
    std::array<base::MetricBucket, LatencyBuckets::kCount - 1> buckets;
    std::uint64_t count = 0;
    for (std::size_t i = 0; i < buckets.size(); ++i) {
      count += used.usage.latency.counts[i];
      buckets[i] = {static_cast<double>(LatencyBuckets::upper_ns(i)) / 1e9, count};
    }
    out.histogram(
        {"ostraka_keyspace_command_seconds", "Time from the admission of a command to its reply"},
        buckets, static_cast<double>(used.usage.latency_ns) / 1e9, used.usage.commands, labels);
  });
}

}  // namespace ostraka::admin
