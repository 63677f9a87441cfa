#include "cli/data/bench_command.h"

#include "cli/commands.h"
#include "cli/flags/number_validators.h"
#include "cli/flags/password_flags.h"
#include "cli/flags/tls_flags.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::cli {
namespace {

using bench::LoadOptions;
using bench::LoadReport;

std::vector<std::string> split(const std::string& list, char between = ',') {
  std::vector<std::string> parts;
  std::size_t begin = 0;
  while (begin <= list.size()) {
    const std::size_t end = std::min(list.find(between, begin), list.size());
    if (end > begin) {
      parts.push_back(list.substr(begin, end - begin));
    }
    begin = end + 1;
  }
  return parts;
}

double ms(std::uint64_t nanoseconds) { return static_cast<double>(nanoseconds) / 1e6; }

nlohmann::json to_json(const std::vector<bench::SecondReport>& seconds) {
  nlohmann::json all = nlohmann::json::array();
  for (const bench::SecondReport& second : seconds) {
    all.push_back({{"operations", second.operations},
                   {"busy", second.busy},
                   {"errors", second.errors},
                   {"p50_ms", ms(second.p50)},
                   {"p99_ms", ms(second.p99)},
                   {"p999_ms", ms(second.p999)},
                   {"max_ms", ms(second.max)}});
  }
  return all;
}

nlohmann::json to_json(const std::vector<bench::EndpointReport>& endpoints) {
  nlohmann::json all = nlohmann::json::array();
  for (const bench::EndpointReport& one : endpoints) {
    all.push_back({{"endpoint", one.endpoint}, {"operations", one.operations}});
  }
  return all;
}

nlohmann::json to_json(const bench::AgeReport& age) {
  nlohmann::json bars = nlohmann::json::array();
  for (std::size_t i = 0; i < age.reads.size(); ++i) {
    const bool is_last = i == bench::kAgeBarsMs.size();
    bars.push_back(
        {{"up_to_ms", is_last ? nlohmann::json() : nlohmann::json(bench::kAgeBarsMs.at(i))},
         {"reads", age.reads.at(i)}});
  }
  return {{"p50_ms", ms(age.ages.quantile(0.5))},
          {"p99_ms", ms(age.ages.quantile(0.99))},
          {"p999_ms", ms(age.ages.quantile(0.999))},
          {"max_ms", ms(age.ages.max())},
          {"histogram", bars}};
}

void print_ages(const bench::AgeReport& age, std::uint64_t reads) {
  std::printf("read age ms  p50 %.3f   p99 %.3f   p99.9 %.3f   max %.3f\n",
              ms(age.ages.quantile(0.5)), ms(age.ages.quantile(0.99)), ms(age.ages.quantile(0.999)),
              ms(age.ages.max()));
  for (std::size_t i = 0; i < age.reads.size(); ++i) {
    const std::string name = i == 0 ? "latest"
                             : i == bench::kAgeBarsMs.size()
                                 ? "older"
                                 : fmt::format("up to {} ms", bench::kAgeBarsMs.at(i));
    const double share = static_cast<double>(age.reads.at(i)) /
                         static_cast<double>(std::max<std::uint64_t>(reads, 1));
    std::printf("  %-14s %10llu  %7.3f %%\n", name.c_str(),
                static_cast<unsigned long long>(age.reads.at(i)), 100 * share);
  }
}

nlohmann::json to_json(const LoadReport& report) {
  const base::Histogram& latency = report.latency;
  const double operations = static_cast<double>(std::max<std::uint64_t>(report.operations, 1));
  nlohmann::json all{
      {"operations", report.operations},
      {"reads", report.reads},
      {"writes", report.writes},
      {"errors", report.errors},
      {"busy", report.busy},
      {"busy_p99_ms", ms(report.busy_latency.quantile(0.99))},
      {"unsent", report.unsent},
      {"absent", report.absent},
      {"conflicts", report.conflicts},
      {"events", report.events},
      {"event_p50_ms", ms(report.event_delay.quantile(0.5))},
      {"event_p99_ms", ms(report.event_delay.quantile(0.99))},
      {"disconnects", report.disconnects},
      {"first_error", report.first_error},
      {"seconds", report.seconds},
      {"throughput", static_cast<double>(report.operations) / std::max(report.seconds, 1e-9)},
      {"mean_ms", latency.mean() / 1e6},
      {"p50_ms", ms(latency.quantile(0.5))},
      {"p99_ms", ms(latency.quantile(0.99))},
      {"p999_ms", ms(latency.quantile(0.999))},
      {"max_ms", ms(latency.max())},
      {"read_p99_ms", ms(report.read_latency.quantile(0.99))},
      {"write_p99_ms", ms(report.write_latency.quantile(0.99))},
      {"longest_write_gap_ms", ms(report.longest_write_gap)},
      {"write_outage_ms", ms(report.write_outage)},
      {"client_cpu_us_per_op", static_cast<double>(report.client_cpu) / 1e3 / operations},
      {"checked", report.checked},
      {"lost", report.lost},
      {"unchecked", report.unchecked},
      {"per_second", to_json(report.per_second)},
      {"endpoints", to_json(report.endpoints)},
  };
  if (report.age.has_value()) {
    all["age"] = to_json(*report.age);
  }
  return all;
}

// Prints the share of the operations that each endpoint served.
void print_endpoints(const LoadReport& report) {
  if (report.endpoints.size() < 2) {
    return;
  }
  const auto all = static_cast<double>(std::max<std::uint64_t>(report.operations, 1));
  std::string line = "endpoints ";
  for (const bench::EndpointReport& one : report.endpoints) {
    line += fmt::format("   {} {:.1f} %", one.endpoint,
                        100 * static_cast<double>(one.operations) / all);
  }
  std::printf("%s\n", line.c_str());
}

void print_report(const LoadReport& report) {
  const nlohmann::json j = to_json(report);
  const auto number = [&j](const char* name) { return j[name].get<double>(); };
  std::printf("throughput   %12.0f /s   (%llu operations in %.1f s, %llu reads, %llu writes)\n",
              number("throughput"), static_cast<unsigned long long>(report.operations),
              report.seconds, static_cast<unsigned long long>(report.reads),
              static_cast<unsigned long long>(report.writes));
  std::printf("latency ms   mean %.3f   p50 %.3f   p99 %.3f   p99.9 %.3f   max %.3f\n",
              number("mean_ms"), number("p50_ms"), number("p99_ms"), number("p999_ms"),
              number("max_ms"));
  std::printf("errors       %llu   busy %llu   unsent %llu   broken connections %llu\n",
              static_cast<unsigned long long>(report.errors),
              static_cast<unsigned long long>(report.busy),
              static_cast<unsigned long long>(report.unsent),
              static_cast<unsigned long long>(report.disconnects));
  if (!report.first_error.empty()) {
    std::printf("first error  %s\n", report.first_error.c_str());
  }
  if (report.writes > 0) {
    std::printf("longest gap between acknowledged writes %.1f ms\n",
                number("longest_write_gap_ms"));
  }
  if (report.write_outage > 0) {
    std::printf("gaps above %.0f ms sum to %.1f ms\n", ms(bench::kOutageGap),
                number("write_outage_ms"));
  }
  if (report.checked + report.unchecked > 0) {
    std::printf("read back    %llu acknowledged writes, %llu lost, %llu not answered\n",
                static_cast<unsigned long long>(report.checked),
                static_cast<unsigned long long>(report.lost),
                static_cast<unsigned long long>(report.unchecked));
  }
  if (report.conflicts > 0) {
    std::printf("conflicts    %llu\n", static_cast<unsigned long long>(report.conflicts));
  }
  if (report.events > 0) {
    std::printf("events       %12.0f /s   delay ms   p50 %.3f   p99 %.3f\n",
                number("events") / report.seconds, number("event_p50_ms"), number("event_p99_ms"));
  }
  if (report.age.has_value()) {
    print_ages(*report.age, report.reads);
  }
  print_endpoints(report);
  std::printf("client       %.2f CPU-microseconds per operation\n", number("client_cpu_us_per_op"));
}

bool choose_endpoints(BenchArguments& arguments) {
  LoadOptions& load = arguments.load;
  const int given = static_cast<int>(!arguments.redis.empty()) +
                    static_cast<int>(!arguments.etcd.empty()) +
                    static_cast<int>(!arguments.zookeeper.empty());
  if (given > 1) {
    return false;
  }
  if (!arguments.etcd.empty()) {
    load.protocol = bench::WireProtocol::etcd;
    load.endpoints = split(arguments.etcd);
  } else if (!arguments.zookeeper.empty()) {
    load.protocol = bench::WireProtocol::zookeeper;
    load.endpoints = split(arguments.zookeeper);
  } else {
    load.endpoints = split(arguments.redis.empty() ? "127.0.0.1:6379" : arguments.redis);
  }
  return true;
}

bool choose_distribution(BenchArguments& arguments) {
  if (arguments.distribution == "uniform") {
    arguments.load.distribution = bench::Distribution::uniform;
  } else if (arguments.distribution == "zipfian") {
    arguments.load.distribution = bench::Distribution::zipfian;
  } else if (arguments.distribution == "sequential") {
    arguments.load.distribution = bench::Distribution::sequential;
  } else {
    return false;
  }
  return true;
}

bool choose_ycsb(BenchArguments& arguments) {
  constexpr std::string_view kWorkloads = "abcdef";
  const std::size_t index = kWorkloads.find(arguments.ycsb);
  if (arguments.ycsb.size() != 1 || index == std::string_view::npos) {
    return arguments.ycsb.empty();
  }
  arguments.load.ycsb = static_cast<bench::YcsbWorkload>(index);
  return true;
}

using base::ChoicePolicy;
constexpr std::array<std::pair<std::string_view, ChoicePolicy>, 7> kPolicies{{
    {"round-robin", ChoicePolicy::round_robin},
    {"weighted", ChoicePolicy::weighted_round_robin},
    {"random", ChoicePolicy::random},
    {"least-connections", ChoicePolicy::least_connections},
    {"weighted-least-connections", ChoicePolicy::weighted_least_connections},
    {"source", ChoicePolicy::source_hash},
    {"latency", ChoicePolicy::two_by_latency},
}};

bool choose_balance(BenchArguments& arguments) {
  const auto* const known = std::ranges::find(kPolicies, arguments.balance,
                                              [](const auto& policy) { return policy.first; });
  if (known != kPolicies.end()) {
    arguments.load.balance = known->second;
  }
  return known != kPolicies.end() || arguments.balance.empty();
}

// Parses weights such as "3,1,1". They are required with a weighted policy, and invalid otherwise.
bool choose_weights(BenchArguments& arguments) {
  LoadOptions& load = arguments.load;
  for (const std::string& part : split(arguments.weights)) {
    std::uint32_t weight = 0;
    const char* const end = part.data() + part.size();
    const auto parsed = std::from_chars(part.data(), end, weight);
    if (parsed.ec != std::errc() || parsed.ptr != end || weight == 0) {
      return false;
    }
    load.weights.push_back(weight);
  }
  const bool is_weighted = arguments.balance.starts_with("weighted");
  return load.weights.size() == (is_weighted ? load.endpoints.size() : 0);
}

// "linearizable", "any", or "bounded:500ms".
bool choose_consistency(BenchArguments& arguments) {
  constexpr std::string_view kBounded = "bounded:";
  std::string_view text = arguments.consistency;
  if (text == "linearizable") {
    return true;
  }
  if (text == "any") {
    arguments.load.stale_ms = 0;
    arguments.load.reads_any = true;
    return true;
  }
  if (!text.starts_with(kBounded) || !text.ends_with("ms")) {
    return false;
  }
  text = text.substr(kBounded.size(), text.size() - kBounded.size() - 2);
  std::uint32_t bound = 0;
  const auto end = std::from_chars(text.data(), text.data() + text.size(), bound);
  arguments.load.stale_ms = bound;
  return end.ec == std::errc() && end.ptr == text.data() + text.size();
}

// Parses "5000", or stages such as "7000:10,20000:15", whose seconds replace --duration.
bool choose_rate(BenchArguments& arguments) {
  LoadOptions& load = arguments.load;
  double seconds = 0;
  for (const std::string& part : split(arguments.rate)) {
    bench::RateStage stage;
    const char* const end = part.data() + part.size();
    auto parsed = std::from_chars(part.data(), end, stage.rate);
    if (parsed.ec == std::errc() && parsed.ptr != end && *parsed.ptr == ':') {
      parsed = std::from_chars(parsed.ptr + 1, end, stage.seconds);
      if (stage.seconds <= 0) {
        return false;
      }
    }
    if (parsed.ec != std::errc() || parsed.ptr != end || stage.rate < 0) {
      return false;
    }
    seconds += stage.seconds;
    load.stages.push_back(stage);
  }
  if (load.stages.size() == 1 && load.stages.front().rate == 0 && seconds == 0) {
    load.stages.clear();
  }
  const auto timed =
      std::ranges::count_if(load.stages, [](const auto& s) { return s.seconds > 0; });
  if (timed == 0) {
    return load.stages.size() <= 1;
  }
  load.seconds = seconds;
  return static_cast<std::size_t>(timed) == load.stages.size() && load.warmup_seconds == 0 &&
         std::ranges::all_of(load.stages, [](const auto& s) { return s.rate > 0; });
}

}  // namespace

base::Status read_bench_arguments(BenchArguments& arguments) {
  const auto wrong = [](const std::string& what) {
    return base::fail(base::ErrorCode::invalid_argument, what);
  };
  arguments.load.command = split(arguments.command, ' ');
  if (!choose_endpoints(arguments)) {
    return wrong("specify only one of --redis, --etcd, --zookeeper");
  }
  if (!choose_distribution(arguments)) {
    return wrong("--distribution '" + arguments.distribution +
                 "' is unknown; known: uniform, zipfian, sequential");
  }
  if (!choose_ycsb(arguments)) {
    return wrong("--ycsb '" + arguments.ycsb + "' is unknown; known: a, b, c, d, e, f");
  }
  if (!choose_consistency(arguments)) {
    return wrong("--consistency '" + arguments.consistency +
                 "' is unknown; known: linearizable, bounded:MILLISECONDSms, any");
  }
  if (!choose_balance(arguments)) {
    return wrong("--balance '" + arguments.balance +
                 "' is unknown; known: round-robin, weighted, random, least-connections, "
                 "weighted-least-connections, source, latency");
  }
  if (!choose_weights(arguments)) {
    return wrong("--weights '" + arguments.weights +
                 "': the weighted --balance policies require one positive weight per endpoint, "
                 "such as 3,1,1; other policies take no weights");
  }
  if (!choose_rate(arguments)) {
    return wrong("--rate '" + arguments.rate +
                 "' is invalid: expected RATE, or RATE:SECONDS[,...] without --warmup");
  }
  return {};
}

namespace {

int exit_code_of(base::ErrorCode code) {
  if (code == base::ErrorCode::connection_refused) {
    return kExitUnreachable;
  }
  const bool is_refused =
      code == base::ErrorCode::not_found || code == base::ErrorCode::permission_denied;
  return is_refused ? kExitFailed : kExitUsage;
}

}  // namespace

int run_bench(BenchArguments arguments) {
  if (const base::Status status = read_bench_arguments(arguments); !status.has_value()) {
    print_error("bench: " + status.error().context);
    return kExitUsage;
  }
  const base::Result<LoadReport> report = bench::run_load(arguments.load);
  if (!report.has_value()) {
    print_error("bench: " + report.error().to_string());
    return exit_code_of(report.error().code);
  }
  if (arguments.json) {
    std::printf("%s\n", to_json(*report).dump().c_str());
  } else {
    print_report(*report);
  }
  if (report->writes > 0) {
    // Standard output is reserved for the report.
    std::fputs(
        "bench: the benchmark keys remain in the database: 'k' followed by 15 digits, such as "
        "k000000000000042\n",
        stderr);
  }
  if (report->operations == 0) {
    print_error("bench: no request was answered; check the addresses");
  }
  // Writes during a warm-up are not counted.
  const LoadOptions& load = arguments.load;
  if (load.load_keys && load.warmup_seconds == 0 && report->operations < load.keys) {
    print_error(fmt::format("bench: only {} of {} keys were loaded; run the load again",
                            report->operations, load.keys));
    return kExitFailed;
  }
  const bool good = report->errors == 0 && report->lost == 0 && report->unchecked == 0;
  return report->operations > 0 && good ? kExitOk : kExitFailed;
}

namespace {

class BenchCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("bench", "Generate load and report throughput and latency");
    bench::LoadOptions& load = arguments_.load;
    declare_endpoints(*app);
    app->add_option("--clients", load.clients, "Number of client connections")
        ->check(positive_number())
        ->capture_default_str();
    app->add_option("--pipeline", load.pipeline, "Requests in flight per connection")
        ->check(positive_number())
        ->capture_default_str();
    app->add_option("--value-size", load.value_bytes, "Value size in bytes")
        ->check(non_negative_number())
        ->capture_default_str();
    app->add_option("--keys", load.keys, "Number of keys")
        ->check(positive_number())
        ->capture_default_str();
    app->add_option("--read-ratio", load.read_ratio, "Fraction of requests that are reads, 0 to 1")
        ->check(CLI::Range(0.0, 1.0))
        ->capture_default_str();
    app->add_option("--distribution", arguments_.distribution,
                    "Key distribution: uniform, zipfian or sequential")
        ->capture_default_str();
    app->add_option("--duration", load.seconds, "Measurement time in seconds")
        ->check(positive_number())
        ->capture_default_str();
    app->add_option("--warmup", load.warmup_seconds, "Warm-up time in seconds")
        ->check(non_negative_number())
        ->capture_default_str();
    app->add_option("--rate", arguments_.rate,
                    "Open-loop rate in total operations per second, or a sequence "
                    "RATE:SECONDS[,...]; 0 = closed loop");
    app->add_option(
           "--backlog", load.backlog_seconds,
           "Seconds that a due request may wait before it is dropped and counted as unsent")
        ->check(non_negative_number())
        ->capture_default_str();
    app->add_option("--seed", load.seed, "Random seed for keys and the read/write mix")
        ->check(non_negative_number())
        ->capture_default_str();
    add_user_flag(*app, load.user);
    add_password_flags(*app, load.password);
    tls_.declare(*app);
    app->add_option("--consistency", arguments_.consistency,
                    "Read consistency: linearizable, bounded:500ms or any (uses READONLY; local "
                    "reads for etcd and ZooKeeper)")
        ->capture_default_str();
    declare_work(*app);
    app->add_flag("--json", arguments_.json, "Print the report as JSON");
    app->footer(
        "Keys are 16 bytes long. With --rate, requests follow a fixed schedule and latency is "
        "measured from the scheduled time (no coordinated omission).\n"
        "Examples:\n"
        "  ostraka bench --clients 64 --duration 10\n"
        "  ostraka bench --redis 127.0.0.1:6379,127.0.0.1:6380 --read-ratio 0.5 --distribution "
        "zipfian --rate 20000 --json\n"
        "  ostraka bench --command 'HSET __key__ __random__ __value__'\n"
        "  ostraka bench --rate 7000:10,20000:10,7000:20 --pipeline 256\n"
        "  ostraka bench --redis 127.0.0.1:6401,127.0.0.1:6402 --db 18 --balance "
        "least-connections\n"
        "Exit codes: 0 success, 1 errors occurred, 2 invalid flags, 3 server unreachable.");
    return app;
  }
  int run() override {
    auto credentials = tls_.load();
    if (!credentials.has_value()) {
      print_error("bench: " + credentials.error().context);
      return kExitUsage;
    }
    arguments_.load.tls = std::move(*credentials);
    return run_bench(arguments_);
  }

 private:
  void declare_work(CLI::App& app) {
    bench::LoadOptions& load = arguments_.load;
    app.add_option("--command", arguments_.command,
                   "Send this command instead of SET and GET. Arguments are separated by spaces; "
                   "__key__, __value__ and __random__ (12 digits) are substituted");
    app.add_option("--ycsb", arguments_.ycsb,
                   "Run a YCSB core workload, a to f, on keys written by --load; e needs an "
                   "Ostraka keyspace with --partition range");
    app.add_flag("--random-values", load.random_values,
                 "Give each write a new value that does not compress");
    app.add_option("--wait-aof", load.wait_aof,
                   "Count a write only after WAITAOF confirms that the primary and this many "
                   "replicas have synced it")
        ->check(non_negative_number());
    app.add_flag("--staleness,--age", load.measures_age,
                 "Report a histogram of read staleness; use with --read-ratio and few --keys");
    app.add_flag("--load", load.load_keys, "Write every key once, in order, and stop");
    app.add_flag("--check-writes", load.check_writes,
                 "Write only new keys and verify every acknowledged write at the end");
    app.add_flag("--compare", load.compares,
                 "With --etcd: write with a transaction that compares the key's revision, as "
                 "Kubernetes does");
    app.add_option("--watchers", load.watchers,
                   "With --etcd: watch this many keys, and report the rate and delay of events")
        ->check(non_negative_number());
    app.add_flag("--watch-prefix", load.watches_prefix, "Each of the --watchers watches all keys");
  }

  void declare_endpoints(CLI::App& app) {
    app.add_option("--redis", arguments_.redis,
                   "Redis endpoints: HOST:PORT[,...] (default: 127.0.0.1:6379)");
    app.add_option("--etcd", arguments_.etcd, "Use the etcd API instead: HOST:PORT[,...]");
    app.add_option("--zookeeper", arguments_.zookeeper,
                   "Benchmark ZooKeeper instead: HOST:PORT[,...]");
    app.add_option("--db", arguments_.load.database, "Database number to SELECT")
        ->check(non_negative_number())
        ->capture_default_str();
    app.add_option("--balance", arguments_.balance,
                   "Connect each client to all endpoints and balance requests with this policy: "
                   "round-robin, weighted, random, least-connections, weighted-least-connections, "
                   "source, latency (default: one endpoint per client)");
    app.add_flag("--cluster", arguments_.load.routes_by_slot,
                 "The endpoints are all primaries of a Redis Cluster, written as the cluster "
                 "announces them; send each request to the owner of its slot");
    app.add_option("--weights", arguments_.weights,
                   "Endpoint weights for the weighted policies, such as 3,1,1");
  }

  BenchArguments arguments_;
  TlsFlags tls_;
};

}  // namespace

std::unique_ptr<Command> make_bench_command() { return std::make_unique<BenchCommand>(); }

}  // namespace ostraka::cli
