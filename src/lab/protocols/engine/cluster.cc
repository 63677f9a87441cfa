#include "lab/protocols/engine/cluster.h"

#include "lab/protocols/engine/client_process.h"
#include "lab/protocols/engine/node_process.h"
#include "lab/protocols/engine/wire.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

namespace ostraka::lab::engine {
namespace {

protocol::Settings settings_of(const Parameters& parameters) {
  protocol::Settings settings;
  settings.heartbeat_interval = parameters.milliseconds("heartbeat");
  settings.lease = parameters.milliseconds("lease");
  settings.election_timeout_min = parameters.milliseconds("election_min");
  settings.election_timeout_max =
      std::max(settings.election_timeout_min, parameters.milliseconds("election_max"));
  settings.trailing_interval = {};  // as in the papers: replicate to all nodes at once
  settings.trace = true;
  return settings;
}

std::shared_ptr<const model::Configuration> configuration_of(std::uint32_t nodes) {
  model::Configuration configuration;
  for (std::uint32_t id = 1; id <= nodes; ++id) {
    configuration.voters.push_back(member(id));
  }
  return std::make_shared<const model::Configuration>(std::move(configuration));
}

// Every node applies the same entry at the same index.
void check_order(const Record& record, Judge& judge) {
  std::map<std::int64_t, const RecordEvent*> first;
  for (const RecordEvent* event : outputs_of(record, "applied")) {
    const auto [at, is_new] = first.emplace(event->fields.integer("index"), event);
    if (!is_new && at->second->fields["entry"] != event->fields["entry"]) {
      judge.violated(
          "same_order", {at->second->id, event->id},
          fmt::format("entry {} is {} at {} and {} at {}", at->first,
                      words_of(at->second->fields.text("entry")),
                      record.name_of(at->second->process), words_of(event->fields.text("entry")),
                      record.name_of(event->process)));
    }
  }
}

// At most one leader per term.
void check_leaders(const Record& record, Judge& judge) {
  std::map<std::int64_t, const RecordEvent*> first;
  for (const RecordEvent* event : outputs_of(record, "leads")) {
    const auto [at, is_new] = first.emplace(event->fields.integer("term"), event);
    if (!is_new && at->second->process != event->process) {
      judge.violated(
          "one_leader", {at->second->id, event->id},
          fmt::format("{} and {} both lead in term {}", record.name_of(at->second->process),
                      record.name_of(event->process), at->first));
    }
  }
}

// A read sees every write that was acknowledged to any client before the read began.
void check_reads(const Record& record, Judge& judge) {
  std::map<std::pair<ProcessId, std::int64_t>, EventId> asked;
  for (const RecordEvent* event : outputs_of(record, "asks")) {
    asked.emplace(std::pair{event->process, event->fields.integer("number")}, event->id);
  }
  const std::vector<const RecordEvent*> writes = outputs_of(record, "acknowledged");
  for (const RecordEvent* read : outputs_of(record, "read")) {
    const EventId at = asked.at({read->process, read->fields.integer("number")});
    const List& values = read->fields.list("values");
    for (const RecordEvent* write : writes) {
      if (write->id < at && std::ranges::find(values, write->fields["value"]) == values.end()) {
        judge.violated("fresh_reads", {write->id, at, read->id},
                       fmt::format("{} was written before {} began a read that does not return it",
                                   write->fields.text("value"), record.name_of(read->process)));
      }
    }
  }
}

// An acknowledged write was applied before the reply, and by every node that applies that far.
void check_durability(const Record& record, Judge& judge) {
  std::map<std::string, EventId> applied;  // "client#number" -> first apply
  for (const RecordEvent* event : outputs_of(record, "applied")) {
    const std::string& entry = event->fields.text("entry");
    applied.emplace(entry.substr(0, entry.find(':')), event->id);
  }
  for (const RecordEvent* event : outputs_of(record, "acknowledged")) {
    const std::string request =
        fmt::format("{}#{}", event->process.value(), event->fields.integer("number"));
    const auto at = applied.find(request);
    if (at == applied.end() || at->second > event->id) {
      judge.violated("durability", {event->id},
                     fmt::format("{} got an acknowledgement for {}, which no node had applied",
                                 record.name_of(event->process), event->fields.text("value")));
    }
  }
}

void check(const RunContext&, const Record& record, Judge& judge) {
  check_service(record, judge);
  check_order(record, judge);
  check_durability(record, judge);
}

std::vector<std::string_view> assumptions() {
  return {"Processes crash and restart with their stable storage; there are no Byzantine faults.",
          "Messages may be lost, duplicated, delayed and reordered, but not corrupted.",
          "Log safety needs no clock. Leader leases need clocks whose rates differ by at most one "
          "per cent."};
}

std::vector<Property> properties() {
  return {{"invariants", PropertyKind::safety,
           "The engine's internal invariants hold after every step."},
          {"same_order", PropertyKind::safety, "All nodes apply the same entries in one order."},
          {"one_leader", PropertyKind::safety, "A term, ballot or epoch has at most one leader."},
          {"fresh_reads", PropertyKind::safety,
           "A read returns every write that was acknowledged before the read began."},
          {"durability", PropertyKind::safety, "Every acknowledged write has been applied."},
          {"progress", PropertyKind::liveness, "Every client read and write completes."}};
}

}  // namespace

void check_service(const Record& record, Judge& judge) {
  for (const RecordEvent* event : outputs_of(record, "invariant")) {
    judge.violated("invariants", {event->id}, event->fields.text("text"));
  }
  check_leaders(record, judge);
  check_reads(record, judge);
  std::size_t wanted = 0;
  std::vector<EventId> done;
  for (const RecordEvent& event : record.events) {
    if (event.process.is_none() || !is_up_at_end(record, event.process)) {
      continue;
    }
    if (event.kind == EventKind::input && (event.topic == "write" || event.topic == "read")) {
      ++wanted;
    } else if (event.topic == "acknowledged" || event.topic == "read") {
      done.push_back(event.id);
    }
  }
  const std::size_t count = done.size();
  judge.eventually("progress", count == wanted, std::move(done),
                   fmt::format("{} of {} writes and reads are done", count, wanted));
}

std::vector<Property> service_properties() {
  std::vector<Property> all = properties();
  std::erase_if(all, [](const Property& each) {
    return each.name == "same_order" || each.name == "durability";
  });
  return all;
}

Parameter bug_parameter(std::vector<std::string_view> bugs) {
  bugs.insert(bugs.begin(), "none");
  return {.name = "bug",
          .max = static_cast<std::int64_t>(bugs.size()) - 1,
          .doc = "bug to plant in the engine, to show that the checker finds it",
          .choices = std::move(bugs)};
}

std::vector<Parameter> cluster_parameters(std::vector<std::string_view> bugs) {
  return {{"nodes", 1, 7, 3, "", "number of nodes n1, n2, …"},
          {"clients", 1, 3, 1, "", "number of processes c1, c2, …"},
          {"heartbeat", 10, 1000, 100, "ms", "interval between the leader's heartbeats"},
          {"election_min", 50, 5000, 500, "ms", "minimum election timeout"},
          {"election_max", 50, 10'000, 800, "ms", "maximum election timeout"},
          {"lease", 10, 5000, 250, "ms", "duration of the leader lease"},
          {"clock_n1", -90, 100, 0, "%", "clock drift of n1; positive is fast"},
          {"clock_n2", -90, 100, 0, "%", "clock drift of n2; positive is fast"},
          {"clock_n3", -90, 100, 0, "%", "clock drift of n3; positive is fast"},
          {"patience", 50, 10'000, 400, "ms", "timeout after which a client tries the next node"},
          {"voters", 0, 7, 0, "",
           "number of initial voters n1, …, if not all nodes; the others wait to be added"},
          {"keep", 0, 100, 0, "", "log entries between snapshots; 0 = never compact the log"},
          bug_parameter(std::move(bugs))};
}

Setup make_cluster(const RunContext& context, const Spec& spec) {
  const Parameters& parameters = context.parameters;
  const auto nodes = static_cast<std::uint32_t>(parameters["nodes"]);
  const auto wanted = static_cast<std::uint32_t>(parameters["voters"]);
  const std::uint32_t voters = wanted == 0 ? nodes : std::min(wanted, nodes);
  const auto watch = std::make_shared<Watch>();
  watch->invariants = spec.invariants();
  const NodeProcess::Options options{
      .spec = &spec,
      .settings = settings_of(parameters),
      .configuration = configuration_of(voters),
      .keep = static_cast<std::uint64_t>(parameters["keep"]),
      .bug = spec.bugs.at(static_cast<std::size_t>(parameters["bug"])),
      .watch = watch};
  Setup setup;
  for (std::uint32_t i = 1; i <= nodes; ++i) {
    setup.processes.push_back({fmt::format("n{}", i), "node", [options](const Birth& birth) {
                                 return std::make_unique<NodeProcess>(birth, options);
                               }});
    if (i <= 3) {
      setup.processes.back().clock.rate_ppm = parameters[fmt::format("clock_n{}", i)] * 10'000;
    }
  }
  const base::Duration wait_timeout = parameters.milliseconds("patience");
  for (std::int64_t i = 1; i <= parameters["clients"]; ++i) {
    setup.processes.push_back(
        {fmt::format("c{}", i), "client", [nodes, wait_timeout](const Birth& birth) {
           return std::make_unique<ClientProcess>(birth, nodes, wait_timeout);
         }});
  }
  return setup;
}

Declaration declare(Declaration engine) {
  engine.family = "agreement";
  engine.assumptions = assumptions();
  engine.defaults = {
      {"delay_min", "5"}, {"delay_max", "15"}, {"disk", "1"}, {"time_limit", "3000"}};
  engine.properties = properties();
  engine.check = check;
  return engine;
}

Scenario reads_by_lease() {
  return {.name = "reads",
          .kind = ScenarioKind::normal,
          .title = "The leader serves reads under its lease, without contacting other nodes",
          .set = {{"time_limit", "1500"}},
          .inputs = {campaign(10, "n1"), write(200, "c1", "x"), read(400, "c1"), read(500, "c1")}};
}

Scenario no_majority(std::string_view name) {
  return {.name = name,
          .kind = ScenarioKind::famous_failure,
          .title = "Two of three nodes are down: the leader steps down, and nothing is written",
          .inputs = {campaign(10, "n1"), write(200, "c1", "x"), write(500, "c1", "y")},
          .interventions = {"crash n2 at 400ms", "crash n3 at 400ms"},
          .expect = {{"progress", Verdict::open}}};
}

Operation campaign(std::int64_t ms, std::string node) {
  return {.at = base::Instant() + base::Duration::milliseconds(ms),
          .process = std::move(node),
          .kind = "campaign"};
}

Operation change(std::int64_t ms, std::string node, List voters, bool is_joint) {
  for (Value& each : voters) {
    each = name_of_node(static_cast<std::uint64_t>(each.integer()));
  }
  return {.at = base::Instant() + base::Duration::milliseconds(ms),
          .process = std::move(node),
          .kind = "change",
          .fields = {{"voters", std::move(voters)}, {"joint", is_joint ? 1 : 0}}};
}

Operation write(std::int64_t ms, std::string client, std::string value) {
  return {.at = base::Instant() + base::Duration::milliseconds(ms),
          .process = std::move(client),
          .kind = "write",
          .fields = {{"value", std::move(value)}}};
}

Operation read(std::int64_t ms, std::string client) {
  return {.at = base::Instant() + base::Duration::milliseconds(ms),
          .process = std::move(client),
          .kind = "read"};
}

}  // namespace ostraka::lab::engine
