#include "cli/lab/sim_command.h"

#include "cli/flags/number_validators.h"
#include "cli/lab/commands.h"
#include "cli/lab/output_files.h"
#include "cli/lab/placement_sim.h"
#include "cli/laboratory.h"
#include "protocol/engines/engines.h"
#include "sim/engines.h"
#include "sim/faults/planted_bugs.h"
#include "sim/runner.h"
#include "sim/scenario.h"
#include "sim/scenario_aliases.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <fstream>
#include <optional>
#include <set>
#include <sstream>
#include <vector>

namespace ostraka::cli {
namespace {

using Clock = std::chrono::steady_clock;

struct Totals {
  std::uint64_t passed = 0;
  std::uint64_t failed = 0;
  std::uint64_t skipped = 0;
  double simulated = 0;
  std::map<std::string, std::uint64_t> marks;
};

// Whether the seed determines most of the events of a run.
bool is_random(const sim::Scenario& scenario) {
  return scenario.is_swarm || !scenario.random.empty() ||
         scenario.topologies.every != base::Duration{};
}

base::Result<std::vector<sim::Scenario>> load_scenarios(const std::string& wanted) {
  std::vector<sim::Scenario> scenarios;
  for (const auto& [name, text] : sim::builtin_scenarios()) {
    if (wanted == "all" || wanted == "random" || sim::resolve_scenario_alias(wanted) == name) {
      OSTRAKA_ASSIGN(sim::Scenario scenario, sim::parse_scenario(name, text));
      if (wanted != "random" || is_random(scenario)) {
        scenarios.push_back(std::move(scenario));
      }
    }
  }
  if (scenarios.empty()) {
    std::ifstream file(wanted);
    std::ostringstream text;
    if (!file || !(text << file.rdbuf())) {
      return base::fail(base::ErrorCode::not_found,
                        "'" + wanted + "' is neither a built-in scenario (see --list) nor a file");
    }
    OSTRAKA_ASSIGN(sim::Scenario scenario, sim::parse_scenario(wanted, text.str()));
    scenarios.push_back(std::move(scenario));
  }
  return scenarios;
}

double elapsed_since(Clock::time_point start) {
  return std::chrono::duration<double>(Clock::now() - start).count();
}

// Whether the --trace file is a laboratory record of one run rather than a text log.
bool is_record(const std::string& file) {
  const auto ends = [&file](const char* ending) { return file.ends_with(ending); };
  return ends(".json") || ends(".html") || ends(".svg") || ends(".ndjson");
}

sim::Recording::Window window_of(const SimArguments& arguments) {
  const auto at = [](double ms) -> std::optional<base::Instant> {
    if (ms < 0) {
      return std::nullopt;
    }
    return base::Instant() + base::Duration::microseconds(static_cast<std::int64_t>(ms * 1000));
  };
  return {.from = at(arguments.from), .until = at(arguments.until)};
}

// Returns a message if the options conflict.
std::string contradiction(const SimArguments& arguments) {
  if (!is_record(arguments.trace_file)) {
    return arguments.from >= 0 || arguments.until >= 0
               ? "--from and --to require --trace FILE.json (or .html, .svg, .ndjson)"
               : "";
  }
  if (arguments.plants_each) {
    return "--plant-each runs many bugs, but a recording covers one run: use --plant NAME";
  }
  if (arguments.jobs > 1) {
    return "--jobs cannot be used with a recording, which covers one run";
  }
  if (arguments.until >= 0 && arguments.from > arguments.until) {
    return "--from is later than --to";
  }
  return "";
}

class Campaign {
 public:
  explicit Campaign(const SimArguments& arguments) : arguments_(arguments) {}

  int run(const std::vector<sim::Scenario>& scenarios) {
    for (std::uint32_t i = 0; i < arguments_.runs; ++i) {
      for (const sim::Scenario& scenario : scenarios) {
        if (arguments_.seconds > 0 && elapsed_since(start_) > arguments_.seconds) {
          return finish(scenarios);
        }
        if (is_skipped(scenario)) {
          continue;
        }
        const int bad =
            arguments_.plants_each ? hunt(scenario) : one(scenario, arguments_.seed + i);
        if (bad != 0) {
          return bad;
        }
      }
      if (arguments_.plants_each) {
        break;
      }
    }
    return finish(scenarios);
  }

 private:
  // Whether the selected engine cannot run the scenario. The reason is printed once.
  bool is_skipped(const sim::Scenario& scenario) {
    if (engine_ == nullptr) {
      return false;
    }
    const std::string reason = sim::why_not_under(scenario, *engine_);
    if (!reason.empty() && skipped_.insert(scenario.name).second) {
      ++totals_.skipped;
      if (!arguments_.json) {
        std::printf("skipped  %-18s %s\n", scenario.name.c_str(), reason.c_str());
      }
    }
    return !reason.empty();
  }

  int finish(const std::vector<sim::Scenario>& scenarios) {
    // Check coverage only for a campaign: a few runs do not reach every rare path.
    const bool campaign = totals_.passed >= 20 * scenarios.size();
    if (campaign && !arguments_.plants_each && arguments_.bug.empty()) {
      check_marks(scenarios);
    }
    summary();
    return totals_.failed == 0 ? 0 : 1;
  }

  // Executes one run. With a planted bug, success means that the bug was caught.
  int one(const sim::Scenario& scenario, std::uint64_t seed) {
    sim::RunOptions options;
    options.seed = seed;
    options.jitter = seed != 1;
    options.engine = engine_;
    options.reactors = arguments_.reactors;
    if (!arguments_.bug.empty()) {
      const base::Result<base::PlantedBug> bug = sim::parse_bug(arguments_.bug);
      if (!bug.has_value()) {
        print_error("sim: " + bug.error().context);
        return kExitUsage;
      }
      options.bug = *bug;
    }
    std::ofstream trace;
    if (is_record(arguments_.trace_file)) {
      options.window = window_of(arguments_);
    } else if (!arguments_.trace_file.empty()) {
      trace.open(arguments_.trace_file, std::ios::app);
      trace << "scenario " << scenario.name << " seed " << seed << "\n";
      options.trace = [&trace](const std::string& line) { trace << line << "\n"; };
    }
    const base::Result<sim::RunResult> result = sim::run_scenario(scenario, options);
    if (!result.has_value()) {
      print_error("sim: " + result.error().context);
      return kExitUsage;
    }
    totals_.simulated += result->simulated_seconds;
    for (const auto& [mark, count] : result->marks) {
      totals_.marks[mark] += count;
    }
    (result->violation.empty() ? totals_.passed : totals_.failed) += 1;
    if (trace.is_open()) {
      trace << result->drawn << result->log;
    }
    print(scenario, seed, *result);
    return result->record.has_value() ? keep(scenario, seed, *result) : 0;
  }

  // Keeps the record of the first failing run, or else of the last run.
  int keep(const sim::Scenario& scenario, std::uint64_t seed, const sim::RunResult& result) {
    if (has_kept_failure_) {
      return 0;
    }
    has_kept_failure_ = !result.violation.empty();
    lab::Record record = *result.record;
    record.command = repeat(scenario, seed);
    return write_record(record, arguments_.trace_file, "--trace");
  }

  std::string repeat(const sim::Scenario& scenario, std::uint64_t seed) const {
    return "ostraka sim --scenario " + scenario.name + " --seed " + std::to_string(seed) +
           (arguments_.engine.empty() ? "" : " --engine " + arguments_.engine) +
           (arguments_.reactors == 0 ? "" : " --reactors " + std::to_string(arguments_.reactors)) +
           (arguments_.bug.empty() ? "" : " --plant " + arguments_.bug);
  }

  // Runs each planted bug of the scenario with successive seeds until it is caught.
  int hunt(const sim::Scenario& scenario) {
    for (const sim::BugToCatch& spec : scenario.bugs) {
      const base::Result<base::PlantedBug> bug = sim::parse_bug(spec.name);
      if (!bug.has_value()) {
        print_error("sim: scenario " + scenario.name + ": " + bug.error().context);
        return kExitUsage;
      }
      if (engine_ != nullptr && sim::engine_with(*bug) != nullptr &&
          sim::engine_with(*bug) != engine_) {
        continue;
      }
      std::optional<std::uint64_t> caught;
      std::string violation;
      const std::uint64_t first = std::max(arguments_.seed, spec.first);
      for (std::uint64_t seed = first; seed < first + spec.seeds && !caught; ++seed) {
        sim::RunOptions options{.seed = seed,
                                .jitter = seed != 1,
                                .bug = *bug,
                                .engine = engine_,
                                .reactors = arguments_.reactors};
        const base::Result<sim::RunResult> result = sim::run_scenario(scenario, options);
        if (result.has_value()) {
          totals_.simulated += result->simulated_seconds;
          if (!result->violation.empty()) {
            caught = seed;
            violation = result->violation.substr(0, result->violation.find('\n'));
          }
        }
      }
      (caught ? totals_.passed : totals_.failed) += 1;
      if (caught) {
        std::printf("caught   %-18s %-40s at seed %llu of %u: %s\n", scenario.name.c_str(),
                    spec.name.c_str(), static_cast<unsigned long long>(*caught), spec.seeds,
                    violation.c_str());
      } else {
        std::printf("MISSED   %-18s %-40s in %u seeds\n", scenario.name.c_str(), spec.name.c_str(),
                    spec.seeds);
      }
      std::fflush(stdout);
    }
    return 0;
  }

  void print(const sim::Scenario& scenario, std::uint64_t seed, const sim::RunResult& result) {
    char hash[20];
    std::snprintf(hash, sizeof hash, "%016llx", static_cast<unsigned long long>(result.trace_hash));
    if (arguments_.json) {
      const nlohmann::json line{{"scenario", scenario.name},
                                {"seed", seed},
                                {"ok", result.violation.empty()},
                                {"violation", result.violation},
                                {"trace_hash", hash},
                                {"steps", result.steps},
                                {"operations", result.operations_ok},
                                {"elections", result.elections},
                                {"simulated_seconds", result.simulated_seconds},
                                {"marks", result.marks}};
      std::printf("%s\n", line.dump().c_str());
    } else {
      std::printf("%-8s %-18s seed %-6llu trace %s  %llu steps, %llu operations, %llu elections\n",
                  result.violation.empty() ? "ok" : "FAILED", scenario.name.c_str(),
                  static_cast<unsigned long long>(seed), hash,
                  static_cast<unsigned long long>(result.steps),
                  static_cast<unsigned long long>(result.operations_ok),
                  static_cast<unsigned long long>(result.elections));
      if (!result.violation.empty()) {
        std::printf("  %s\n  repeat: %s\n", result.violation.c_str(),
                    repeat(scenario, seed).c_str());
      }
    }
    std::fflush(stdout);
  }

  void check_marks(const std::vector<sim::Scenario>& scenarios) {
    for (const sim::Scenario& scenario : scenarios) {
      if (skipped_.contains(scenario.name)) {
        continue;
      }
      for (const std::string& mark : scenario.marks) {
        if (!totals_.marks.contains(mark)) {
          ++totals_.failed;
          std::printf("FAILED   %s never took the path '%s'\n", scenario.name.c_str(),
                      mark.c_str());
        }
      }
    }
  }

  // Scenarios with `pairs`: how much of the enumeration these runs covered.
  void print_pairs() {
    std::set<std::string> pairs;
    std::size_t positions = 0;
    for (const auto& [mark, count] : totals_.marks) {
      if (mark.starts_with("pair ")) {
        ++positions;
        pairs.insert(mark.substr(0, mark.find(" at ")));
      }
    }
    if (positions != 0) {
      std::printf("%zu ordered pairs of faults, %zu pairs with their position\n", pairs.size(),
                  positions);
    }
  }

  void summary() {
    if (arguments_.json) {
      return;
    }
    print_pairs();
    timespec cpu{};
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu);
    const double cpu_seconds =
        static_cast<double>(cpu.tv_sec) + static_cast<double>(cpu.tv_nsec) / 1e9;
    std::printf("%.0f simulated seconds, %.0f per CPU second\n", totals_.simulated,
                totals_.simulated / std::max(cpu_seconds, 1e-9));
    std::printf("%llu passed, %llu failed, %llu skipped\n",
                static_cast<unsigned long long>(totals_.passed),
                static_cast<unsigned long long>(totals_.failed),
                static_cast<unsigned long long>(totals_.skipped));
  }

  const SimArguments& arguments_;
  const protocol::EngineProbe* const engine_ = sim::engine_named(arguments_.engine);
  std::set<std::string> skipped_;
  Clock::time_point start_ = Clock::now();
  Totals totals_;
  bool has_kept_failure_ = false;
};

// A run is single-threaded, so the seeds are divided among several processes.
int run_jobs(const SimArguments& arguments, const std::vector<sim::Scenario>& scenarios) {
  std::vector<pid_t> children;
  int worst = 0;
  const std::uint32_t share = (arguments.runs + arguments.jobs - 1) / arguments.jobs;
  for (std::uint32_t job = 0; job < arguments.jobs && job * share < arguments.runs; ++job) {
    SimArguments part = arguments;
    part.seed = arguments.seed + std::uint64_t{job} * share;
    part.runs = std::min(share, arguments.runs - job * share);
    const pid_t child = ::fork();
    if (child == 0) {
      const int code = Campaign(part).run(scenarios);
      std::fflush(stdout);
      ::_exit(code);
    }
    if (child < 0) {
      print_error("sim: cannot start a process, so the seeds from " + std::to_string(part.seed) +
                  " on do not run; try fewer --jobs");
      worst = 1;
      break;
    }
    children.push_back(child);
  }
  for (const pid_t child : children) {
    int status = 0;
    ::waitpid(child, &status, 0);
    worst = std::max(worst, WIFEXITED(status) ? WEXITSTATUS(status) : 1);
  }
  return worst;
}

}  // namespace

int run_sim(SimArguments arguments) {
  if (arguments.runs == 0) {
    arguments.runs = arguments.seconds > 0 ? 1'000'000 : 1;
  }
  if (!arguments.engine.empty() && sim::engine_named(arguments.engine) == nullptr) {
    print_error("sim: unknown engine '" + arguments.engine +
                "'; available engines: " + protocol::engine_names());
    return kExitUsage;
  }
  const base::Result<std::vector<sim::Scenario>> scenarios = load_scenarios(arguments.scenario);
  if (!scenarios.has_value()) {
    print_error("sim: " + scenarios.error().context);
    return kExitUsage;
  }
  if (const std::string wrong = contradiction(arguments); !wrong.empty()) {
    print_error("sim: " + wrong);
    return kExitUsage;
  }
  if (arguments.list) {
    for (const sim::Scenario& scenario : *scenarios) {
      std::printf("%-18s %s%s\n", scenario.name.c_str(), scenario.title.c_str(),
                  scenario.engine == nullptr
                      ? ""
                      : (" [" + std::string(scenario.engine->name) + "]").c_str());
      for (const sim::BugToCatch& bug : scenario.bugs) {
        const std::string does(text_of(base::planted_bug_named(bug.name)));
        std::printf("    planted %s, caught within %u seeds starting at %llu: %s\n",
                    bug.name.c_str(), bug.seeds, static_cast<unsigned long long>(bug.first),
                    does.c_str());
      }
    }
    return 0;
  }
  if (arguments.jobs > 1 && arguments.runs > 1 && !arguments.plants_each) {
    return run_jobs(arguments, *scenarios);
  }
  return Campaign(arguments).run(*scenarios);
}

namespace {

class SimCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand(std::string(kSim.name), std::string(kSim.summary));
    app->add_option(
           "--scenario", arguments_.scenario,
           "Scenario file, built-in name, all, or random (the scenarios with randomized faults)")
        ->capture_default_str();
    app->add_option("--engine", arguments_.engine,
                    "Replication engine (" + protocol::engine_names() +
                        "); incompatible scenarios are skipped");
    app->add_option("--reactors", arguments_.reactors,
                    "Event loops of each node, 1 to 64 (default: as the scenario says, or 1)")
        ->check(CLI::Range(1, 64));
    app->add_option("--seed", arguments_.seed, "First seed")
        ->check(non_negative_number())
        ->capture_default_str();
    app->add_option("--runs", arguments_.runs, "Number of consecutive seeds per scenario")
        ->check(positive_number())
        ->capture_default_str();
    app->add_option("--jobs", arguments_.jobs, "Number of parallel processes, 1 to 256")
        ->check(CLI::Range(1, 256))
        ->capture_default_str();
    app->add_option("--plant,--mutant", arguments_.bug,
                    "Plant this bug (raft:NAME, wal:NAME, kv:NAME, …)");
    app->add_flag("--plant-each,--mutants", arguments_.plants_each,
                  "Plant each bug that the scenarios list; all must be caught");
    app->add_option(
        "--trace", arguments_.trace_file,
        "Append one line per event (microseconds, owner, event) and, on failure, the node logs. "
        "With FILE.json, .html, .svg or .ndjson, record the first failing run, otherwise the last "
        "run, as a laboratory diagram ('ostraka lab serve' opens the .json)");
    app->add_option("--from", arguments_.from,
                    "Start of the recorded window in ms (default: 2000 ms before its end)")
        ->check(non_negative_number());
    app->add_option("--to", arguments_.until, "End of the recorded window in ms")
        ->check(non_negative_number());
    app->add_option("--seconds", arguments_.seconds,
                    "Do not start new runs after this many seconds")
        ->check(non_negative_number());
    app->add_flag("--list", arguments_.list, "List the built-in scenarios");
    app->add_flag("--json", arguments_.json, "Print one JSON object per run");
    declare_placement(*app, placement_);
    app->footer(
        "Runs are deterministic: the same program, seed and scenario give the same trace hash. "
        "Seed 1 runs the schedule as written; other seeds add jitter.\n"
        "Examples:\n"
        "  ostraka sim --list\n"
        "  ostraka sim --scenario all --seed 1\n"
        "  ostraka sim --scenario storm --seed 100 --runs 200 --jobs 2\n"
        "  ostraka sim --scenario storm --plant-each\n"
        "  ostraka sim --scenario raft_old_term_commit --plant raft:commit_any_term --trace "
        "run.html\n"
        "  ostraka sim --placement --nodes 100 --shards 10000 --zones 3 --lose 2\n"
        "Exit codes: 0 all checks passed (with --plant-each: every planted bug was caught), 1 a "
        "violation, 2 invalid flags.");
    return app;
  }
  int run() override {
    placement_.seed = arguments_.seed;
    return placement_.wanted ? run_placement(placement_) : run_sim(arguments_);
  }

 private:
  SimArguments arguments_;
  PlacementArguments placement_;
};

}  // namespace

std::unique_ptr<Command> make_sim_command() { return std::make_unique<SimCommand>(); }

}  // namespace ostraka::cli
