#include "cluster/standby/roles/primary_role.h"

#include "cluster/standby/parts.h"
#include "cluster/standby/roles/inventory.h"

#include <set>
#include <utility>
#include <vector>

namespace ostraka::standby {
namespace {

constexpr base::Duration kWatchInterval = base::Duration::seconds(1);
constexpr base::Duration kWatchLimit = base::Duration::seconds(2);

base::Status restart_run(Draft& draft) {
  draft.restarts = true;
  return {};
}

base::Status finish_opening(Draft& draft) {
  draft.record.state.is_opening = false;
  return {};
}

base::Status finish_handover(Draft& draft) {
  draft.record.state.takeover.reset();
  return {};
}

port::Task<> open_parts(Run* run, std::vector<model::KeyspaceId> parts, bool are_all) {
  co_await run->fence(
      {.parts = std::move(parts), .retention_ms = run->record.pairing.retention_ms});
  if (are_all && run->record.state.is_opening) {
    co_await run->commit(finish_opening);
  }
}

port::Task<> keep_parts_open(Run* run, std::set<model::KeyspaceId> covered,
                             std::size_t recoveries) {
  while (true) {
    co_await run->changed.wait();
    const model::Directory& directory = run->host.router.map().directory();
    // The survivor of an unsafe recovery may lack the latest fence.
    if (std::exchange(recoveries, directory.recoveries.size()) > directory.recoveries.size()) {
      run->tasks.spawn(run->commit(restart_run));
    }
    std::vector<model::KeyspaceId> added;
    for (const model::KeyspaceId part : recording_parts_of(directory)) {
      if (covered.insert(part).second) {
        added.push_back(part);
      }
    }
    // Separate rounds, so that an unavailable shard does not keep a new keyspace from recording.
    if (!added.empty()) {
      run->tasks.spawn(open_parts(run, std::move(added), /*are_all=*/false));
    }
  }
}

port::Task<> watch_standby(Run* run) {
  const PairId pair = run->record.pairing.pair;
  // Its failure is no error, because an older standby refuses it.
  PeerCall inventory_call(run->host, run->record.pairing.peer_addresses);
  while (true) {
    base::Result<ControlReply> reply =
        co_await run->peer->send({.kind = ControlKind::hello, .pair = pair}, kWatchLimit);
    if (reply.has_value()) {
      run->standby_report = *reply;
      reply =
          co_await inventory_call.send({.kind = ControlKind::inventory, .pair = pair}, kWatchLimit);
      run->is_standby_stalled = reply.has_value() && reply->milliseconds != 0;
      std::optional<Inventory> inventory = inventory_in(reply);
      if (inventory.has_value() && inventory != run->record.state.inventory &&
          run->host.cluster_version() >= model::kClusterVersionCompleteStandby) {
        co_await run->commit(store_inventory(pair, *std::move(inventory)));
      }
    }
    co_await port::delay(kWatchInterval);
  }
}

port::Task<> hand_over_and_watch(Run* run) {
  const PairId pair = run->record.pairing.pair;
  // A cluster that has left the pair needs no handover. watch_standby() reports it.
  (void)co_await run->peer->repeat({.kind = ControlKind::handover,
                                    .pair = {.id = pair.id, .term = pair.term - 1},
                                    .takeover = *run->record.state.takeover});
  co_await run->commit(finish_handover);
  co_await watch_standby(run);
}

}  // namespace

void start_primary_role(Run& run, const model::Directory& directory) {
  const RoleRecord& record = run.record;
  const std::vector<model::KeyspaceId> parts = recording_parts_of(directory);
  run.peer.emplace(run.host, record.pairing.peer_addresses);
  if (record.is_paired() || record.state.is_opening) {
    run.tasks.spawn(open_parts(&run, parts, /*are_all=*/true));
  }
  if (record.is_paired()) {
    run.tasks.spawn(
        keep_parts_open(&run, {parts.begin(), parts.end()}, directory.recoveries.size()));
  }
  if (record.state.takeover.has_value()) {
    run.tasks.spawn(hand_over_and_watch(&run));
  } else if (record.is_paired()) {
    run.tasks.spawn(watch_standby(&run));
  }
}

}  // namespace ostraka::standby
