#include "lab/protocols/multi_leader/multi_leader.h"

#include "lab/protocols/multi_leader/site.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::lab {
namespace {

using WriteIds = std::set<std::string>;

Setup make_sites(const RunContext& context) {
  Setup setup;
  for (const char* name : kLabSites) {
    add_process<SiteProcess>(setup, name, "site", context.parameters);
  }
  return setup;
}

// A write depends on everything that its site had before it.
void check_causal_order(const Record& record, Judge& judge) {
  std::map<ProcessId, WriteIds> applied;
  std::map<std::string, std::pair<EventId, WriteIds>> origins;
  for (const RecordEvent* event : outputs_of(record, "applied")) {
    WriteIds& has = applied[event->process];
    const std::string& id = event->fields.text("id");
    const auto& [origin, causes] = origins.try_emplace(id, event->id, has).first->second;
    const auto missing = std::ranges::find_if(
        causes, [&has](const std::string& cause) { return !has.contains(cause); });
    if (missing != causes.end()) {
      judge.violated("causal_order", {origins.at(*missing).first, origin, event->id},
                     fmt::format("{} shows {} without {}, on which it depends",
                                 record.name_of(event->process), id, *missing));
    }
    has.insert(id);
  }
}

void check_sites(const RunContext& /*context*/, const Record& record, Judge& judge) {
  check_causal_order(record, judge);
  std::map<ProcessId, std::map<std::string, std::string>> shown;
  std::map<ProcessId, EventId> last;
  WriteIds increments;
  for (const RecordEvent* event : outputs_of(record, "applied")) {
    shown[event->process][event->fields.text("key")] = event->fields.text("shown");
    last[event->process] = event->id;
    if (event->fields.text("key") == "likes") {
      increments.insert(event->fields.text("id"));
    }
  }
  std::vector<EventId> ends;
  ends.reserve(last.size());
  for (const auto& [process, event] : last) {
    ends.push_back(event);
  }
  const bool are_equal = shown.empty() || (shown.size() == kLabSites.size() &&
                                           std::ranges::all_of(shown, [&shown](const auto& site) {
                                             return site.second == shown.begin()->second;
                                           }));
  judge.eventually("convergence", are_equal, ends,
                   are_equal ? "all sites show the same data" : "the sites show different data");
  const std::string count = increments.empty() ? "0" : shown.begin()->second["likes"];
  judge.eventually("all_increments", count == std::to_string(increments.size()), ends,
                   fmt::format("{} increments give {}", increments.size(), count));
}

Operation at_site(std::int64_t ms, const char* site, const char* kind, Fields fields) {
  return {.at = base::Instant() + base::Duration::milliseconds(ms),
          .process = site,
          .kind = kind,
          .fields = std::move(fields)};
}

Operation set_at(std::int64_t ms, const char* site, const char* key, const char* value) {
  return at_site(ms, site, "set", {{"key", key}, {"value", value}});
}

std::vector<Scenario> site_scenarios() {
  const std::vector<Operation> likes{at_site(10, "eu", "incr", {{"key", "likes"}}),
                                     at_site(20, "us", "incr", {{"key", "likes"}}),
                                     at_site(30, "ap", "incr", {{"key", "likes"}})};
  const std::vector<Operation> answer{set_at(10, "eu", "question", "lunch"),
                                      set_at(80, "us", "answer", "yes")};
  return {{.name = "conflict",
           .kind = ScenarioKind::normal,
           .title = "Two sites write one key during a partition; the application resolves it",
           .set = even({{"policy", "3"}}),
           .inputs = {set_at(10, "eu", "cart", "milk"), set_at(20, "us", "cart", "eggs"),
                      set_at(400, "ap", "cart", "milk+eggs"),
                      at_site(410, "ap", "resolve", {{"key", "cart"}})},
           .interventions = {"partition eu|us|ap at 0ms until 150ms"}},
          {.name = "lost_increments",
           .kind = ScenarioKind::famous_failure,
           .title = "Last writer wins: three concurrent increments give 1",
           .set = even({{"policy", "1"}}),
           .inputs = likes,
           .interventions = {"partition eu|us|ap at 0ms until 150ms"},
           .expect = {{"all_increments", Verdict::violated}}},
          {.name = "counter",
           .kind = ScenarioKind::famous_fix,
           .title = "A tally per site: three concurrent increments give 3",
           .set = even(),
           .inputs = likes,
           .interventions = {"partition eu|us|ap at 0ms until 150ms"}},
          {.name = "answer_before_question",
           .kind = ScenarioKind::famous_failure,
           .title = "Planted bug: sites of a mesh send only their own writes, and causality breaks",
           .set = even({{"relay", "0"}}),
           .inputs = answer,
           .interventions = {"partition eu|ap at 0ms until 250ms"},
           .expect = {{"causal_order", Verdict::violated}}},
          {.name = "relay",
           .kind = ScenarioKind::famous_fix,
           .title = "Sites also send what they have merged, so the question arrives first",
           .set = even(),
           .inputs = answer,
           .interventions = {"partition eu|ap at 0ms until 250ms"}}};
}

}  // namespace

const Declaration& multi_leader() {
  constexpr const char* kCrdts = "Shapiro et al. 2011, section 2.3";
  constexpr const char* kBayou = "Petersen et al. 1997, section 2";
  static const Declaration kDeclaration{
      .name = "multi_leader",
      .title = "Multi-leader replication",
      .family = "replication without elections",
      .summary = "Every site accepts writes, and the sites merge them as CRDTs in causal order.",
      .assumptions = {"Three sites, each with a durable log.",
                      "Messages may be lost, delayed or duplicated.",
                      "Clocks only choose between concurrent writes."},
      .steps = {{"A site applies a client's write to the key's cell, and logs the cell.", kCrdts},
                {"It sends each neighbour the rest of its log, in order.", kBayou},
                {"A site merges the cells that it receives, and adds them to its own log.", kBayou},
                {"The conflict policy selects the visible value among concurrent writes.", kCrdts},
                {"The application may resolve a conflict, which discards the hidden values.",
                 "DeCandia et al. 2007, section 4.4"}},
      .parameters = {{"policy", 0, 3, 0, "",
                      "0: merge, 1: last writer wins, 2: site priority, 3: siblings"},
                     {"star", 0, 1, 0, "", "1: us and ap are linked only to eu"},
                     {"relay", 0, 1, 1, "", "0 plants a bug: a site sends only its own writes"}},
      .defaults = {},
      .properties = {{"causal_order", PropertyKind::safety,
                      "A site shows a write only after the writes that its author had seen."},
                     {"convergence", PropertyKind::liveness, "All sites show the same data."},
                     {"all_increments", PropertyKind::liveness,
                      "The counter equals the number of increments."}},
      .scenarios = site_scenarios(),
      .make = make_sites,
      .check = check_sites};
  return kDeclaration;
}

}  // namespace ostraka::lab
