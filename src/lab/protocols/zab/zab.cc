#include "lab/protocols/zab/zab.h"

#include "lab/protocols/engine/cluster.h"
#include "lab/protocols/engine/wire.h"
#include "protocol/zab/invariants.h"
#include "protocol/zab/types.h"
#include "protocol/zab/zab.h"

#include <array>

namespace ostraka::lab {
namespace {

namespace product = protocol::zab;
using engine::campaign;
using engine::number;
using engine::read;
using engine::write;

// The steps on the page.
enum Step : int {
  elects = 1,
  discovers,
  synchronises,
  establishes,
  broadcasts,
  delivers,
  gives_up,
  reads
};

void explain_notification(const protocol::Message& message, Fields& fields) {
  if (!message.hint_index.is_none()) {
    fields.set("vote", engine::name_of_node(message.hint_index.value()));
  }
  fields.set("round", message.context);
}

const engine::Spec& zab_spec() {
  using base::PlantedBug;
  using product::TraceKind;
  static const engine::Spec kAll{
      .make = engine::make_engine<product::Zab>,
      .invariants = engine::make_invariants<product::Invariants>,
      .messages = {{"none", 0},
                   {.name = "notification", .step = elects, .explain = explain_notification},
                   {"follower_info", discovers},
                   {"new_epoch", discovers},
                   {"ack_epoch", discovers},
                   {"synchronise", synchronises},
                   {"new_leader", synchronises},
                   {"ack_new_leader", establishes},
                   {"up_to_date", establishes},
                   {"propose", broadcasts},
                   {"ack", broadcasts},
                   {"ping", broadcasts, engine::kRoutine},
                   {"pong", broadcasts, engine::kRoutine},
                   {"hand_over", gives_up},
                   {"sync", reads},
                   {"sync_ack", reads}},
      .timers = {"none", "election", "heartbeat", "deadline"},
      .term_name = "epoch",
      .traces = {{number(TraceKind::decided), {"decided", elects, "decides for n{a} in round {b}"}},
                 {number(TraceKind::epoch_accepted),
                  {"accept", discovers, "accepts epoch {a} of n{b}"}},
                 {number(TraceKind::epoch_refused),
                  {"refusal",
                   discovers,
                   "refuses epoch {a} of n{b}",
                   {"it has a live leader", "it belongs to another leader"}}},
                 {number(TraceKind::diff), {"diff", synchronises, "DIFF for n{a} from entry {b}"}},
                 {number(TraceKind::trunc),
                  {"trunc", synchronises, "TRUNC for n{a} from entry {b}"}},
                 {number(TraceKind::truncated),
                  {"cut", synchronises, "truncates its log from entry {a}"}},
                 {number(TraceKind::epoch_adopted), {"adopt", synchronises, "adopts epoch {a}"}},
                 {number(TraceKind::established),
                  {"established", establishes, "epoch {a} is established"}},
                 {number(TraceKind::committed), {"commit", delivers, "commits up to entry {a}"}},
                 {number(TraceKind::given_up), {"gives_up", gives_up}},
                 {number(TraceKind::read_round), {"round", reads, "confirms its leadership"}}},
      .propose_step = broadcasts,
      .apply_step = delivers,
      .role_step = elects,
      .read_step = reads,
      .snapshot_step = synchronises,
      .bugs = {PlantedBug::none, PlantedBug::zab_ack_before_durable}};
  return kAll;
}

Setup make_zab(const RunContext& context) { return engine::make_cluster(context, zab_spec()); }

// The leader n1 is partitioned with an unreplicated proposal, and returns in a later epoch.
std::vector<Setting> deposed() { return {{"clients", "2"}, {"time_limit", "9000"}}; }

std::vector<Operation> deposed_inputs() {
  return {campaign(10, "n1"), write(600, "c1", "x"), write(1020, "c1", "lonely"),
          write(5500, "c2", "y")};
}

std::vector<std::string_view> deposed_faults() {
  return {"partition n1,c1|n2,n3,c2 at 1000ms until 3000ms",
          "partition c1|n1,n2,n3,c2 at 1100ms until 5000ms"};
}

std::vector<Scenario> zab_scenarios() {
  return {
      {.name = "broadcast",
       .kind = ScenarioKind::normal,
       .title = "Votes choose a leader, its epoch is established, two writes are broadcast",
       .set = {{"time_limit", "4000"}},
       .inputs = {write(1600, "c1", "x"), write(1800, "c1", "y"), read(2000, "c1")}},
      {.name = "leader_crash",
       .kind = ScenarioKind::normal,
       .title = "The leader crashes during a write; a new epoch begins, and the old leader follows",
       .set = {{"time_limit", "7000"}},
       .inputs = {campaign(10, "n1"), write(600, "c1", "x"), write(995, "c1", "y")},
       .interventions = {"crash n1 at 1000ms", "restart n1 at 3500ms"}},
      {.name = "deposed_leader",
       .kind = ScenarioKind::famous_fix,
       .title = "A deposed leader's proposal is removed by TRUNC when it synchronises with the new "
                "epoch",
       .set = deposed(),
       .inputs = deposed_inputs(),
       .interventions = deposed_faults()},
      {.name = "snapshot",
       .kind = ScenarioKind::famous_fix,
       .title = "A follower needs entries that the leader has compacted: SNAP",
       .set = {{"keep", "3"}, {"time_limit", "5000"}},
       .inputs = {campaign(10, "n1"), write(600, "c1", "a"), write(1100, "c1", "b"),
                  write(1200, "c1", "c"), write(1300, "c1", "d"), write(1400, "c1", "e"),
                  write(4200, "c1", "f")},
       .interventions = {"partition n3|n1,n2,c1 at 1000ms until 2500ms"}},
      {.name = "acknowledged_early",
       .kind = ScenarioKind::famous_failure,
       .title = "Planted bug: a follower acknowledges an entry before it is durable",
       .set = {{"bug", "ack_before_durable"}, {"disk", "50"}, {"time_limit", "4000"}},
       .inputs = {campaign(10, "n1"), write(1500, "c1", "x")},
       .expect = {{"invariants", Verdict::violated}}},
      {.name = "no_quorum",
       .kind = ScenarioKind::famous_failure,
       .title = "Two of three nodes are down: the leader gives up its epoch, nothing is written",
       .inputs = {campaign(10, "n1"), write(600, "c1", "x"), write(1200, "c1", "y")},
       .interventions = {"crash n2 at 1000ms", "crash n3 at 1000ms"},
       .expect = {{"progress", Verdict::open}}},
  };
}

}  // namespace

const Declaration& zab() {
  static const Declaration kDeclaration = engine::declare(
      {.name = "zab",
       .title = "ZAB",
       .summary = "Atomic broadcast by one primary at a time, in epochs; a production engine.",
       .steps =
           {{"Servers without a leader exchange votes and switch to the candidate with the most "
             "recent history; a quorum of equal votes decides.",
             "Medeiros, section 4.2"},
            {"The elected leader picks an epoch above all epochs that a quorum has accepted. Each "
             "follower accepts it, which fences earlier leaders.",
             "Zab, section 4.1; Medeiros, algorithm 1"},
            {"The leader synchronises each follower: it sends missing entries (DIFF), truncates "
             "extra entries (TRUNC), or sends a snapshot (SNAP).",
             "Medeiros, algorithm 2 and section 4.3"},
            {"When a quorum has history and epoch on disk the epoch is established, its history is "
             "delivered, and the leader serves.",
             "Zab, section 4.2"},
            {"The leader proposes client writes in one order; followers store them and acknowledge "
             "what is durable.",
             "Zab, section 4.3"},
            {"A proposal that a quorum acknowledges in the epoch is committed and delivered in "
             "order.",
             "Zab, section 4.3"},
            {"A leader that loses its quorum abandons its epoch and never resumes it.",
             "Medeiros, section 4.1"},
            {"The leader serves reads from its state, under a lease from a quorum or after a "
             "quorum confirms its leadership.",
             "docs/design/0006-zab.md"}},
       .parameters = engine::cluster_parameters({"ack_before_durable"}),
       .scenarios = zab_scenarios(),
       .make = make_zab});
  return kDeclaration;
}

}  // namespace ostraka::lab
