#include "lab/protocols/leaderless/leaderless.h"

#include "lab/protocols/leaderless/cart.h"
#include "lab/protocols/leaderless/client.h"
#include "lab/protocols/leaderless/node.h"
#include "lab/protocols/leaderless/properties.h"
#include "model/replication_names.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

namespace ostraka::lab {
namespace {

using quorums::add;
using quorums::get;
using quorums::of_all;
using quorums::set;

base::Status validate_quorums(const Parameters& parameters) {
  for (const auto& [part, whole] :
       {std::pair{"replicas", "nodes"}, {"read", "replicas"}, {"write", "replicas"}}) {
    if (parameters[part] > parameters[whole]) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("{} is {}, but {} only {}", part, parameters[part], whole,
                                    parameters[whole]));
    }
  }
  return {};
}

Setup make_leaderless(const RunContext& context) {
  const Parameters& parameters = context.parameters;
  const auto cluster = std::make_shared<const quorums::Cluster>(parameters);
  ostraka::leaderless::Options options;
  options.repair_interval = parameters.milliseconds("repair");
  Setup setup;
  for (std::uint32_t i = 1; i <= parameters["nodes"]; ++i) {
    setup.processes.push_back({fmt::format("n{}", i),
                               cluster->is_owner(ProcessId{i}) ? "owner" : "other node",
                               [cluster, options](const Birth& birth) {
                                 return quorums::make_node(birth, cluster, options);
                               }});
  }
  setup.processes.front().clock.offset = parameters.milliseconds("skew");
  add_processes<quorums::CartClient>(setup, "c", "client", 2, parameters);
  return setup;
}

// n3 misses the milk, and the next client comes through n3.
Scenario missed_write(Scenario scenario) {
  scenario.set.emplace_back("conflict", "last-writer-wins");
  scenario.inputs = {add(320, "c1", 1, "milk"), add(520, "c2", 3, "eggs"), get(720, "c1", 1)};
  scenario.interventions = {"drop n1.n3.store.1"};
  return scenario;
}

// c2 uses one of the two non-owners. They are partitioned from the start, when nodes first connect,
// so they detect the owners as unreachable before the write regardless of probe order.
Scenario owners_unreachable(Scenario scenario) {
  scenario.set.insert(scenario.set.end(), {{"nodes", "5"}, {"time_limit", "2800"}});
  scenario.inputs = {set(1220, "c2", 4, "milk"), get(1620, "c1", 1), get(2620, "c1", 1)};
  scenario.interventions = {"partition n1,n2,n3|n4,n5 at 0ms until 1990ms"};
  return scenario;
}

std::vector<Scenario> quorum_scenarios() {
  return {
      {.name = "quorums",
       .kind = ScenarioKind::normal,
       .title = "Two of three replicas answer each request, so one replica may crash",
       .set = {{"delay_min", "5"}, {"delay_max", "15"}},
       .inputs = {set(320, "c1", 1, "milk"), add(520, "c2", 2, "eggs"), get(920, "c1", 3)},
       .interventions = {"crash n3 at 450ms", "restart n3 at 750ms"}},
      missed_write(
          {.name = "lost_update",
           .kind = ScenarioKind::famous_failure,
           .title = "R + W ≤ N: a client reads a stale cart and overwrites the other client's item",
           .set = {{"read", "1"}, {"write", "1"}},
           .expect = {{"fresh_reads", Verdict::violated}, {"no_lost_write", Verdict::violated}}}),
      missed_write(
          {.name = "overlap",
           .kind = ScenarioKind::famous_fix,
           .title = "R + W > N: the same, but the read reaches a replica that has the item"}),
      {.name = "anti_entropy",
       .kind = ScenarioKind::normal,
       .title = "A replica misses a write that is never read: Merkle tree anti-entropy repairs it",
       .set = {{"repair", "600"}},
       .inputs = {set(320, "c1", 1, "milk")},
       .interventions = {"drop n1.n3.store.1"}}};
}

std::vector<Scenario> conflict_scenarios() {
  return {
      {.name = "clock_skew",
       .kind = ScenarioKind::famous_failure,
       .title = "Last writer wins, and the clock of n1 is ahead: the later write loses",
       .set = {{"read", "1"}, {"write", "1"}, {"conflict", "last-writer-wins"}, {"skew", "500"}},
       .inputs = {set(320, "c1", 1, "tea"), set(420, "c2", 3, "coffee"), of_all(get(820, "c2", 3))},
       .interventions = {"partition n1|n2,n3 at 280ms until 480ms"},
       .expect = {{"fresh_reads", Verdict::violated}, {"no_lost_write", Verdict::violated}}},
      {.name = "siblings",
       .kind = ScenarioKind::famous_fix,
       .title = "Both sides of a partition write: both values stay as siblings until a write with "
                "their context replaces them",
       .set = {{"read", "1"}, {"write", "1"}, {"context", "1"}},
       .inputs = {add(320, "c1", 1, "milk"), add(330, "c2", 3, "eggs"),
                  of_all(add(720, "c1", 1, "bread")), get(920, "c2", 3)},
       .interventions = {"partition n1|n2,n3 at 280ms until 480ms"}},
      owners_unreachable({.name = "sloppy_quorum",
                          .kind = ScenarioKind::famous_failure,
                          .title =
                              "Sloppy quorum: fallback replicas take the write, and reads miss it "
                              "until the hinted handoff",
                          .expect = {{"fresh_reads", Verdict::violated}}}),
      owners_unreachable(
          {.name = "strict_quorum",
           .kind = ScenarioKind::famous_failure,
           .title = "The same with a strict quorum: no stale read, but the write fails",
           .set = {{"level", "quorum"}},
           .expect = {{"available", Verdict::violated}}})};
}

std::vector<Scenario> leaderless_scenarios() {
  std::vector<Scenario> all = quorum_scenarios();
  for (Scenario& each : conflict_scenarios()) {
    all.push_back(std::move(each));
  }
  return all;
}

std::vector<Parameter> leaderless_parameters() {
  return {
      {"nodes", 2, 6, 3, "", "number of nodes n1, n2, …, in ring order after the key"},
      {"replicas", 1, 5, 3, "", "N: replication factor; the first N nodes own the key"},
      {"read", 1, 5, 2, "", "R: replicas that a read waits for, including the read before a write"},
      {"write", 1, 5, 2, "", "W: replicas that a write waits for"},
      {"conflict",
       0,
       1,
       0,
       "",
       "how concurrent writes are resolved",
       {model::kConflictRuleNames.begin(), model::kConflictRuleNames.end()}},
      {"context", 0, 1, 0, "", "clients read all siblings, and write with their context"},
      quorums::level_parameter(),
      {"skew", 0, 60'000, 0, "ms", "how far the clock of n1 is ahead"},
      {"repair", 100, 60'000, 2000, "ms",
       "interval between anti-entropy exchanges with the same owner"}};
}

std::vector<AlgorithmStep> leaderless_steps() {
  constexpr std::string_view kDesign = "docs/design/0022-leaderless.md";
  return {{"A client contacts any node. An owner of the key coordinates; any other node forwards "
           "the request, unless it reaches no owner.",
           "Dynamo, section 4.5"},
          {"The coordinator asks all owners for their versions and continues with the first R "
           "replies. A write also begins with this read.",
           "Dynamo, section 4.5"},
          {"A write replaces the versions that were read, or those in its context. It goes to all "
           "owners and is acknowledged when W have it on disk.",
           "Dynamo, section 4.5"},
          {"A replica merges the received version with its own. Concurrent values stay as "
           "siblings, or the last writer wins by wall clock.",
           "Preguiça and others, Dotted version vectors"},
          {"Read repair: a read that finds differing replicas stores the merged version on R of "
           "them before it replies.",
           kDesign},
          {"The next nodes on the ring act as fallback replicas for silent owners. They hand the "
           "hint off when the owners return, and then delete it.",
           "Dynamo, section 4.6"},
          {"Anti-entropy: owners periodically compare Merkle trees, descend where the trees "
           "differ, and fetch those records.",
           "Dynamo, section 4.7"}};
}

}  // namespace

const Declaration& leaderless() {
  static const Declaration kDeclaration{
      .name = "leaderless",
      .title = "Leaderless quorums",
      .family = "replication without elections",
      .summary =
          "Any node accepts a write, and replicas converge afterwards; the production service.",
      .assumptions =
          {"Processes crash and restart with their stable storage; there are no Byzantine faults.",
           "Messages may be lost, duplicated, delayed and reordered, but not corrupted.",
           "Ring membership does not change during a run.",
           "Wall clocks decide between concurrent writes, and nothing else."},
      .steps = leaderless_steps(),
      .parameters = leaderless_parameters(),
      .defaults = even({{"disk", "2"}, {"time_limit", "1100"}}),
      .properties = quorums::cart_properties(),
      .scenarios = leaderless_scenarios(),
      .validate = validate_quorums,
      .make = make_leaderless,
      .check = quorums::check_cart};
  return kDeclaration;
}

}  // namespace ostraka::lab
