#include "lab/protocols/multi_paxos/multi_paxos.h"

#include "lab/protocols/engine/cluster.h"
#include "protocol/multi_paxos/invariants.h"
#include "protocol/multi_paxos/multi_paxos.h"
#include "protocol/multi_paxos/types.h"

#include <array>

namespace ostraka::lab {
namespace {

namespace product = protocol::multi_paxos;
using engine::campaign;
using engine::number;
using engine::write;

// The steps on the page.
enum Step : int {
  prepares = 1,
  promises,
  closes_gaps,
  proposes,
  accepts,
  chooses,
  holds_on,
  reads
};

void explain_accepted(const protocol::Message& message, Fields& fields) {
  if ((message.flags & product::kFlagRange) != 0) {
    fields.set("behind_a_gap_up_to", message.hint_index.value());
  }
}

const engine::Spec& multi_paxos_spec() {
  using base::PlantedBug;
  using product::TraceKind;
  static const engine::Spec kAll{
      .make = engine::make_engine<product::MultiPaxos>,
      .invariants = engine::make_invariants<product::Invariants>,
      .messages = {{"none", 0},
                   {"pre_prepare", prepares},
                   {"pre_promise", promises},
                   {"prepare", prepares},
                   {"promise", promises},
                   {"accept", proposes},
                   {.name = "accepted", .step = accepts, .explain = explain_accepted},
                   {"heartbeat", holds_on, engine::kRoutine},
                   {"heartbeat_ack", holds_on, engine::kRoutine},
                   {"timeout_now", prepares},
                   {"read_request", reads},
                   {"read_ack", reads}},
      .timers = {"none", "election", "heartbeat", "deadline"},
      .term_name = "ballot",
      .term_node_bits = product::kNodeBits,
      .traces = {{number(TraceKind::promised), {"promise", promises}},
                 {number(TraceKind::refused),
                  {"refusal",
                   promises,
                   "does not promise ballot {term}",
                   {"it has a live leader", "it no longer has those slots"}}},
                 {number(TraceKind::adopted),
                  {"report", closes_gaps, "learns from n{c} of slot {a} at ballot {term}"}},
                 {number(TraceKind::proposed_again), {"again", closes_gaps}},
                 {number(TraceKind::accepted), {"accept", accepts}},
                 {number(TraceKind::chosen), {"chosen", chooses, "chosen up to slot {a}"}},
                 {number(TraceKind::chosen_beyond),
                  {"chosen_beyond", chooses, "slot {a} is chosen, after a gap"}},
                 {number(TraceKind::read_round), {"round", reads, "confirms its leadership"}}},
      .propose_step = proposes,
      .apply_step = chooses,
      .role_step = holds_on,
      .read_step = reads,
      .bugs = {PlantedBug::none, PlantedBug::paxos_accept_below_promise,
               PlantedBug::paxos_noop_over_report, PlantedBug::paxos_chosen_over_gap}};
  return kAll;
}

Setup make_multi_paxos(const RunContext& context) {
  return engine::make_cluster(context, multi_paxos_spec());
}

// n1 leads; the accepts of slot 2 are lost on all links, those of slot 3 arrive.
std::vector<Setting> gap(std::string_view bug) {
  return {{"bug", bug},
          {"delay_min", "10"},
          {"delay_max", "10"},
          {"clients", "2"},
          {"time_limit", "4000"}};
}

std::vector<Operation> gap_inputs() {
  return {campaign(10, "n1"), write(300, "c1", "x"), write(305, "c2", "y"), campaign(1000, "n3")};
}

// n1 dies before it resends slot 2, while only n2 has slot 3. Restarting n2 lets n3 campaign first.
std::vector<std::string_view> gap_left() {
  return {"drop n1.n2.accept.2", "drop n1.n3.accept.2", "drop n1.n3.accept.3", "crash n1 at 340ms",
          "crash n2 at 600ms",   "restart n2 at 700ms", "restart n1 at 2000ms"};
}

// n1 and n2 choose x, n1 dies, and n3 learns x only from n2's report.
std::vector<Operation> report_inputs() {
  return {campaign(10, "n1"), write(300, "c1", "x"), campaign(1000, "n3"), write(2500, "c2", "y")};
}

std::vector<std::string_view> report_faults() {
  return {"drop n1.n3.accept.2", "crash n1 at 345ms", "crash n2 at 600ms", "restart n2 at 700ms"};
}

// n1 is paused while n2 is elected, and resumes with a request and its old ballot.
std::vector<Operation> old_leader_inputs() {
  return {campaign(10, "n1"), write(200, "c1", "x"), write(420, "c2", "late"), campaign(915, "n2")};
}

std::vector<Scenario> slot_scenarios() {
  return {
      {.name = "pipelined",
       .kind = ScenarioKind::normal,
       .title = "One phase 1 for the whole log, then three slots in flight at once",
       .set = {{"clients", "3"}, {"time_limit", "1500"}},
       .inputs = {campaign(10, "n1"), write(300, "c1", "x"), write(300, "c2", "y"),
                  write(302, "c3", "z")}},
      {.name = "out_of_order",
       .kind = ScenarioKind::normal,
       .title = "Slot 3 is chosen before slot 2, but applied after it",
       .set = gap("none"),
       .inputs = gap_inputs(),
       .interventions = {"drop n1.n2.accept.2", "drop n1.n3.accept.2"}},
      {.name = "over_the_gap",
       .kind = ScenarioKind::famous_failure,
       .title = "Planted bug: a chosen slot is applied across a gap; the leader crashes, and an "
                "acknowledged write is lost",
       .set = gap("chosen_over_gap"),
       .inputs = gap_inputs(),
       .interventions = {"drop n1.n2.accept.2", "drop n1.n3.accept.2", "crash n1 at 345ms"},
       .expect = {{"invariants", Verdict::violated}, {"same_order", Verdict::violated}}},
      {.name = "gap_closed",
       .kind = ScenarioKind::famous_fix,
       .title = "The leader leaves a gap; the next leader fills it with a no-op and keeps the "
                "value that one acceptor reports",
       .set = gap("none"),
       .inputs = gap_inputs(),
       .interventions = gap_left()},
      {.name = "report_ignored",
       .kind = ScenarioKind::famous_failure,
       .title = "Planted bug: a new leader ignores a value that only one acceptor reports, and "
                "overwrites a chosen value with a no-op",
       .set = gap("noop_over_report"),
       .inputs = report_inputs(),
       .interventions = report_faults(),
       .expect = {{"invariants", Verdict::violated}, {"same_order", Verdict::violated}}},
      {.name = "report_heard",
       .kind = ScenarioKind::famous_fix,
       .title = "The same without the bug: one report is enough, the value is proposed again",
       .set = gap("none"),
       .inputs = report_inputs(),
       .interventions = report_faults()},
  };
}

std::vector<Scenario> leader_scenarios() {
  return {
      {.name = "duel",
       .kind = ScenarioKind::normal,
       .title =
           "Two candidates at once: an acceptor that promised the higher ballot rejects the lower",
       .inputs = {campaign(10, "n1"), campaign(10, "n2"), write(400, "c1", "x")}},
      {.name = "old_leader",
       .kind = ScenarioKind::famous_fix,
       .title = "A paused leader resumes, unaware that it was replaced: its ballot is rejected",
       .set = gap("none"),
       .inputs = old_leader_inputs(),
       .interventions = {"pause n1 at 400ms for 700ms"}},
      {.name = "old_leader_heard",
       .kind = ScenarioKind::famous_failure,
       .title = "Planted bug: acceptors accept a ballot below their promise",
       .set = gap("accept_below_promise"),
       .inputs = old_leader_inputs(),
       .interventions = {"pause n1 at 400ms for 700ms"},
       .expect = {{"invariants", Verdict::violated}}},
      engine::reads_by_lease(),
      engine::no_majority("no_quorum"),
  };
}

std::vector<Scenario> multi_paxos_scenarios() {
  std::vector<Scenario> all = slot_scenarios();
  const std::vector<Scenario> more = leader_scenarios();
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

}  // namespace

const Declaration& multi_paxos() {
  static const Declaration kDeclaration = engine::declare(
      {.name = "multi_paxos",
       .title = "Multi-Paxos",
       .summary =
           "Paxos for every slot of a log, with one phase 1 for all slots; a production engine.",
       .steps =
           {{"A node that hears from no leader runs a pre-vote, then picks a ballot above all that "
             "it has seen and prepares it for all open slots at once.",
             "Paxos Made Simple, section 3"},
            {"An acceptor that has promised no higher ballot promises, and reports its accepted "
             "value and ballot for each open slot.",
             "Paxos Made Simple, sections 2.2 and 3"},
            {"With promises from a quorum the node leads. For each slot it proposes the value "
             "reported with the highest ballot, or a no-op if none was reported.",
             "Paxos Made Simple, section 3"},
            {"The leader assigns each value the next slot and sends accept without waiting for "
             "earlier slots.",
             "Paxos Made Simple, section 3"},
            {"An acceptor stores a value unless its ballot is below the promise, even after a gap, "
             "and acknowledges what is durable.",
             "Paxos Made Simple, section 2.2"},
            {"A slot that a quorum has accepted at one ballot is chosen, in any order; slots are "
             "applied in order.",
             "Paxos Made Simple, section 3"},
            {"Heartbeats maintain leadership and the lease. A node that sees a higher ballot "
             "follows, and a leader without a quorum steps down.",
             "Paxos Made Simple, section 2.4; docs/design/0005-multi-paxos.md"},
            {"The leader serves reads from its state, under a lease from a quorum or after a "
             "quorum confirms its leadership.",
             "docs/design/0005-multi-paxos.md"}},
       .parameters = engine::cluster_parameters(
           {"accept_below_promise", "noop_over_report", "chosen_over_gap"}),
       .scenarios = multi_paxos_scenarios(),
       .make = make_multi_paxos});
  return kDeclaration;
}

}  // namespace ostraka::lab
