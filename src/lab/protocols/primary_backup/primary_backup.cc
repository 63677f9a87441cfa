#include "lab/protocols/primary_backup/primary_backup.h"

#include "lab/protocols/engine/cluster.h"
#include "lab/protocols/primary_backup_common/shard.h"
#include "model/replication_names.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::lab {
namespace {

using engine::read;
using engine::write;

model::Replication backup_rules(const Parameters& parameters) {
  return {.kind = model::ReplicationKind::primary_backup,
          .mode = static_cast<model::BackupMode>(parameters["mode"]),
          .synchronous = static_cast<std::uint8_t>(parameters["sync"]),
          .alone_after_ms = static_cast<std::uint32_t>(parameters["alone_after"])};
}

base::Status validate_backups(const Parameters& parameters) {
  const model::Replication rules = backup_rules(parameters);
  if (rules.synchronous >= parameters["nodes"]) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("sync is {}, but one of the {} nodes is the primary",
                                  parameters["sync"], parameters["nodes"]));
  }
  if (rules.synchronous != 0 && rules.mode == model::BackupMode::performance) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "sync is not for the mode performance: its writes wait for no backup");
  }
  return {};
}

Setup make_primary_backup(const RunContext& context) {
  using base::PlantedBug;
  static const engine::Spec kSpec = primary_backup_common::spec_with(
      {PlantedBug::none, PlantedBug::appointed_anybody_takes_over});
  return primary_backup_common::make_shard(context, kSpec, backup_rules(context.parameters));
}

// The same scenario in each mode: y is written while the only backup is down.
Scenario backup_lost(std::string_view mode, std::string_view title) {
  return {.name = mode,
          .kind = ScenarioKind::normal,
          .title = title,
          .set = {{"mode", mode}, {"patience", "3000"}, {"time_limit", "2600"}},
          .inputs = {write(125, "c1", "x"), write(425, "c1", "y"), read(2425, "c1")},
          .interventions = {"crash n2 at 350ms", "restart n2 at 1850ms"}};
}

// As above, and then the primary fails before the backup returns.
std::vector<Scenario> both_lost() {
  return {
      {.name = "protection_keeps",
       .kind = ScenarioKind::famous_fix,
       .title = "Protection mode, then the primary fails too: y was never acknowledged, so nothing "
                "is lost",
       .set = {{"mode", "protection"}, {"time_limit", "2600"}},
       .inputs = {write(125, "c1", "x"), write(425, "c1", "y"), read(2425, "c1")},
       .interventions = {"crash n2 at 350ms", "crash n1 at 650ms", "restart n2 at 750ms",
                         "restart n1 at 1850ms"}},
      {.name = "availability_stalls",
       .kind = ScenarioKind::famous_failure,
       .title =
           "Availability mode, then the lone primary fails: only it has y, so there is no failover",
       .set = {{"mode", "availability"}, {"time_limit", "4000"}},
       .inputs = {write(125, "c1", "x"), write(425, "c1", "y"), read(2425, "c1")},
       .interventions = {"crash n2 at 350ms", "crash n1 at 1650ms", "restart n2 at 1750ms"},
       .expect = {{"progress", Verdict::open}}},
      {.name = "performance_loses",
       .kind = ScenarioKind::famous_failure,
       .title = "Performance mode, then the primary fails too: the backup is promoted without y",
       .set = {{"mode", "performance"}, {"time_limit", "2600"}},
       .inputs = {write(125, "c1", "x"), write(425, "c1", "y"), read(1625, "c1")},
       .interventions = {"crash n2 at 350ms", "crash n1 at 650ms", "restart n2 at 750ms",
                         "restart n1 at 1850ms"},
       .expect = {{"no_lost_write", Verdict::violated}, {"fresh_reads", Verdict::violated}}}};
}

std::vector<Scenario> backup_scenarios() {
  std::vector<Scenario> all{
      {.name = "takeover",
       .kind = ScenarioKind::normal,
       .title = "One of two backups is in sync; the primary crashes, and that backup is promoted",
       .set = {{"nodes", "3"}, {"sync", "1"}, {"delay_min", "5"}, {"delay_max", "15"}},
       .inputs = {write(125, "c1", "x"), write(425, "c1", "y"), read(1525, "c1")},
       .interventions = {"crash n1 at 350ms"}},
      backup_lost("protection", "The backup fails: the write waits until the backup returns"),
      backup_lost("availability",
                  "The backup fails: the write waits a second, then the primary continues alone"),
      backup_lost("performance", "The backup fails: the write is acknowledged at once")};
  for (Scenario& each : both_lost()) {
    all.push_back(std::move(each));
  }
  all.push_back({.name = "split_brain",
                 .kind = ScenarioKind::famous_fix,
                 .title = "Primary and backup are partitioned and both try to continue: the "
                          "directory accepts only one",
                 .set = {{"mode", "availability"}, {"alone_after", "400"}},
                 .inputs = {write(125, "c1", "x"), write(425, "c1", "y"), read(1825, "c1")},
                 .interventions = {"partition n1|n2 at 350ms until 1450ms",
                                   "delay n1.directory.ask.1 40ms"}});
  return all;
}

std::vector<Parameter> backup_parameters() {
  return primary_backup_common::shard_parameters(
      2,
      {{"mode",
        0,
        2,
        0,
        "",
        "what a write waits for",
        {model::kBackupModeNames.begin(), model::kBackupModeNames.end()}},
       {"sync", 0, 4, 0, "", "number of synchronous backups; 0 = all"},
       {"alone_after", 100, 10'000, 1000, "ms",
        "availability mode: how long the primary waits for a backup"}},
      {"anybody_takes_over"});
}

}  // namespace

const Declaration& primary_backup() {
  constexpr std::string_view kDesign = "docs/design/0021-primary-backup.md";
  static const Declaration kDeclaration = primary_backup_common::declare(
      {.name = "primary_backup",
       .title = "Primary–backup",
       .summary =
           "Two replicas tolerate one failure, in three protection modes; a production engine.",
       .steps =
           {{"The directory records the primary, the epoch and the in-sync backups. It changes the "
             "configuration only by compare-and-swap.",
             "Vertical Paxos"},
            {"The primary appends a write to its log and sends it to the backups, which "
             "acknowledge what is durable.",
             "Vertical Paxos"},
            {"A write is acknowledged when the primary and all in-sync backups have it; in "
             "performance mode, when the primary has it.",
             "Oracle Data Guard, protection modes"},
            {"A backup replies to a heartbeat with a lease: a promise not to start a failover for "
             "a while. With leases from all in-sync backups, the primary serves reads locally.",
             kDesign},
            {"The primary asks to remove a silent backup from the in-sync set, if the mode allows "
             "it, and to add a backup that has caught up. It waits for a backup until the removal "
             "is recorded.",
             kDesign},
            {"An in-sync backup that stops hearing from the primary requests the next epoch. It "
             "becomes primary when that is recorded and the lease it granted has expired.",
             "Vertical Paxos"},
            {"A former primary that acknowledged writes which its successor lacks reports them as "
             "lost, and its replica is rebuilt.",
             kDesign}},
       .parameters = backup_parameters(),
       .scenarios = backup_scenarios(),
       .validate = validate_backups,
       .make = make_primary_backup});
  return kDeclaration;
}

}  // namespace ostraka::lab
