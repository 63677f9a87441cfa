#include "lab/protocols/chain/chain.h"

#include "lab/protocols/engine/cluster.h"
#include "lab/protocols/primary_backup_common/shard.h"

namespace ostraka::lab {
namespace {

using engine::read;
using engine::write;

Setup make_chain(const RunContext& context) {
  using base::PlantedBug;
  static const engine::Spec kSpec =
      primary_backup_common::spec_with({PlantedBug::none, PlantedBug::appointed_counts_at_once});
  return primary_backup_common::make_shard(context, kSpec, {.kind = model::ReplicationKind::chain});
}

// y is at the head at 435 ms, at the middle at 450 ms and at the tail at 465 ms.
Scenario link_lost(std::string_view name, std::string_view title, std::string_view crash) {
  return {.name = name,
          .kind = ScenarioKind::famous_fix,
          .title = title,
          .inputs = {write(225, "c1", "x"), write(425, "c1", "y"), write(1425, "c1", "z"),
                     read(1725, "c1")},
          .interventions = {crash}};
}

// n2 misses y, and comes back.
std::vector<Operation> rejoining() {
  return {write(225, "c1", "x"), write(1125, "c1", "y"), write(1925, "c1", "z"), read(2225, "c1")};
}

std::vector<Scenario> chain_scenarios() {
  return {
      {.name = "writes",
       .kind = ScenarioKind::normal,
       .title = "Writes flow from the head to the tail, which acknowledges them and serves reads",
       .set = {{"time_limit", "700"}},
       .inputs = {write(225, "c1", "x"), write(325, "c1", "y"), read(525, "c1")}},
      link_lost("lost_head",
                "The head crashes after forwarding a write: the tail acknowledges it, and the "
                "middle becomes head",
                "crash n1 at 445ms"),
      link_lost(
          "lost_middle",
          "The middle crashes with a write in flight: the head resends it directly to the tail",
          "crash n2 at 453ms"),
      link_lost("lost_tail",
                "The tail crashes with a write in flight: it is acknowledged when the middle "
                "becomes tail",
                "crash n3 at 468ms"),
      {.name = "new_tail",
       .kind = ScenarioKind::famous_fix,
       .title = "A removed node restarts, catches up and becomes the tail",
       .set = {{"time_limit", "2400"}},
       .inputs = rejoining(),
       .interventions = {"crash n2 at 350ms", "restart n2 at 1350ms"}},
      {.name = "hasty_tail",
       .kind = ScenarioKind::famous_failure,
       .title = "Planted bug: the new tail is recorded before it has caught up",
       .set = {{"bug", "counts_at_once"}, {"time_limit", "2400"}},
       .inputs = rejoining(),
       .interventions = {"crash n2 at 350ms", "restart n2 at 1350ms", "delay n1.n2.append.4 150ms"},
       .expect = {{"invariants", Verdict::violated}}},
      {.name = "no_directory",
       .kind = ScenarioKind::famous_failure,
       .title = "Without the directory the chain keeps serving, but cannot remove a failed node",
       .set = {{"time_limit", "1500"}},
       .inputs = {write(225, "c1", "x"), write(425, "c1", "y")},
       .interventions = {"crash directory at 150ms", "crash n3 at 350ms"},
       .expect = {{"progress", Verdict::open}}}};
}

}  // namespace

const Declaration& chain() {
  constexpr std::string_view kPaper = "van Renesse and Schneider, section 3";
  constexpr std::string_view kDesign = "docs/design/0021-primary-backup.md";
  static const Declaration kDeclaration = primary_backup_common::declare(
      {.name = "chain",
       .title = "Chain replication",
       .summary = "Writes enter at the head and are acknowledged at the tail; a production engine.",
       .steps =
           {{"The directory records the order of the chain and an epoch. It changes the "
             "configuration only by compare-and-swap.",
             kPaper},
            {"The head appends a write to its log. Each node forwards what is durable and reports "
             "to the head, which resends lost entries.",
             kPaper},
            {"A write that the tail has stored is on every disk, so the tail acknowledges it. The "
             "head learns this one hop later and acknowledges too.",
             kPaper},
            {"The tail serves reads while it has a lease, which the head grants with its "
             "heartbeats; otherwise the head serves them.",
             kDesign},
            {"The head asks the directory to remove a silent node, and to add a node that has "
             "caught up as the new tail.",
             kPaper},
            {"A node that stops hearing from the head requests the next epoch, in chain order. It "
             "becomes head when that is recorded and the lease it granted has expired.",
             kDesign}},
       .parameters = primary_backup_common::shard_parameters(3, {}, {"counts_at_once"}),
       .scenarios = chain_scenarios(),
       .make = make_chain});
  return kDeclaration;
}

}  // namespace ostraka::lab
