#include "lab/protocols/basic_paxos/basic_paxos.h"

#include "lab/protocols/basic_paxos/roles.h"
#include "lab/protocols/one_value/properties.h"

namespace ostraka::lab {
namespace {

using one_value::propose;
using paxos::Cast;

Setup make_basic_paxos(const RunContext& context) {
  const Parameters& parameters = context.parameters;
  const Cast cast(parameters);
  Setup setup;
  add_processes<paxos::Proposer>(setup, "p", "proposer", cast.proposers, parameters);
  add_processes<paxos::Acceptor>(setup, "a", "acceptor", cast.acceptors, parameters);
  add_processes<paxos::Learner>(setup, "l", "learner", cast.learners, parameters);
  return setup;
}

void check_basic_paxos(const RunContext& context, const Record& record, Judge& judge) {
  const Cast cast(context.parameters);
  one_value::check(context, record, judge, [&cast](std::int64_t) { return cast.majority(); });
}

// The classic bribery example: the proposal number is the bribe, and the values are 1 and 2.
const std::vector<Setting> kExample = even({{"learners", "0"}, {"patience", "150"}});
const std::vector<Setting> kDuel =
    even({{"patience", "30"}, {"back_off", "none"}, {"time_limit", "400"}});
const std::vector<Setting> kBackOff = even({{"patience", "30"}, {"back_off", "random"}});
// a2 has restarted, with or without its state, when p2 asks a2 and a3.
const std::vector<std::string_view> kForgetful{"crash a2 at 100ms", "restart a2 at 150ms",
                                               "drop p2.a1.prepare.1", "drop p2.a1.accept.1",
                                               "drop p1.a3.accept.1"};

std::vector<Scenario> basic_paxos_scenarios() {
  return {
      {.name = "one_proposer",
       .kind = ScenarioKind::normal,
       .title = "One proposer, nothing fails: two round trips",
       .inputs = {propose(0, "p1", "blue")}},
      {.name = "worked_example",
       .kind = ScenarioKind::normal,
       .title = "Two proposers, three acceptors: proposal 2 adopts the value of proposal 1",
       .set = kExample,
       .inputs = {propose(0, "p1", "v1"), propose(31, "p2", "v2")},
       .interventions = {"delay p1.a2.accept.1 30ms", "delay p1.a3.accept.1 30ms",
                         "drop p2.a3.prepare.1", "delay a1.p2.promise.1 30ms",
                         "delay a2.p2.promise.1 30ms", "drop p2.a3.accept.1"}},
      {.name = "worked_example_turned",
       .kind = ScenarioKind::normal,
       .title = "The same, but proposal 2 reaches acceptors 2 and 3 first, so its own value wins",
       .set = kExample,
       .inputs = {propose(0, "p1", "v1"), propose(31, "p2", "v2")},
       .interventions = {"delay p1.a2.accept.1 30ms", "delay p1.a3.accept.1 30ms",
                         "drop p2.a1.prepare.1", "drop p2.a1.accept.1"}},
      {.name = "acceptor_down",
       .kind = ScenarioKind::normal,
       .title = "One acceptor of three is down: the other two are a majority",
       .inputs = {propose(0, "p1", "blue")},
       .interventions = {"crash a3 at 5ms"}},
      {.name = "proposer_down",
       .kind = ScenarioKind::normal,
       .title = "The proposer crashes after one acceptor has its value: the next proposer finishes",
       .set = even(),
       .inputs = {propose(0, "p1", "blue"), propose(100, "p2", "red")},
       .interventions = {"drop p1.a2.accept.1", "drop p1.a3.accept.1", "crash p1 at 25ms"}},
      {.name = "duel",
       .kind = ScenarioKind::famous_failure,
       .title = "Two duelling proposers preempt each other forever: no decision",
       .set = kDuel,
       .inputs = {propose(0, "p1", "blue"), propose(15, "p2", "red")},
       .expect = {{"termination", Verdict::open}}},
      {.name = "duel_back_off",
       .kind = ScenarioKind::famous_fix,
       .title = "The same duel with random backoff before each retry",
       .set = kBackOff,
       .inputs = {propose(0, "p1", "blue"), propose(15, "p2", "red")}},
      {.name = "no_majority",
       .kind = ScenarioKind::famous_failure,
       .title = "Two of three acceptors are down: nothing is decided, but safety holds",
       .inputs = {propose(0, "p1", "blue")},
       .interventions = {"crash a2 at 5ms", "crash a3 at 5ms"},
       .expect = {{"termination", Verdict::open}}},
      {.name = "forgetful_acceptor",
       .kind = ScenarioKind::famous_failure,
       .title = "An acceptor loses its accepted value in a crash: two values are chosen",
       .set = {{"memory", "volatile"}},
       .inputs = {propose(0, "p1", "blue"), propose(200, "p2", "red")},
       .interventions = kForgetful,
       .expect = {{"agreement", Verdict::violated}}},
      {.name = "stable_acceptor",
       .kind = ScenarioKind::famous_fix,
       .title = "The same crash, but promises and acceptances are on stable storage",
       .inputs = {propose(0, "p1", "blue"), propose(200, "p2", "red")},
       .interventions = kForgetful},
  };
}

}  // namespace

const Declaration& basic_paxos() {
  static const Declaration kDeclaration{
      .name = "basic_paxos",
      .title = "Basic Paxos",
      .family = "agreement",
      .summary = "A majority of acceptors chooses one value despite crashes and lost messages.",
      .assumptions = one_value::assumptions(),
      .steps =
          {{"A proposer picks a proposal number above all that it has seen and sends prepare to "
            "the acceptors.",
            "Paxos Made Simple, section 2.2, phase 1 (a)"},
           {"An acceptor that has promised no higher number promises to accept nothing lower, and "
            "reports its highest-numbered accepted proposal.",
            "Paxos Made Simple, section 2.2, phase 1 (b)"},
           {"With promises from a majority, the proposer sends accept with the value of the "
            "highest reported proposal, or with its own value if none was reported.",
            "Paxos Made Simple, section 2.2, phase 2 (a)"},
           {"An acceptor accepts unless it has promised a higher number.",
            "Paxos Made Simple, section 2.2, phase 2 (b)"},
           {"A value that a majority accepted under one number is chosen; the acceptors notify "
            "proposers and learners.",
            "Paxos Made Simple, section 2.3"},
           {"A proposer without a decision retries with a higher number after a random backoff.",
            "Paxos Made Simple, section 2.4"}},
      .parameters =
          {{"proposers", 1, 5, 2, "", "number of processes p1, p2, …"},
           {"acceptors", 1, 9, 3, "", "number of processes a1, a2, …"},
           {"learners", 0, 3, 1, "", "number of processes l1, l2, …"},
           {"patience", 5, 10'000, 150, "ms", "proposer retry timeout"},
           {"back_off", 0, 1, 1, "", "added to patience", {"none", "random"}},
           {"back_off_max", 1, 10'000, 200, "ms", "maximum random backoff"},
           {"memory", 0, 1, 0, "", "where the acceptors keep their state", {"stable", "volatile"}}},
      .properties = one_value::properties(),
      .scenarios = basic_paxos_scenarios(),
      .make = make_basic_paxos,
      .check = check_basic_paxos};
  return kDeclaration;
}

}  // namespace ostraka::lab
