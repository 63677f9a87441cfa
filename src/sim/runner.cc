#include "sim/runner.h"

#include "sim/client.h"
#include "sim/engines.h"
#include "sim/faults/fault_pairs.h"
#include "sim/faults/faults.h"
#include "sim/faults/planted_bugs.h"
#include "sim/faults/resharding.h"
#include "sim/faults/topologies.h"
#include "sim/invariants/progress.h"
#include "sim/invariants/quiet_end.h"
#include "sim/schedule/schedule.h"
#include "sim/swarm/convergence.h"
#include "sim/swarm/draw.h"
#include "sim/swarm/loss_drill.h"
#include "sim/swarm/random_operator.h"
#include "sim/swarm/recovery_drill.h"
#include "sim/swarm/standby_drill.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace ostraka::sim {
namespace {

using base::Duration;
using internal::schedule_pair;

constexpr std::int64_t kReactorsMax = 64;  // as for --reactors
// At their full rate, the clients would spend most of a swarm run's CPU time after the last fault.
constexpr std::int64_t kConvergenceThinkFactor = 5;

WorldOptions world_options(const Scenario& scenario, const RunOptions& run) {
  WorldOptions options;
  options.engine = &engine_of(scenario, run);
  options.nodes = scenario.nodes;
  options.spares = scenario.spares;
  options.joiners = scenario.joiners;
  options.max_message_bytes = scenario.max_message_bytes;
  options.max_epoch_entries = scenario.max_epoch_entries;
  options.seed = run.seed;
  options.bug = run.bug;
  options.plant_later = std::ranges::any_of(
      scenario.steps, [](const Step& step) { return step.kind == Step::Kind::plant; });
  options.small_knobs =
      scenario.knobs == Knobs::small || (scenario.knobs == Knobs::by_seed && run.seed % 2 == 0);
  if (const auto etcd = std::ranges::find(scenario.keyspaces, "etcd", &KeyspaceSpec::partition);
      etcd != scenario.keyspaces.end()) {
    options.etcd_keyspace = etcd->name;
  }
  options.has_store = std::ranges::any_of(scenario.keyspaces, [](const KeyspaceSpec& spec) {
    return spec.parameters.contains("store");
  });
  Parameters more = scenario.options;
  options.session_expiry = Duration::milliseconds(take_number(more, "session_expiry_ms", 0));
  options.resend_after = Duration::milliseconds(take_number(more, "resend_after_ms", 0));
  options.next_version = static_cast<std::uint32_t>(take_number(more, "next_version", 0));
  options.first_release = static_cast<std::uint32_t>(take_number(more, "first_release", 0));
  // Exact schedules count log entries, so only those that test versions raise the version.
  options.raises_version =
      scenario.steps.empty() || options.first_release > 0 || !scenario.keyspaces.empty();
  options.cached_keys = static_cast<std::size_t>(take_number(more, "cached_keys", 0));
  options.list_segments = take_number(more, "list_segments", 0) != 0;
  options.table_bytes = static_cast<std::uint32_t>(take_number(more, "table_bytes", 0));
  options.sentinel_name = take_number(more, "sentinel", 0) != 0 ? "simulated" : "";
  options.zones = more["zones"];
  options.witness_zone = more["witness"];
  options.fences_clocks = take_number(more, "fence", 1) != 0;
  options.pauses_heartbeats = take_number(more, "pause_heartbeats", 0) != 0;
  options.has_lease_reads = take_number(more, "lease_reads", 0) != 0;
  options.verify_every = Duration::milliseconds(take_number(more, "verify_every_ms", 0));
  const std::int64_t reactors = take_number(more, "reactors", 1);
  options.reactors = static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(run.reactors == 0 ? reactors : run.reactors, 1, kReactorsMax));
  options.dead_after = Duration::milliseconds(take_number(more, "dead_after_ms", 0));
  // Hash request entries would shift exact schedules and the seeds that catch a planted bug.
  const bool is_free =
      scenario.steps.empty() && run.bug == base::PlantedBug::none && options.next_version == 0;
  options.compare_every =
      static_cast<std::uint64_t>(take_number(more, "compare_every", is_free ? 64 : 0));
  Parameters network = scenario.network;
  options.network.late_one_in =
      static_cast<std::uint32_t>(take_number(network, "late_one_in", run.jitter ? 200 : 0));
  options.network.corrupt_one_in =
      static_cast<std::uint32_t>(take_number(network, "corrupt_one_in", 0));
  options.network.late_max = Duration::milliseconds(take_number(network, "late_max_ms", 200));
  options.network.bytes_per_ms =
      static_cast<std::uint64_t>(take_number(network, "bytes_per_ms", 0));
  options.network.window_bytes = static_cast<std::size_t>(take_number(network, "window_kb", 256))
                                 << 10U;
  options.link_latency_max = Duration::milliseconds(take_number(network, "link_latency_ms", 0));
  options.network.delay_max = Duration::microseconds(take_number(network, "delay_max_us", 300));
  return options;
}

class Run {
 public:
  Run(const Scenario& scenario, const RunOptions& options)
      : scenario_(scenario),
        options_(options),
        world_(world_options(scenario, options)),
        schedule_(world_, scenario.steps, workloads_,
                  {.exact = !options.jitter && options.bug == base::PlantedBug::none,
                   .jitter = options.jitter,
                   .seed = options.seed,
                   .engine = &engine_of(scenario, options)}) {}

  base::Result<RunResult> go() {
    for (const std::string& name : scenario_.may_refuse) {
      world_.allow_refusal(name);
    }
    if (options_.trace) {
      world_.trace(options_.trace);
    }
    if (options_.window) {
      world_.record(recording_.emplace(*options_.window));
    }
    if (scenario_.keyspaces.empty()) {
      world_.start_all();
    } else {
      world_.start_in_order();
      world_.create_keyspaces(scenario_.keyspaces);
    }
    for (const WorkloadSpec& spec : scenario_.workloads) {
      Parameters parameters = spec.parameters;
      if (options_.jitter) {
        // Jittered faults may overlap and break the majority, so only seed 1 guarantees progress.
        parameters.erase("progress_ms");
      }
      OSTRAKA_ASSIGN(auto workload, make_workload(world_, spec.name, parameters));
      workloads_.push_back(std::move(workload));
    }
    schedule_faults();
    if (!scenario_.admin_commands.kinds.empty()) {
      OSTRAKA_TRY(operator_.emplace(world_).start(scenario_.admin_commands));
    }
    for (const auto& workload : workloads_) {
      workload->start();
    }
    require_progress();
    schedule_.start();
    world_.run_for(scenario_.run);
    schedule_.finish();
    if (!bad_action_) {
      bad_action_ = schedule_.error();
    }
    if (bad_action_) {
      return std::unexpected(*bad_action_);
    }
    quiet_end();
    run_drill();
    return result();
  }

 private:
  void run_drill() {
    Parameters more = scenario_.options;
    const std::int64_t loss = take_number(more, "lose", 0);
    if (loss != 0 && internal::standby_cluster_of(world_) != nullptr) {
      internal::run_standby_drill(world_);
    } else if (take_number(more, "recover", 0) != 0) {
      internal::run_recovery_drill(world_);
    } else if (loss == 1) {
      internal::run_migration_drill(world_);
    } else if (loss == 2) {
      internal::run_placement_drill(world_);
    }
  }

  void schedule_faults() {
    base::Prng jitter(options_.seed ^ 0x6a6974746572);
    for (const FaultAction& action : scenario_.actions) {
      std::int64_t at = action.at.as_milliseconds();
      if (options_.jitter) {
        // A fault never moves into the quiet period.
        at = std::min(jitter.between(at / 2, at * 3 / 2), scenario_.run.as_milliseconds() - 1);
      }
      world_.scheduler().schedule(
          std::max(world_.now(), base::Instant{} + Duration::milliseconds(at)),
          sim_ports::OwnerId{}, [this, &action] {
            const base::Status done = carry_out(world_, action.words);
            if (!done.has_value() && !bad_action_) {
              bad_action_ = base::Error{
                  done.error().code, "scenario " + scenario_.name + ", line " +
                                         std::to_string(action.line) + ": " + done.error().context};
            }
          });
    }
    if (!scenario_.pairs.kinds.empty()) {
      schedule_pair(world_, scenario_.pairs, options_.seed);
    }
    if (scenario_.topologies.every != Duration{}) {
      internal::schedule_topologies(world_, scenario_.topologies, [this] { return writes_ok(); });
    }
    for (const RandomFaults& faults : scenario_.random) {
      schedule_random_faults(world_, faults);
    }
  }

  void require_progress() {
    Parameters more = scenario_.options;
    const Duration limit = Duration::milliseconds(take_number(more, "progress_ms", 0));
    for (std::size_t i = 0; limit > Duration{} && i < workloads_.size(); ++i) {
      watch_progress(world_, *workloads_[i], scenario_.workloads[i].name, limit, scenario_.run);
    }
  }

  void quiet_end() {
    world_.end_faults();
    if (operator_.has_value()) {
      operator_->stop();
      world_.set_think_factor(kConvergenceThinkFactor);
      internal::await_convergence(world_, operator_->members());
      operator_->users().await_agreement();
    }
    for (const auto& workload : workloads_) {
      // A failback creates the cluster's keyspaces again.
      if (workload->settle() && operator_.has_value()) {
        internal::await_convergence(world_, operator_->members());
      }
    }
    world_.set_think_factor(1);
    // Clients continue for a while: writes must succeed again, and then the cluster must go idle.
    world_.run_for(Duration::seconds(5));
    const std::uint64_t before = writes_ok();
    world_.run_for(Duration::seconds(3));
    if (!world_.violation() && writes_ok() == before) {
      world_.fail("I-L1: no write was acknowledged after all faults had ended");
    }
    for (const auto& workload : workloads_) {
      workload->stop();
    }
    world_.run_for(Duration::seconds(7));
    for (const auto& workload : workloads_) {
      workload->read_final_state();
    }
    world_.run_for(std::max(Duration::seconds(7), scenario_.quiet - Duration::seconds(22)));
    check_operations_ended();
    if (!world_.violation() && !internal::have_migrations_ended(world_)) {
      world_.fail("I-L2: a database is still on its way at the quiet end");
    }
    await_settled_shards(world_);
    if (world_.options().has_store) {
      world_.object_store().await_collection();
    }
    check_quiet_end(world_);
    judge();
    if (operator_.has_value()) {
      internal::probe_all_keys(world_);
    }
  }

  void check_operations_ended() {
    for (std::size_t i = 0; i < workloads_.size() && !world_.violation(); ++i) {
      if (workloads_[i]->operations_open() != 0) {
        world_.fail("I-L2: an operation has not ended at the quiet end, in workload " +
                    scenario_.workloads[i].name + open_commands());
      }
    }
  }

  [[nodiscard]] std::string open_commands() const {
    std::string text;
    for (World* cluster : world_.clusters()) {
      for (const Client* client : cluster->clients()) {
        text += client->in_flight() == 0 ? "" : "; " + client->open_command();
      }
    }
    return text;
  }

  void judge() {
    for (const auto& workload : workloads_) {
      const std::string verdict = world_.violation() ? std::string() : workload->judge();
      if (!verdict.empty()) {
        world_.fail(verdict);
      }
    }
    const std::uint64_t elections = world_.observer().elections() - schedule_.elections_asked_for();
    if (scenario_.elections_max && elections > *scenario_.elections_max) {
      world_.fail("there were " + std::to_string(elections) + " elections that nobody asked for");
    }
    const std::uint64_t resent = world_.observer().resent_bytes();
    if (scenario_.resent_bytes_max && resent > *scenario_.resent_bytes_max) {
      world_.fail(std::to_string(resent) + " bytes of entries were sent again");
    }
    for (const auto& [name, reason] : scenario_.must_refuse) {
      const auto refused = world_.refusals().find(name);
      if (refused == world_.refusals().end()) {
        world_.fail(name + " should have refused to serve, and did not");
      } else if (refused->second.find(reason) == std::string::npos) {
        world_.fail(name + " should have refused with '" + reason + "': " + refused->second);
      }
    }
  }

  [[nodiscard]] std::uint64_t operations_ok() const {
    std::uint64_t sum = 0;
    for (const auto& workload : workloads_) {
      sum += workload->operations_ok();
    }
    return sum;
  }

  [[nodiscard]] std::uint64_t writes_ok() const {
    std::uint64_t sum = 0;
    for (const auto& workload : workloads_) {
      sum += workload->writes_ok();
    }
    return sum;
  }

  // Turns the routers' counters since their last restart into marks.
  void mark_counters(RunResult& result) {
    for (const std::string& name : world_.names()) {
      if (node::Node* node = world_.machine(name).node();
          node != nullptr && node->router() != nullptr) {
        const router::RouterCounters counters = node->router()->status().counters;
        for (const auto& [mark, count] :
             {std::pair("resent", counters.resends),
              std::pair("session_expired_in_retry", counters.expired_retries),
              std::pair("transaction_over_shards", counters.transactions),
              std::pair("transaction_conflict", counters.conflicts),
              std::pair("turned_away", counters.lock_conflict_retries),
              std::pair("pipelines_batched", counters.batched_runs),
              std::pair("settled_by_leader", counters.settled)}) {
          if (count != 0) {
            result.marks[mark] += count;
          }
        }
      }
    }
  }

  RunResult result() {
    RunResult result;
    result.violation = world_.violation().value_or(std::string());
    result.trace_hash = world_.scheduler().trace_hash();
    result.steps = world_.scheduler().steps();
    result.operations_ok = operations_ok();
    result.elections = world_.observer().elections();
    result.simulated_seconds = static_cast<double>(world_.now().as_nanoseconds()) / 1e9;
    result.marks = world_.marks();
    if (const std::uint64_t installed = world_.observer().snapshots_installed(); installed != 0) {
      result.marks["snapshot_installed"] = installed;
    }
    const ShardOwnershipChecker& shards = world_.shard_inspector().watch();
    if (shards.count() > shards.held().size()) {
      result.marks["merged"] = shards.count() - shards.held().size();
    }
    mark_counters(result);
    if (recording_) {
      result.record = recording_->finish();
      result.record->scenario = scenario_.name;
      result.record->scenario_title = scenario_.title;
      result.record->seed = options_.seed;
    }
    if (!result.violation.empty()) {
      for (World* cluster : world_.clusters()) {
        result.log += log_of(*cluster);
      }
    }
    return result;
  }

  static std::string log_of(World& cluster) {
    std::string log;
    for (const std::string& name : cluster.names()) {
      for (const std::string& line : cluster.machine(name).log_lines()) {
        log += name + ": " + line + "\n";
      }
    }
    return log;
  }

  const Scenario& scenario_;
  const RunOptions& options_;
  std::optional<Recording> recording_;  // outlives the world
  World world_;
  std::vector<std::unique_ptr<Workload>> workloads_;
  Schedule schedule_;
  std::optional<internal::RandomOperator> operator_;
  std::optional<base::Error> bad_action_;
};

}  // namespace

const protocol::EngineProbe& engine_of(const Scenario& scenario, const RunOptions& options) {
  for (const protocol::EngineProbe* named :
       {options.engine, scenario.engine, engine_with(options.bug)}) {
    if (named != nullptr) {
      return *named;
    }
  }
  return default_engine();
}

base::Result<RunResult> run_scenario(const Scenario& scenario, const RunOptions& options) {
  if (scenario.is_swarm) {
    const std::string text = internal::draw_swarm(
        options.seed, options.engine != nullptr ? options.engine : engine_with(options.bug));
    OSTRAKA_ASSIGN(const Scenario drawn, parse_scenario(scenario.name, text));
    OSTRAKA_ASSIGN(RunResult result, run_scenario(drawn, options));
    result.drawn = text;
    return result;
  }
  const protocol::EngineProbe& engine = engine_of(scenario, options);
  const std::string name(engine.name);
  if (const std::string why_not = why_not_under(scenario, engine); !why_not.empty()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "scenario " + scenario.name + " does not run under " + name + ": " + why_not);
  }
  const protocol::EngineProbe* planted_in = engine_with(options.bug);
  if (planted_in != nullptr && planted_in != &engine) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "the planted bug is of another engine than " + name);
  }
  return Run(scenario, options).go();
}

}  // namespace ostraka::sim
