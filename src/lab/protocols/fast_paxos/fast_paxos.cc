#include "lab/protocols/fast_paxos/fast_paxos.h"

#include "lab/protocols/fast_paxos/roles.h"
#include "lab/protocols/one_value/properties.h"

#include <fmt/format.h>

namespace ostraka::lab {
namespace {

using fast::Cast;
using one_value::propose;

// Rejects impossible quorums. Quorums that are too small stay allowed, for experiments.
base::Status validate(const Parameters& parameters) {
  for (const char* name : {"f", "e"}) {
    if (parameters[name] >= parameters["acceptors"]) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("{} is {}, but with {} acceptors it must be from 0 to {}: a "
                                    "quorum is all acceptors minus this number",
                                    name, parameters[name], parameters["acceptors"],
                                    parameters["acceptors"] - 1));
    }
  }
  return {};
}

Setup make_fast_paxos(const RunContext& context) {
  const Cast cast(context.parameters);
  Setup setup;
  add_processes<fast::Proposer>(setup, "p", "proposer", cast.proposers, context.parameters);
  add_processes<fast::Coordinator>(setup, "c", "coordinator", cast.coordinators,
                                   context.parameters);
  add_processes<fast::Acceptor>(setup, "a", "acceptor", cast.acceptors, context.parameters);
  return setup;
}

void check_fast_paxos(const RunContext& context, const Record& record, Judge& judge) {
  const Cast cast(context.parameters);
  one_value::check(context, record, judge,
                   [&cast](std::int64_t round) { return cast.quorum(round); });
}

// The first round is open at 30 ms.
std::vector<Operation> one_value_wanted() { return {propose(100, "p1", "blue")}; }
std::vector<Operation> two_values_wanted() {
  return {propose(100, "p1", "blue"), propose(100, "p2", "red")};
}

// Blue reaches a1 and a2 first; red reaches a3 and a4 first.
std::vector<std::string_view> halves(std::vector<std::string_view> more = {}) {
  more.insert(more.begin(), {"delay p1.a3.propose.1 5ms", "delay p1.a4.propose.1 5ms"});
  return more;
}

// Three of five acceptors vote for blue. The coordinator misses two of those votes, but p1 gets
// them.
std::vector<std::string_view> unheard_majority() {
  return {"delay p1.a4.propose.1 5ms", "delay p1.a5.propose.1 5ms", "drop a1.c1.accepted.1",
          "drop a2.c1.accepted.1",     "drop c1.a1.prepare.2",      "drop c1.a2.prepare.2"};
}

std::vector<Scenario> round_scenarios() {
  return {
      {.name = "fast_round",
       .kind = ScenarioKind::normal,
       .title = "No contention: two message delays from the client's value to the decision",
       .set = even(),
       .inputs = one_value_wanted()},
      {.name = "acceptor_down",
       .kind = ScenarioKind::normal,
       .title = "One acceptor of four is down: three are a fast quorum",
       .set = even(),
       .inputs = one_value_wanted(),
       .interventions = {"crash a4 at 50ms"}},
      {.name = "fall_back",
       .kind = ScenarioKind::famous_fix,
       .title = "Two of five are down: no fast quorum is left, and a classic round decides",
       .set = even({{"acceptors", "5"}, {"f", "2"}}),
       .inputs = one_value_wanted(),
       .interventions = {"crash a4 at 50ms", "crash a5 at 50ms"}},
      {.name = "no_quorum",
       .kind = ScenarioKind::famous_failure,
       .title = "Two of four are down: not even a classic quorum is left, nothing is decided",
       .set = even(),
       .inputs = one_value_wanted(),
       .interventions = {"crash a3 at 50ms", "crash a4 at 50ms"},
       .expect = {{"termination", Verdict::open}}},
      {.name = "lossy",
       .kind = ScenarioKind::normal,
       .title =
           "A tenth of the messages are lost and two values compete: slower, but still one value",
       .set = {{"loss", "10"}, {"duplicate", "10"}, {"time_limit", "30000"}},
       .inputs = two_values_wanted()},
  };
}

std::vector<Scenario> collision_scenarios() {
  return {
      {.name = "collision",
       .kind = ScenarioKind::famous_fix,
       .title = "Two values collide: the coordinator treats the votes as promises and decides",
       .set = even(),
       .inputs = two_values_wanted(),
       .interventions = halves()},
      {.name = "collision_start_over",
       .kind = ScenarioKind::normal,
       .title = "The same with a complete new round: two more message delays",
       .set = even({{"recovery", "start_over"}}),
       .inputs = two_values_wanted(),
       .interventions = halves()},
      {.name = "collision_stuck",
       .kind = ScenarioKind::famous_failure,
       .title = "The values collide while the coordinator is down: neither can win, and nothing is "
                "decided",
       .set = even(),
       .inputs = two_values_wanted(),
       .interventions = halves({"crash c1 at 50ms"}),
       .expect = {{"termination", Verdict::open}}},
      {.name = "collision_uncoordinated",
       .kind = ScenarioKind::famous_fix,
       .title = "The same, but the acceptors exchange votes and all pick the same value",
       .set = even({{"recovery", "uncoordinated"}}),
       .inputs = two_values_wanted(),
       .interventions = halves({"crash c1 at 50ms"})},
      {.name = "late_value",
       .kind = ScenarioKind::normal,
       .title =
           "A third vote would make red win round 1, but the acceptor has already promised round 4",
       .set = even(),
       .inputs = {propose(100, "p1", "red"), propose(100, "p2", "blue")},
       .interventions = {"delay p1.a4.propose.1 5ms", "delay p1.a3.propose.1 170ms",
                         "drop p2.a3.propose.1", "drop c1.a1.prepare.2"}},
      {.name = "second_coordinator",
       .kind = ScenarioKind::normal,
       .title = "The values collide while the first coordinator is down: the second coordinator "
                "starts over",
       .set = even({{"coordinators", "2"}}),
       .inputs = two_values_wanted(),
       .interventions = halves({"crash c1 at 50ms"})},
  };
}

std::vector<Scenario> quorum_scenarios() {
  return {
      {.name = "majority_is_too_small",
       .kind = ScenarioKind::famous_failure,
       .title = "Three of five as a fast quorum: the coordinator cannot tell which value has won, "
                "and a second value is chosen",
       .set = even({{"acceptors", "5"}, {"f", "2"}, {"e", "2"}}),
       .inputs = two_values_wanted(),
       .interventions = unheard_majority(),
       .expect = {{"agreement", Verdict::violated}}},
      {.name = "four_of_five",
       .kind = ScenarioKind::famous_fix,
       .title = "The same with four of five: blue cannot have won, so red may",
       .set = even({{"acceptors", "5"}, {"f", "2"}, {"e", "1"}}),
       .inputs = two_values_wanted(),
       .interventions = unheard_majority()},
      {.name = "half_is_too_small",
       .kind = ScenarioKind::famous_failure,
       .title = "Two of four as a fast quorum: both values win the same round",
       .set = even({{"e", "2"}}),
       .inputs = two_values_wanted(),
       .interventions = halves(),
       .expect = {{"agreement", Verdict::violated}}},
  };
}

std::vector<Scenario> fast_paxos_scenarios() {
  std::vector<Scenario> all = round_scenarios();
  for (const auto& more : {collision_scenarios(), quorum_scenarios()}) {
    all.insert(all.end(), more.begin(), more.end());
  }
  return all;
}

}  // namespace

const Declaration& fast_paxos() {
  static const Declaration kDeclaration{
      .name = "fast_paxos",
      .title = "Fast Paxos",
      .family = "agreement",
      .summary =
          "Clients send values directly to the acceptors: one message delay fewer, at the cost of "
          "larger quorums and collision recovery.",
      .assumptions = one_value::assumptions(),
      .steps =
          {{"A coordinator asks the acceptors to promise a round; for the first round it does so "
            "before any value is proposed.",
            "Fast Paxos, section 2.2 (phase 1a) and section 3"},
           {"An acceptor that has promised no higher round promises, and reports its latest vote.",
            "Fast Paxos, section 2.2 (phase 1b)"},
           {"If a quorum promises and reports no vote, the coordinator opens a fast round: accept "
            "any value.",
            "Fast Paxos, section 3 (phase 2a)"},
           {"A proposer sends its value to the acceptors; each votes once per round, for the first "
            "value that it receives. In a classic round they vote for the coordinator's value.",
            "Fast Paxos, section 3 (phase 2b)"},
           {"A value with the votes of a quorum of its round is chosen: n − e acceptors in a "
            "fast round, n − f in a classic one.",
            "Fast Paxos, section 3 (quorums)"},
           {"A later round looks at the latest votes of a quorum and proposes the value that a "
            "fast quorum may have voted for, or any value if there is none.",
            "Fast Paxos, section 3 (the rule for phase 2a, O4)"},
           {"Coordinated recovery: after a collision the coordinator treats the votes as promises "
            "for the next round and proposes in it at once.",
            "Fast Paxos, section 3 (coordinated recovery)"},
           {"Uncoordinated recovery: the acceptors exchange their votes, and each votes in the "
            "next fast round for the value that the rule picks.",
            "Fast Paxos, section 3 (uncoordinated recovery)"},
           {"After a timeout without a decision, a coordinator begins a classic round from phase "
            "1; all but the first coordinator add a random backoff.",
            "Fast Paxos, sections 2.3 and 3 (progress)"}},
      .parameters = {{"proposers", 1, 5, 2, "", "number of processes p1, p2, …"},
                     {"coordinators", 1, 3, 1, "", "number of processes c1, c2, …"},
                     {"acceptors", 1, 9, 4, "", "number of processes a1, a2, …"},
                     {"f", 0, 4, 1, "",
                      "acceptor failures that a classic round tolerates; safe if acceptors > 2 f"},
                     {"e", 0, 4, 1, "",
                      "acceptor failures that a fast round tolerates; safe if acceptors > 2 e + f"},
                     {"recovery",
                      0,
                      2,
                      1,
                      "",
                      "how to recover from a collision",
                      {"start_over", "coordinated", "uncoordinated"}},
                     {"patience", 5, 10'000, 150, "ms",
                      "coordinator's timeout for a decision; a proposer waits twice as long"}},
      .properties = one_value::properties(),
      .scenarios = fast_paxos_scenarios(),
      .validate = validate,
      .make = make_fast_paxos,
      .check = check_fast_paxos};
  return kDeclaration;
}

}  // namespace ostraka::lab
