#include "lab/protocols/primary_backup_common/shard.h"

#include "lab/protocols/engine/client_process.h"
#include "lab/protocols/engine/cluster.h"
#include "lab/protocols/engine/wire.h"
#include "lab/protocols/primary_backup_common/directory_process.h"
#include "lab/protocols/primary_backup_common/replica_process.h"
#include "protocol/primary_backup/invariants.h"
#include "protocol/primary_backup/primary_backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

namespace ostraka::lab::primary_backup_common {
namespace {

namespace product = protocol::primary_backup;

std::unique_ptr<protocol::Protocol> make_replica(const engine::Start& start) {
  return std::make_unique<product::PrimaryBackup>(
      protocol::ProtocolParts{.shard = {},
                              .self = start.self,
                              .settings = start.settings,
                              .seed = start.seed,
                              .now = start.now,
                              .recovered = start.recovered});
}

// Shows the log-matching fields only for appends without entries.
void explain_append(const protocol::Message& message, Fields& fields) {
  fields = fields.has("entries")
               ? Fields{{"entries", fields["entries"]}}
               : Fields{{"epoch", message.term.value()}, {"after", message.index.value()}};
}

void explain_ack(const protocol::Message& message, Fields& fields) {
  fields = {{"epoch", message.term.value()}};
  if (message.reject) {
    fields.set("answer", "no");
  } else {
    fields.set("stored", message.index.value());
  }
}

// The other fields of heartbeats and their answers hold times and serials.
void explain_heartbeat(const protocol::Message& message, Fields& fields) {
  fields = {{"epoch", message.term.value()}, {"commit", message.commit.value()}};
  if ((message.flags & product::kFlagGrant) != 0) {
    fields.set("grants", "lease");
  }
}

protocol::Settings settings_of(const Parameters& parameters) {
  protocol::Settings settings;
  const base::Duration spread = settings.election_timeout_max - settings.election_timeout_min;
  settings.heartbeat_interval = parameters.milliseconds("heartbeat");
  settings.lease = parameters.milliseconds("lease");
  settings.election_timeout_min = parameters.milliseconds("silence");
  settings.election_timeout_max = settings.election_timeout_min + spread;
  settings.trailing_interval = {};
  return settings;
}

std::shared_ptr<const model::PrimaryConfig> founding(const model::Replication& rules,
                                                     std::uint32_t nodes) {
  std::vector<model::Member> initial_members;
  for (std::uint32_t id = 1; id <= nodes; ++id) {
    initial_members.push_back(engine::member(id));
  }
  model::PrimaryConfig first = model::initial_primary_config(rules, initial_members);
  first.epoch = model::Term{1};  // no earlier entries exist here
  return std::make_shared<const model::PrimaryConfig>(std::move(first));
}

// Every later epoch's primary has the write, whether it was acknowledged before or after the
// failover.
void check_failovers(const Record& record, Judge& judge) {
  const std::vector<const RecordEvent*> failovers = outputs_of(record, "leads");
  for (const RecordEvent* write : outputs_of(record, "acknowledged")) {
    const std::int64_t epoch = write->fields.integer("epoch");
    const Value request = engine::payload_of(write->process, write->fields);
    for (const RecordEvent* leads : failovers) {
      const List& log = leads->fields.list("log");
      if (leads->fields.integer("term") > epoch && std::ranges::find(log, request) == log.end()) {
        judge.violated(
            "no_lost_write", {std::min(write->id, leads->id), std::max(write->id, leads->id)},
            fmt::format("{} got an acknowledgement in epoch {} for {}; {} leads epoch {} without "
                        "that write",
                        record.name_of(write->process), epoch, write->fields.text("value"),
                        record.name_of(leads->process), leads->fields.integer("term")));
      }
    }
  }
}

void check_shard(const RunContext&, const Record& record, Judge& judge) {
  engine::check_service(record, judge);
  check_failovers(record, judge);
}

}  // namespace

engine::Spec spec_with(std::vector<base::PlantedBug> bugs) {
  return {.make = make_replica,
          .invariants = engine::make_invariants<product::Invariants>,
          .messages = {{"none", 0},
                       {.name = "append", .step = replicates, .explain = explain_append},
                       {.name = "ack", .step = replicates, .explain = explain_ack},
                       {"heartbeat", reads, engine::kRoutine, explain_heartbeat},
                       {"heartbeat_ack", reads, engine::kRoutine, explain_ack},
                       {"hand_over", takes_over}},
          .timers = {"none", "watch", "heartbeat", "trailing"},
          .term_name = "epoch",
          .propose_step = replicates,
          .apply_step = answers,
          .role_step = takes_over,
          .read_step = reads,
          .change_step = counts,
          .diverged_step = reports,
          .bugs = std::move(bugs)};
}

std::vector<Parameter> shard_parameters(std::int64_t nodes, std::vector<Parameter> own,
                                        std::vector<std::string_view> bugs) {
  own.insert(own.begin(),
             {"nodes", 2, 5, nodes, "", "number of replicas n1, n2, …; n1 leads first"});
  own.insert(
      own.end(),
      {{"clients", 1, 3, 1, "", "number of processes c1, c2, …"},
       {"heartbeat", 10, 1000, 100, "ms", "interval between the heartbeats of the primary or head"},
       {"silence", 50, 5000, 500, "ms", "silence after which a node is considered failed"},
       {"lease", 10, 5000, 400, "ms",
        "lease duration: how long a backup promises not to start a failover"},
       {"patience", 50, 10'000, 1500, "ms", "client retry timeout"},
       engine::bug_parameter(std::move(bugs))});
  return own;
}

Setup make_shard(const RunContext& context, const engine::Spec& spec,
                 const model::Replication& rules) {
  const Parameters& parameters = context.parameters;
  const auto nodes = static_cast<std::uint32_t>(parameters["nodes"]);
  const auto clients = static_cast<std::uint32_t>(parameters["clients"]);
  const std::shared_ptr<const model::PrimaryConfig> first = founding(rules, nodes);
  const auto watch = std::make_shared<engine::Watch>();
  watch->invariants = spec.invariants();
  watch->invariants->observe_primary_config(*first);
  const engine::NodeProcess::Options copy{
      .spec = &spec,
      .settings = settings_of(parameters),
      .configuration = {first, &first->members},
      .bug = spec.bugs.at(static_cast<std::size_t>(parameters["bug"])),
      .watch = watch,
      .primary_backup = {.directory = ProcessId{nodes + 1}, .first = first}};
  Setup setup;
  for (std::uint32_t i = 1; i <= nodes; ++i) {
    setup.processes.push_back({engine::name_of_node(i), "node", [copy](const Birth& birth) {
                                 return std::make_unique<ReplicaProcess>(birth, copy);
                               }});
  }
  const DirectoryProcess::Options directory{
      .first = first, .processes = nodes + 1 + clients, .step = records, .watch = watch};
  setup.processes.push_back({"directory", "register", [directory](const Birth& birth) {
                               return std::make_unique<DirectoryProcess>(birth, directory);
                             }});
  const base::Duration wait_timeout = parameters.milliseconds("patience");
  for (std::uint32_t i = 1; i <= clients; ++i) {
    setup.processes.push_back(
        {fmt::format("c{}", i), "client", [nodes, wait_timeout, first](const Birth& birth) {
           return std::make_unique<engine::ClientProcess>(birth, nodes, wait_timeout, *first);
         }});
  }
  return setup;
}

Declaration declare(Declaration shard) {
  shard.family = "replication without elections";
  shard.assumptions = {
      "Processes crash and restart with their stable storage; there are no Byzantine faults.",
      "Messages may be lost, duplicated, delayed and reordered, but not corrupted.",
      "The directory is one process here. In the product it is a shard replicated by consensus.",
      "Leases need clocks whose rates differ by at most one per cent; nothing else needs a clock."};
  shard.defaults = even({{"disk", "5"}, {"time_limit", "2000"}});
  shard.properties = engine::service_properties();
  shard.properties.insert(std::prev(shard.properties.end()),
                          {"no_lost_write", PropertyKind::safety,
                           "After a failover, the new primary has every acknowledged write."});
  shard.check = check_shard;
  return shard;
}

}  // namespace ostraka::lab::primary_backup_common
