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
      return;  // nobody can tell it from a crash
    }
    if (event.kind == EventKind::crash || event.kind == EventKind::pause) {
      troubled.insert(event.process);
    } else if (event.kind == EventKind::output && event.topic == "dead" &&
               !troubled.contains(member_in(event))) {
      judge.violated("accuracy", {event.id},
                     fmt::format("{} holds {} dead, which has been healthy all the time",
                                 record.name_of(event.process), record.name_of(member_in(event))));
    }
  }
}

void check_views(const Record& record, Judge& judge) {
  // By who believes, and of whom: the last output of this life. Without one it is "alive".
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
           .title = "A member crashes: probed, probed by others, suspected, confirmed, dead",
           .set = even({{"time_limit", "1500"}}),
           .interventions = {"crash n4 at 150ms"}},
          {.name = "bad_link",
           .kind = ScenarioKind::normal,
           .title = "Two members cannot reach each other: helpers can, and nobody is suspected",
           .set = even({{"time_limit", "800"}}),
           .interventions = {"partition n1|n2 at 150ms until 750ms"}},
          {.name = "refuted",
           .kind = ScenarioKind::normal,
           .title = "A member stands still for a moment, is suspected, and refutes it",
           .set = even({{"suspicion", "6"}, {"time_limit", "1500"}}),
           .interventions = {"pause n3 at 150ms for 400ms"}},
          {.name = "slow_node",
           .kind = ScenarioKind::famous_failure,
           .title = "A slow member reads no answers, and takes healthy ones for dead",
           .set = even({{"slow_n1", "1300"}, {"local_health", "0"}}),
           .expect = {{"accuracy", Verdict::violated}}},
          {.name = "local_health",
           .kind = ScenarioKind::famous_fix,
           .title = "The same member with local health: not even nacks come, so it doubts itself",
           .set = even({{"slow_n1", "1300"}})},
          {.name = "split",
           .kind = ScenarioKind::normal,
           .title = "Two halves hold each other dead, and find each other when the split heals",
           .set = even({{"local_health", "0"}}),
           .interventions = {"partition n1,n2|n3,n4 at 150ms until 1500ms"}}};
}

}  // namespace

const Declaration& swim() {
  static const Declaration kDeclaration{
      .name = "swim",
      .title = "SWIM: who is alive",
      .family = "gossip",
      .summary = "Each member probes one other a period, and what they find spreads on the probes.",
      .assumptions = {"Messages may be lost, doubled and late; members crash, pause and are slow.",
                      "Everybody knows who is a member. Nothing is kept over a crash."},
      .steps = {{"Each period a member pings the next of the others, in an order that it draws. "
                 "Pings and acks carry the latest rumours.",
                 "Das et al. 2002, probing in rounds and dissemination by infection"},
                {"When the ack is overdue it asks helpers to ping for it. They pass the ack on, or "
                 "send a nack.",
                 "Das et al. 2002, indirect probes; Hayashibara et al. 2004, the time-out"},
                {"Without any ack the target is suspect, and the rumour of it spreads.",
                 "Das et al. 2002, suspicion"},
                {"A member that hears itself accused raises its incarnation, which outweighs all "
                 "that was said of the lower ones.",
                 "Das et al. 2002, suspicion"},
                {"A suspect that does not refute in time is dead; the more accusers, the sooner.",
                 "Dadgar et al. 2018, local health aware suspicion"},
                {"A member that misses even nacks, or has to refute, stretches its periods and "
                 "time-outs. Each ack takes some of that back.",
                 "Dadgar et al. 2018, local health aware probe"},
                {"The dead are pinged when it is their turn, and now and then two members exchange "
                 "all that they believe.",
                 "Demers et al. 1987, anti-entropy"}},
      .parameters = {{"members", 2, 12, 4, "", "processes n1, n2, …"},
                     {"period", 20, 2'000, 100, "ms", "from one probe to the next"},
                     {"helpers", 0, 5, 2, "", "asked to ping who does not answer"},
                     {"suspicion", 1, 30, 3, "", "periods that a confirmed suspicion lasts"},
                     {"stretch", 1, 10, 2, "", "times as long lasts one that nobody confirms"},
                     {"local_health", 0, 8, 3, "",
                      "how far a member may slow itself down; 0: not at all"},
                     {"slow_n1", 0, 10'000, 0, "ms",
                      "for so long from 200 ms on, n1 reads no message"}},
      .defaults = {{"time_limit", "2500"}},
      .properties = {{"accuracy", PropertyKind::safety,
                      "While the network is whole, nobody holds a member dead that has never "
                      "crashed, paused or been slow."},
                     {"completeness", PropertyKind::liveness,
                      "All who run hold dead all who are down."},
                     {"recovery", PropertyKind::liveness, "All who run hold each other alive."}},
      .scenarios = swim_scenarios(),
      .make = make_swim,
      .check = check_swim};
  return kDeclaration;
}

}  // namespace ostraka::lab
