#include "sim/faults/directory_copies.h"

#include "platform/sim_ports/disk_snapshot.h"
#include "replication/peer/lineage.h"
#include "sim/node_settings.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {
namespace {

constexpr base::Duration kCloneRuns = base::Duration::seconds(4);
// Too short for a node that joins meanwhile, and so is no witness, to introduce itself.
constexpr base::Duration kRollbackRuns = base::Duration::milliseconds(1500);

const replica::Replica* meta_replica_on(Machine& machine) {
  node::Node* const node = machine.node();
  return node == nullptr || node->store() == nullptr ? nullptr
                                                     : node->store()->find(model::kMetaShard);
}

peer::DirectoryLineage lineage_on(const sim_ports::SimDisk& disk) {
  return peer::decode_directory_lineage(disk.contents(peer::kLineageFile).value_or(""))
      .value_or(peer::DirectoryLineage());
}

// Gives every node a snapshot that has none, and draws a running node that has one; may be null.
Machine* draw_original(World& world) {
  std::vector<Machine*> candidates;
  for (const std::string& name : world.present()) {
    Machine& machine = world.machine(name);
    const replica::Replica* const meta = meta_replica_on(machine);
    // The copy of a single voter would be a cluster by itself.
    if (meta == nullptr || meta->protocol().configuration().voters.size() < 2 ||
        meta->cluster_version() < model::kClusterVersionLineage) {
      continue;
    }
    if (machine.snapshot() == nullptr) {
      machine.snapshot() = sim_ports::copy_disk(machine.disk());
    }
    candidates.push_back(&machine);
  }
  return candidates.empty() ? nullptr : candidates[world.prng().below(candidates.size())];
}

// A witness's newest file may not be durable yet, so its folder is synced.
bool have_all_seen_more(World& world, Machine& original) {
  const peer::DirectoryLineage old = lineage_on(*original.snapshot());
  return std::ranges::all_of(world.present(), [&](const std::string& name) {
    Machine& witness = world.machine(name);
    const peer::Sighting seen = lineage_on(witness.disk()).seen[original.node()->id()];
    return &witness == &original ||
           (witness.is_running() &&
            old.own.ancestry_of(seen.of(old.incarnation)) == model::Ancestry::diverged &&
            witness.disk().open_process()->sync_directory(".").has_value());
  });
}

void run_copy(World& world, const std::weak_ptr<Machine>& copy, const std::string& advertised_host,
              base::Duration span) {
  const auto end_at = [&world, copy](base::Instant time) {
    world.scheduler().schedule(time, sim_ports::OwnerId{}, [&world, copy] {
      if (const std::shared_ptr<Machine> machine = copy.lock()) {
        const replica::Replica* const meta = meta_replica_on(*machine);
        if (meta != nullptr && !meta->leader().is_none()) {
          world.fail("the copied directory on " + machine->name() + " takes part in the cluster");
        }
        machine->crash(CrashKind::process);
      }
    });
  };
  const auto on_fatal = [&world, end_at](const std::string& /*host*/, const base::Error& reason) {
    if (reason.context.contains("is a copy")) {
      world.mark("copy_refused");
    }
    end_at(world.now());
  };
  node::Options options = node_settings(world.options());
  options.advertise = advertised_host + ":7379";
  if (copy.lock()->start(std::move(options), on_fatal, [](const auto&...) {}).has_value()) {
    end_at(world.now() + span);
  } else {
    copy.lock()->crash(CrashKind::process);
  }
}

}  // namespace

void clone_directory(World& world) {
  Machine* const original = draw_original(world);
  if (original == nullptr) {
    return;
  }
  // A current copy at a new address is a legitimate move if the original happens to crash.
  const bool has_new_address = have_all_seen_more(world, *original);
  const std::string host = "copy-of-" + original->name();
  world.note("fault: " + host + " starts");
  world.mark("directory_cloned");
  run_copy(world, original->make_copy(host), has_new_address ? host : original->name(), kCloneRuns);
}

void roll_back_directory(World& world) {
  Machine* const original = draw_original(world);
  if (original == nullptr || !have_all_seen_more(world, *original)) {
    return;
  }
  const std::string& name = original->name();
  world.note("fault: " + name + " is rolled back");
  world.mark("directory_rolled_back");
  world.crash(name, CrashKind::process);
  run_copy(world, original->make_copy(name), name, kRollbackRuns);
  world.scheduler().schedule(world.now() + kRollbackRuns, sim_ports::OwnerId{},
                             [&world, name] { world.start(name); });
}

}  // namespace ostraka::sim::internal
