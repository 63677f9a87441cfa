#include "lab/protocols/raft/raft.h"

#include "lab/protocols/engine/cluster.h"
#include "protocol/raft/invariants.h"
#include "protocol/raft/raft.h"

#include <array>

namespace ostraka::lab {
namespace {

namespace product = protocol::raft;
using engine::campaign;
using engine::change;
using engine::number;
using engine::read;
using engine::write;

// The steps on the page.
enum Step : int {
  campaigns = 1,
  votes,
  leads,
  replicates,
  stores,
  commits,
  gives_way,
  reads,
  changes,
  snapshots
};

const engine::Spec& raft_spec() {
  using base::PlantedBug;
  using product::TraceKind;
  static const engine::Spec kAll{
      .make = engine::make_engine<product::Raft>,
      .invariants = engine::make_invariants<product::Invariants>,
      .messages = {{"none", 0},
                   {"pre_vote", campaigns},
                   {"pre_vote_ack", votes},
                   {"vote", campaigns},
                   {"vote_ack", votes},
                   {"append", replicates},
                   {"append_ack", stores},
                   {"heartbeat", leads, engine::kRoutine},
                   {"heartbeat_ack", leads, engine::kRoutine},
                   {"timeout_now", campaigns},
                   {"read_request", reads},
                   {"read_ack", reads}},
      .timers = {"none", "election", "heartbeat", "deadline"},
      .traces =
          {{number(TraceKind::vote_granted), {"vote", votes, "votes for n{a} in term {b}"}},
           {number(TraceKind::vote_refused),
            {"refusal", votes, "refuses n{a} its vote in term {b}", {"it has a live leader"}}},
           {number(TraceKind::truncated), {"cut", stores, "truncates its log from entry {a}"}},
           {number(TraceKind::rejected),
            {"mismatch", stores, "does not have the leader's entry {a}"}},
           {number(TraceKind::committed), {"commit", commits, "commits up to entry {a}"}},
           {number(TraceKind::configuration),
            {"voters", changes, "has {b} voters since entry {a}"}},
           {number(TraceKind::read_round), {"round", reads, "confirms its leadership"}}},
      .propose_step = replicates,
      .apply_step = commits,
      .role_step = leads,
      .read_step = reads,
      .change_step = changes,
      .snapshot_step = snapshots,
      .bugs = {PlantedBug::none, PlantedBug::raft_vote_twice, PlantedBug::raft_vote_before_durable,
               PlantedBug::raft_ack_before_durable, PlantedBug::raft_no_config_guard}};
  return kAll;
}

Setup make_raft(const RunContext& context) { return engine::make_cluster(context, raft_spec()); }

// n1 and n3 campaign in the same term. n2 votes for n1 and crashes before the vote is durable; n3's
// request reaches it later.
std::vector<Setting> lost_vote(std::string_view bug) {
  return {
      {"bug", bug},     {"delay_min", "10"},     {"delay_max", "10"},     {"disk", "50"},
      {"lease", "100"}, {"election_min", "600"}, {"election_max", "900"}, {"time_limit", "5000"}};
}

std::vector<std::string_view> lost_vote_faults() {
  return {"partition n1|n3 at 0ms until 105ms", "delay n3.n2.vote.1 330ms", "crash n2 at 95ms",
          "restart n2 at 150ms", "partition n1|n2,n3 at 105ms until 900ms"};
}

// n1 commits with only n2, both crash, and n2 restarts alongside n3.
std::vector<Setting> lost_entry(std::string_view bug) {
  return {{"bug", bug},   {"delay_min", "10"}, {"delay_max", "10"},
          {"disk", "50"}, {"clients", "2"},    {"time_limit", "6000"}};
}

std::vector<Operation> lost_entry_inputs() {
  return {campaign(10, "n1"), write(500, "c1", "x"), campaign(1300, "n3"), write(2500, "c2", "y")};
}

std::vector<std::string_view> lost_entry_faults() {
  return {"partition n3|n1,n2 at 400ms until 640ms", "crash n2 at 565ms", "crash n1 at 600ms",
          "restart n2 at 700ms"};
}

// The clock of n1 runs at less than a third of true speed, so its lease lasts three times as long.
std::vector<Setting> slow_leader() {
  return {{"clock_n1", "-70"},     {"delay_min", "10"},      {"delay_max", "10"},
          {"patience", "100"},     {"clients", "2"},         {"time_limit", "5000"},
          {"election_min", "420"}, {"election_max", "10000"}};
}

std::vector<Operation> stale_read_inputs() {
  return {campaign(10, "n1"), write(200, "c1", "x"), campaign(822, "n2"), write(900, "c2", "y"),
          read(1150, "c1")};
}

// Scenarios in which a reply is sent before a slow disk has made it durable.
std::vector<Scenario> disk_scenarios() {
  return {
      {.name = "vote_lost",
       .kind = ScenarioKind::famous_failure,
       .title = "Planted bug: a vote is sent before it is durable; the voter crashes and votes "
                "again, and the term has two leaders",
       .set = lost_vote("vote_before_durable"),
       .inputs = {campaign(10, "n1"), campaign(10, "n3")},
       .interventions = lost_vote_faults(),
       .expect = {{"invariants", Verdict::violated}, {"one_leader", Verdict::violated}}},
      {.name = "vote_kept",
       .kind = ScenarioKind::famous_fix,
       .title = "The same without the bug: the lost vote had not been sent",
       .set = lost_vote("none"),
       .inputs = {campaign(10, "n1"), campaign(10, "n3"), write(3000, "c1", "x")},
       .interventions = lost_vote_faults()},
      {.name = "acknowledged_lost",
       .kind = ScenarioKind::famous_failure,
       .title = "Planted bug: a follower acknowledges an entry before it is durable, and a "
                "committed write is lost",
       .set = lost_entry("ack_before_durable"),
       .inputs = lost_entry_inputs(),
       .interventions = lost_entry_faults(),
       .expect = {{"invariants", Verdict::violated}, {"same_order", Verdict::violated}}},
      {.name = "acknowledged_kept",
       .kind = ScenarioKind::famous_fix,
       .title = "The same without the bug: the write is committed when the disks have it",
       .set = lost_entry("none"),
       .inputs = lost_entry_inputs(),
       .interventions = lost_entry_faults()},
  };
}

std::vector<Scenario> read_scenarios() {
  return {
      engine::reads_by_lease(),
      {.name = "read_index",
       .kind = ScenarioKind::normal,
       .title = "With a lease too short to use, a read costs one round trip to a majority",
       .set = {{"lease", "10"}},
       .inputs = {campaign(10, "n1"), write(200, "c1", "x"), read(400, "c1")}},
      {.name = "read_refused",
       .kind = ScenarioKind::famous_fix,
       .title = "A partitioned leader cannot confirm its leadership: it does not reply rather than "
                "serve a stale read",
       .set = {{"lease", "10"}, {"clients", "2"}, {"time_limit", "6000"}},
       .inputs = {campaign(10, "n1"), write(200, "c1", "x"), read(700, "c1"),
                  write(1900, "c2", "y"), read(4000, "c1")},
       .interventions = {"partition n1,c1|n2,n3,c2 at 400ms until 2800ms"}},
      {.name = "stale_read",
       .kind = ScenarioKind::famous_failure,
       .title = "The clock of a partitioned leader is far too slow: it serves reads under an "
                "expired lease",
       .set = slow_leader(),
       .inputs = stale_read_inputs(),
       .interventions = {"partition n1,c1|n2,n3,c2 at 500ms until 2500ms"},
       .expect = {{"invariants", Verdict::violated}, {"fresh_reads", Verdict::violated}}},
      {.name = "lease_in_bounds",
       .kind = ScenarioKind::famous_fix,
       .title = "A clock within the drift bound of one per cent: the lease expires in time, and "
                "the read waits",
       .set = {{"clock_n1", "-1"},
               {"delay_min", "10"},
               {"delay_max", "10"},
               {"patience", "100"},
               {"clients", "2"},
               {"time_limit", "5000"}},
       .inputs = {campaign(10, "n1"), write(200, "c1", "x"), campaign(1010, "n2"),
                  write(1050, "c2", "y"), read(1300, "c1")},
       .interventions = {"partition n1,c1|n2,n3,c2 at 500ms until 2500ms"}},
  };
}

// The first change comes before the leader has committed an entry in its term. Two more come while
// a change is pending. The last change is valid.
std::vector<Operation> hasty_changes() {
  return {campaign(10, "n1"),
          change(55, "n1", {1, 2, 3, 4, 5}, false),
          change(400, "n1", {1, 2, 3, 4, 5}, false),
          change(401, "n1", {1, 2, 3, 4}, false),
          change(402, "n1", {1, 2, 3}, false),
          change(900, "n1", {1, 2, 3, 4}, false),
          write(1200, "c1", "x")};
}

std::vector<Setting> four_and_one(std::string_view bug) {
  return {{"bug", bug},        {"nodes", "5"},      {"voters", "4"},
          {"delay_min", "10"}, {"delay_max", "10"}, {"time_limit", "2000"}};
}

// Raft thesis, section 4.1, and its erratum: n1 adds n5; n2 removes n1 in a later term, before
// committing anything in that term; n1 returns with n4 and n5.
std::vector<Setting> rivals(std::string_view bug) {
  std::vector<Setting> set = four_and_one(bug);
  set.insert(set.end(), {{"election_min", "420"}, {"election_max", "10000"}});
  return set;
}

std::vector<Operation> rival_changes() {
  return {campaign(10, "n1"),   change(280, "n1", {1, 2, 3, 4, 5}, false),
          campaign(690, "n2"),  change(735, "n2", {2, 3, 4}, false),
          campaign(1400, "n1"), write(1500, "c1", "x")};
}

std::vector<std::string_view> rival_partitions() {
  return {"partition n1,n5|n2,n3,n4 at 270ms until 850ms",
          "partition n4|n2,n3 at 733ms until 1900ms",
          "partition n1,n5|n2,n3 at 850ms until 1900ms"};
}

std::vector<Scenario> change_scenarios() {
  return {
      {.name = "rival_changes",
       .kind = ScenarioKind::famous_failure,
       .title = "Planted bug: two leaders each change one voter, the second at the start of its "
                "term: disjoint majorities, and the logs diverge",
       .set = rivals("no_config_guard"),
       .inputs = rival_changes(),
       .interventions = rival_partitions(),
       .expect = {{"invariants", Verdict::violated}, {"same_order", Verdict::violated}}},
      {.name = "rival_refused",
       .kind = ScenarioKind::famous_fix,
       .title = "The same without the bug: the later leader must first commit an entry of its term",
       .set = rivals("none"),
       .inputs = rival_changes(),
       .interventions = rival_partitions()},
      {.name = "joint_consensus",
       .kind = ScenarioKind::normal,
       .title = "n3, n4, n5 replace n1, n2, n3 by joint consensus: for a while both majorities "
                "must agree",
       .set = {{"nodes", "5"}, {"voters", "3"}, {"time_limit", "4000"}},
       .inputs = {campaign(10, "n1"), write(200, "c1", "x"), change(500, "n1", {3, 4, 5}, true),
                  write(1500, "c1", "y")}},
      {.name = "hasty_changes",
       .kind = ScenarioKind::famous_failure,
       .title = "Planted bug: a leader changes the voters before its term has a committed entry, "
                "and again before that change is committed",
       .set = four_and_one("no_config_guard"),
       .inputs = hasty_changes(),
       .expect = {{"invariants", Verdict::violated}}},
      {.name = "changes_in_turn",
       .kind = ScenarioKind::famous_fix,
       .title = "The same without the bug: changes that come too early are refused",
       .set = four_and_one("none"),
       .inputs = hasty_changes()},
      {.name = "snapshot",
       .kind = ScenarioKind::famous_fix,
       .title = "A follower needs entries that were compacted: it gets a snapshot",
       .set = {{"keep", "3"}, {"time_limit", "3000"}},
       .inputs = {campaign(10, "n1"), write(200, "c1", "a"), write(350, "c1", "b"),
                  write(450, "c1", "c"), write(550, "c1", "d"), write(650, "c1", "e"),
                  write(2000, "c1", "f")},
       .interventions = {"partition n3|n1,n2,c1 at 300ms until 1200ms"}},
  };
}

std::vector<Scenario> raft_scenarios() {
  std::vector<Scenario> all{
      {.name = "election",
       .kind = ScenarioKind::normal,
       .title = "Random timeouts elect a leader, which replicates two writes",
       .inputs = {write(1200, "c1", "x"), write(1400, "c1", "y")}},
      {.name = "leader_crash",
       .kind = ScenarioKind::normal,
       .title =
           "The leader crashes during a write; a new leader takes over, and the old leader follows",
       .set = {{"time_limit", "4000"}},
       .inputs = {campaign(10, "n1"), write(200, "c1", "x"), write(395, "c1", "y")},
       .interventions = {"crash n1 at 400ms", "restart n1 at 2200ms"}},
      {.name = "partition_old_leader",
       .kind = ScenarioKind::famous_fix,
       .title =
           "A partitioned leader cannot commit; the majority elects a new leader, whose log wins",
       .set = {{"clients", "2"}, {"time_limit", "5000"}},
       .inputs = {campaign(10, "n1"), write(200, "c1", "x"), write(420, "c1", "lonely"),
                  write(2000, "c2", "y")},
       .interventions = {"partition n1,c1|n2,n3,c2 at 400ms until 2800ms"}},
      engine::no_majority("no_majority"),
      {.name = "forgotten_vote",
       .kind = ScenarioKind::famous_failure,
       .title = "Planted bug: a voter forgets its vote and votes twice in one term",
       .set = {{"bug", "vote_twice"}, {"delay_min", "10"}, {"delay_max", "10"}},
       .inputs = {campaign(10, "n1"), campaign(10, "n2")},
       .expect = {{"invariants", Verdict::violated}, {"one_leader", Verdict::violated}}},
      {.name = "one_vote_each",
       .kind = ScenarioKind::famous_fix,
       .title = "The same two candidates without the bug: at most one wins the term",
       .set = {{"delay_min", "10"}, {"delay_max", "10"}},
       .inputs = {campaign(10, "n1"), campaign(10, "n2"), write(200, "c1", "x")}},
  };
  for (const std::vector<Scenario>& more :
       std::array{disk_scenarios(), read_scenarios(), change_scenarios()}) {
    all.insert(all.end(), more.begin(), more.end());
  }
  return all;
}

}  // namespace

const Declaration& raft() {
  static const Declaration kDeclaration = engine::declare(
      {.name = "raft",
       .title = "Raft",
       .summary = "A replicated log under one leader; a production engine.",
       .steps = {{"A node that hears from no leader for a random timeout runs a pre-vote, then "
                  "starts a new term and requests votes.",
                  "Raft, section 5.2; thesis, section 9.6"},
                 {"A voter grants one vote per term, to a candidate whose log is at least as up to "
                  "date as its own.",
                  "Raft, sections 5.2 and 5.4.1"},
                 {"A candidate with votes from a majority becomes leader and sends heartbeats.",
                  "Raft, section 5.2"},
                 {"The leader appends client writes to its log and sends them to all followers.",
                  "Raft, section 5.3"},
                 {"A follower appends entries that continue its log, truncates entries that "
                  "conflict with the leader's, and acknowledges what is durable.",
                  "Raft, section 5.3"},
                 {"An entry of the leader's term that a majority holds is committed, with all "
                  "entries before it; committed entries are applied in order.",
                  "Raft, sections 5.3 and 5.4.2"},
                 {"A node that sees a higher term becomes a follower; a leader without a majority "
                  "steps down.",
                  "Raft, section 5.1; thesis, section 6.2"},
                 {"The leader serves reads from its state, under a lease from a majority or after "
                  "a majority confirms its leadership (read index).",
                  "thesis, sections 6.4 and 6.4.1"},
                 {"The leader changes the voters with a log entry, one change at a time and only "
                  "after an entry of its term is committed. It changes one server, or any number "
                  "by joint consensus, in which the old and the new majority must both agree.",
                  "Raft, section 6; thesis, chapter 4"},
                 {"A snapshot replaces old log entries; a follower that needs those entries gets "
                  "the snapshot.",
                  "Raft, section 7"}},
       .parameters = engine::cluster_parameters(
           {"vote_twice", "vote_before_durable", "ack_before_durable", "no_config_guard"}),
       .scenarios = raft_scenarios(),
       .make = make_raft});
  return kDeclaration;
}

}  // namespace ostraka::lab
