#include "cluster/standby/roles/promotion.h"

#include "base/assert.h"
#include "cluster/standby/lost/lost_writes_saver.h"
#include "cluster/standby/parts.h"

#include <fmt/format.h>

#include <string>
#include <vector>

namespace ostraka::standby {
namespace {

// The cluster becomes a standby, which ends the run.
port::Task<> abandon_unless_forced(Run* run, std::string reason) {
  if (!run->record.state.promotion->is_forced) {
    co_await run->commit([reason](Draft& draft) { return abandon_promotion(draft, reason); });
    OSTRAKA_UNREACHABLE("a change of the role ends the run");
  }
}

}  // namespace

port::Task<> run_promotion(Run* run) {
  OSTRAKA_ASSERT(run->record.state.promotion.has_value(), "the promotion is stored with the role");
  run->make_follower();
  if (const base::Status stopped = co_await run->follower->stop(); !stopped.has_value()) {
    co_await run->fail(stopped.error());
  }
  const std::vector<model::KeyspaceId> parts = run->store.progress().consistent_parts();
  if (run->store.progress().is_damaged) {
    co_await abandon_unless_forced(run, run->store.progress().stop_reason);
  }
  co_await port::yield();  // the follower may be on the stack
  run->follower.reset();   // its errors do not concern the remaining steps

  // An earlier run opens the fences only after it has stored the parts.
  const bool may_have_opened = !run->record.state.promotion->takeover.old_parts.empty();
  const FenceOutcome drained =
      co_await run->fence({.parts = parts,
                           .mode = codec::StandbyMode::read_only,
                           .retention_ms = run->record.pairing.retention_ms,
                           .expects_copy = !may_have_opened,
                           .drains = true});
  const bool has_lost_writes = !drained.lost_writes.empty();
  if (has_lost_writes) {
    co_await abandon_unless_forced(run, "an unsafe recovery has lost some of its writes");
  }
  co_await run->commit(std::bind_front(settle_promotion, has_lost_writes));

  co_await run->fence({.parts = parts, .raises_revisions = true});
  co_await run->commit(finish_promotion);
}

port::Task<> fence_old_primary(Run* run) {
  const Promotion promotion = *run->record.state.promotion;
  run->old_primary.emplace(run->host, promotion.old_primary);
  const base::Result<ControlReply> reply = co_await run->old_primary->repeat(
      {.kind = ControlKind::fence, .pair = promotion.pair, .takeover = promotion.takeover});
  const bool is_fenced = reply.has_value();
  run->host.log.write(cluster::LogLevel::warning,
                      is_fenced ? "the old primary is fenced"
                                : "the old primary has left the pair, and was not fenced");
  co_await run->commit([is_fenced](Draft& draft) {
    if (draft.record.must_fence_old_primary()) {
      draft.record.state.promotion->old_primary.clear();
      draft.record.state.promotion->is_old_primary_fenced = is_fenced;
    }
    return base::Status();
  });
}

port::Task<> run_fenced_role(Run* run, model::Directory directory) {
  // The longest retention, because the changes are the only record of what was lost.
  const FenceOutcome drained = co_await run->fence({.parts = parts_of(directory),
                                                    .mode = codec::StandbyMode::loading,
                                                    .retention_ms = codec::kRetentionMsMax,
                                                    .drains = true});
  run->final_change = drained.latest_change;

  std::string& blocker = run->blockers.emplace_back();
  // The file is saved again if its node has been removed.
  while (true) {
    while (run->record.state.lost.has_value() && is_available(*run->record.state.lost, run->host)) {
      co_await run->changed.wait();
    }
    base::Result<LostWrites> lost =
        co_await save_lost_writes(&run->host, directory, run->record, &blocker);
    blocker.clear();
    if (!lost.has_value()) {
      co_await run->fail({lost.error().code, "saving the lost writes: " + lost.error().context});
    }
    for (const std::string& name : run->store.progress().excluded) {
      lost->incomplete_because += fmt::format("{}keyspace '{}' was excluded",
                                              lost->incomplete_because.empty() ? "" : "; ", name);
    }
    run->host.log.write(
        cluster::LogLevel::warning,
        fmt::format("this cluster's standby was promoted without {} of its changes{}{}",
                    lost->changes, lost->file.empty() ? "" : ", which are saved in ", lost->file));
    co_await run->commit([lost](Draft& draft) {
      draft.record.state.lost = *lost;
      return base::Status();
    });
  }
}

}  // namespace ostraka::standby
