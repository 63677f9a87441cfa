#include "lab/protocols/swim/swim.h"

#include "lab/protocols/swim/member.h"

#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace ostraka::lab {
namespace {

Setup make_swim(const RunContext& context) {
  Setup setup;
  add_processes<swim_roles::Member>(setup, "n", "member", context.parameters["members"],
                                    context.parameters);
  return setup;
}

ProcessId member_in(const RecordEvent& output) {
  return ProcessId(static_cast<std::uint32_t>(output.fields.integer("member")));
}

void check_accuracy(const RunContext& context, const Record& record, Judge& judge) {
  std::set<ProcessId> troubled;
  if (context.parameters.is_set("slow_n1")) {
    troubled.insert(swim_roles::kSlowMember);
  }
  for (const RecordEvent& event : record.events) {
    if (event.kind == EventKind::partition) {
      return;  // indistinguishable from a crash
    }
    if (event.kind == EventKind::crash || event.kind == EventKind::pause) {
      troubled.insert(event.process);
    } else if (event.kind == EventKind::output && event.topic == "dead" &&
               !troubled.contains(member_in(event))) {
      judge.violated("accuracy", {event.id},
                     fmt::format("{} marks {} dead, although it was always healthy",
                                 record.name_of(event.process), record.name_of(member_in(event))));
    }
  }
}

void check_views(const Record& record, Judge& judge) {
  // By observer and subject: the last output since the observer started. The default is "alive".
  std::map<ProcessId, std::map<ProcessId, const RecordEvent*>> beliefs;
  std::set<ProcessId> down;
  for (const RecordEvent& event : record.events) {
    if (event.kind == EventKind::crash) {
      down.insert(event.process);
      beliefs.erase(event.process);
    } else if (event.kind == EventKind::restart) {
      down.erase(event.process);
    } else if (event.kind == EventKind::output) {
      beliefs[event.process][member_in(event)] = &event;
    }
  }
  std::size_t missing = down.size() * (record.processes.size() - down.size());
  std::vector<EventId> verdicts;
  std::vector<EventId> mistakes;
  for (const auto& [believer, of] : beliefs) {
    for (const auto& [member, last] : of) {
      if (down.contains(member) && last->topic == "dead") {
        verdicts.push_back(last->id);
        --missing;
      } else if (!down.contains(member) && last->topic != "alive") {
        mistakes.push_back(last->id);
      }
    }
  }
  judge.eventually("completeness", missing == 0, std::move(verdicts),
                   fmt::format("{} down, {} verdicts on them missing", down.size(), missing));
  const std::size_t wrong = mistakes.size();
  judge.eventually("recovery", wrong == 0, std::move(mistakes),
                   fmt::format("{} suspicions or verdicts on running members are left", wrong));
}

void check_swim(const RunContext& context, const Record& record, Judge& judge) {
  check_accuracy(context, record, judge);
  check_views(record, judge);
}

std::vector<Scenario> swim_scenarios() {
  return {{.name = "crash",
           .kind = ScenarioKind::normal,
           .title = "A member crashes: direct probe, indirect probes, suspected, confirmed, dead",
           .set = even({{"time_limit", "1500"}}),
           .interventions = {"crash n4 at 150ms"}},
          {.name = "bad_link",
           .kind = ScenarioKind::normal,
           .title = "Two members cannot reach each other: helpers can, and nobody is suspected",
           .set = even({{"time_limit", "800"}}),
           .interventions = {"partition n1|n2 at 150ms until 750ms"}},
          {.name = "refuted",
           .kind = ScenarioKind::normal,
           .title = "A member pauses briefly, is suspected, and refutes the suspicion",
           .set = even({{"suspicion", "6"}, {"time_limit", "1500"}}),
           .interventions = {"pause n3 at 150ms for 400ms"}},
          {.name = "slow_node",
           .kind = ScenarioKind::famous_failure,
           .title = "A slow member reads no acks, and declares healthy members dead",
           .set = even({{"slow_n1", "1300"}, {"local_health", "0"}}),
           .expect = {{"accuracy", Verdict::violated}}},
          {.name = "local_health",
           .kind = ScenarioKind::famous_fix,
           .title = "The same member with local health awareness: it misses even nacks, so it "
                    "extends its timeouts",
           .set = even({{"slow_n1", "1300"}})},
          {.name = "split",
           .kind = ScenarioKind::normal,
           .title = "Two sides of a partition declare each other dead, and rejoin when it heals",
           .set = even({{"local_health", "0"}}),
           .interventions = {"partition n1,n2|n3,n4 at 150ms until 1500ms"}}};
}

}  // namespace

const Declaration& swim() {
  static const Declaration kDeclaration{
      .name = "swim",
      .title = "SWIM failure detection",
      .family = "gossip",
      .summary =
          "Each member probes one other member per period, and the results spread on the probes.",
      .assumptions =
          {"Messages may be lost, duplicated and delayed; members may crash, pause or be slow.",
           "Every member knows the member list. No state survives a crash."},
      .steps = {{"In each period a member pings the next member in a random order. Pings and acks "
                 "carry the latest rumours.",
                 "Das et al. 2002, probing in rounds and dissemination by infection"},
                {"When the ack is overdue, the member asks helpers to ping the target. They "
                 "forward the ack or send a nack.",
                 "Das et al. 2002, indirect probes; Hayashibara et al. 2004, the time-out"},
                {"Without any ack the target is suspected, and the suspicion spreads as a rumour.",
                 "Das et al. 2002, suspicion"},
                {"A member that learns it is suspected raises its incarnation, which overrides all "
                 "rumours about lower incarnations.",
                 "Das et al. 2002, suspicion"},
                {"A suspect that does not refute in time is declared dead; more confirmations "
                 "shorten the timeout.",
                 "Dadgar et al. 2018, local health aware suspicion"},
                {"A member that misses even nacks, or has to refute, extends its periods and "
                 "timeouts. Each ack shortens them again.",
                 "Dadgar et al. 2018, local health aware probe"},
                {"Dead members are still pinged in turn, and pairs of members periodically "
                 "exchange their full state.",
                 "Demers et al. 1987, anti-entropy"}},
      .parameters =
          {{"members", 2, 12, 4, "", "number of nodes n1, n2, …"},
           {"period", 20, 2'000, 100, "ms", "interval between probes"},
           {"helpers", 0, 5, 2, "", "number of helpers for an indirect probe"},
           {"suspicion", 1, 30, 3, "", "periods that a confirmed suspicion lasts"},
           {"stretch", 1, 10, 2, "", "factor by which an unconfirmed suspicion lasts longer"},
           {"local_health", 0, 8, 3, "", "how far a member may slow itself down; 0: not at all"},
           {"slow_n1", 0, 10'000, 0, "ms", "how long n1 reads no messages, starting at 200 ms"}},
      .defaults = {{"time_limit", "2500"}},
      .properties = {{"accuracy", PropertyKind::safety,
                      "Without a partition, no member is declared dead unless it has crashed, "
                      "paused or been slow."},
                     {"completeness", PropertyKind::liveness,
                      "Every running member marks every crashed member dead."},
                     {"recovery", PropertyKind::liveness,
                      "All running members mark each other alive."}},
      .scenarios = swim_scenarios(),
      .make = make_swim,
      .check = check_swim};
  return kDeclaration;
}

}  // namespace ostraka::lab
