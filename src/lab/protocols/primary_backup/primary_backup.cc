#include "lab/protocols/primary_backup/primary_backup.h"

#include "lab/protocols/appointed/shard.h"
#include "lab/protocols/engine/cluster.h"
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
  static const engine::Spec kSpec =
      appointed::spec_with({PlantedBug::none, PlantedBug::appointed_anybody_takes_over});
  return appointed::make_shard(context, kSpec, backup_rules(context.parameters));
}

// One story in each of the modes: y is written while the only backup is down.
Scenario backup_lost(std::string_view mode, std::string_view title) {
  return {.name = mode,
          .kind = ScenarioKind::normal,
          .title = title,
          .set = {{"mode", mode}, {"patience", "3000"}, {"time_limit", "2600"}},
          .inputs = {write(125, "c1", "x"), write(425, "c1", "y"), read(2425, "c1")},
          .interventions = {"crash n2 at 350ms", "restart n2 at 1850ms"}};
}

// The same, and then the primary is lost before the backup is back.
std::vector<Scenario> both_lost() {
  return {
      {.name = "protection_keeps",
       .kind = ScenarioKind::famous_fix,
       .title = "Protection, then the primary is lost too: y was never answered, nothing is lost",
       .set = {{"mode", "protection"}, {"time_limit", "2600"}},
       .inputs = {write(125, "c1", "x"), write(425, "c1", "y"), read(2425, "c1")},
       .interventions = {"crash n2 at 350ms", "crash n1 at 650ms", "restart n2 at 750ms",
                         "restart n1 at 1850ms"}},
      {.name = "availability_stalls",
       .kind = ScenarioKind::famous_failure,
       .title = "Availability, then the lone primary is lost: only it has y, so nobody takes over",
       .set = {{"mode", "availability"}, {"time_limit", "4000"}},
       .inputs = {write(125, "c1", "x"), write(425, "c1", "y"), read(2425, "c1")},
       .interventions = {"crash n2 at 350ms", "crash n1 at 1650ms", "restart n2 at 1750ms"},
       .expect = {{"progress", Verdict::open}}},
      {.name = "performance_loses",
       .kind = ScenarioKind::famous_failure,
       .title = "Performance, then the primary is lost too: the backup takes over without y",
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
       .title = "One of two backups counts; the primary dies, and that one takes over",
       .set = {{"nodes", "3"}, {"sync", "1"}, {"delay_min", "5"}, {"delay_max", "15"}},
       .inputs = {write(125, "c1", "x"), write(425, "c1", "y"), read(1525, "c1")},
       .interventions = {"crash n1 at 350ms"}},
      backup_lost("protection", "The backup is lost: the write waits until it is back"),
      backup_lost("availability",
                  "The backup is lost: the write waits a second, then the primary goes on alone"),
      backup_lost("performance", "The backup is lost: the write is answered at once")};
  for (Scenario& each : both_lost()) {
    all.push_back(std::move(each));
  }
  all.push_back(
      {.name = "split_brain",
       .kind = ScenarioKind::famous_fix,
       .title = "Primary and backup lose each other and both want to go on: one is recorded",
       .set = {{"mode", "availability"}, {"alone_after", "400"}},
       .inputs = {write(125, "c1", "x"), write(425, "c1", "y"), read(1825, "c1")},
       .interventions = {"partition n1|n2 at 350ms until 1450ms",
                         "delay n1.directory.ask.1 40ms"}});
  return all;
}

std::vector<Parameter> backup_parameters() {
  return appointed::shard_parameters(
      2,
      {{"mode",
        0,
        2,
        0,
        "",
        "what a write waits for",
        {model::kBackupModeNames.begin(), model::kBackupModeNames.end()}},
       {"sync", 0, 4, 0, "", "backups that count; 0 = all"},
       {"alone_after", 100, 10'000, 1000, "ms",
        "availability: for so long the primary waits for a backup"}},
      {"anybody_takes_over"});
}

}  // namespace

const Declaration& primary_backup() {
  constexpr std::string_view kDesign = "docs/design/0021-appointed.md";
  static const Declaration kDeclaration = appointed::declare(
      {.name = "primary_backup",
       .title = "Primary–backup",
       .summary = "Two copies bear one loss, in three modes; an engine of the product.",
       .steps =
           {{"The directory records who is primary in which epoch, and which backups count. It "
             "takes a change only over the record before it.",
             "Vertical Paxos"},
            {"The primary puts a write into its log and sends it to the others, who "
             "acknowledge what is on their disks.",
             "Vertical Paxos"},
            {"A write is answered when the primary and all backups that count have it; in the "
             "mode performance, when the primary has.",
             "Oracle Data Guard, protection modes"},
            {"A backup answers a heartbeat with the promise not to take over for a while. With "
             "the promises of all, the primary answers reads by itself.",
             kDesign},
            {"The primary asks to leave a silent backup out, if the mode allows it, and to "
             "count one that has caught up. It waits for a backup until its going is recorded.",
             kDesign},
            {"A backup that counts and hears no primary asks for the next epoch. When that is "
             "recorded and its promise is over, it leads.",
             "Vertical Paxos"},
            {"A former primary that has answered what its successor lacks reports these writes, "
             "and gets a new copy.",
             kDesign}},
       .parameters = backup_parameters(),
       .scenarios = backup_scenarios(),
       .validate = validate_backups,
       .make = make_primary_backup});
  return kDeclaration;
}

}  // namespace ostraka::lab
