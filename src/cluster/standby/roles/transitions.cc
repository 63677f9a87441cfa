#include "cluster/standby/roles/transitions.h"

#include "base/bytes.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/migration/migration_records.h"
#include "cluster/standby/operations.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/roles/inventory.h"
#include "cluster/standby/sync/mode.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::standby {
namespace {

using model::ClusterRole;

std::unexpected<base::Error> refuse_step(std::string text) {
  return base::fail(base::ErrorCode::invalid_argument, std::move(text));
}

base::Status require_role(const RoleRecord& record, ClusterRole role) {
  if (record.role == role) {
    return {};
  }
  return refuse_step(fmt::format("this needs a cluster in the role {}, but its role is {}",
                                 name_of(role), name_of(record.role)));
}

PairId next_term(PairId pair) { return {.id = pair.id, .term = pair.term + 1}; }

// A promoted cluster may still have to fence its old primary, whatever it does next.
void reset_role_state(RoleRecord& record) {
  record.state = {.promotion = record.state.promotion,
                  .copied = record.state.copied,
                  .weakened = record.state.weakened};
}

void unpair(RoleRecord& record) {
  record.role = ClusterRole::primary;
  Pairing& pairing = record.pairing;
  end_sync(pairing);
  pairing.pair.id = 0;
  pairing.peer_addresses.clear();
  pairing.retention_ms = 0;
  pairing.loading.clear();
  reset_role_state(record);
}

base::Status check_may_follow(const RoleRecord& record) {
  if (record.role == ClusterRole::primary && record.is_paired()) {
    return refuse_step(
        "this cluster has a standby of its own: end that pairing with 'ostraka standby detach'");
  }
  // order_follow() lets a demoting cluster follow only the standby that has taken over.
  if (record.role == ClusterRole::promoting) {
    return refuse_step("this cluster is promoting: see 'ostraka standby status'");
  }
  if (record.role == ClusterRole::fenced && !record.state.lost.has_value()) {
    return base::fail(base::ErrorCode::busy,
                      "the writes that only this cluster has are not saved yet: see 'ostraka "
                      "standby status'");
  }
  return {};
}

base::Status check_not_resharding(const model::Directory& directory, const char* cluster) {
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (!keyspace.progress.empty()) {
      return base::fail(base::ErrorCode::busy,
                        fmt::format("{} is resharding database {}: try again when that is done",
                                    cluster, keyspace.database));
    }
  }
  return {};
}

// A standby writes to the keyspaces that it has at the switchover.
base::Status check_not_converting(const model::Directory& directory) {
  const auto found = std::ranges::find_if(directory.keyspaces, cluster::is_converting);
  if (found == directory.keyspaces.end()) {
    return {};
  }
  return refuse_step(fmt::format(
      "the primary is changing the keyspace '{}': try again when that is done", found->name));
}

base::Status check_new_pair(const Draft& draft, const ControlRequest& request, bool is_restoring) {
  const Pairing& pairing = draft.record.pairing;
  if (draft.record.role != ClusterRole::primary) {
    return refuse_step(
        fmt::format("that cluster is not a primary: its role is {}", name_of(draft.record.role)));
  }
  if (pairing.pair.id != 0 && pairing.pair.id != request.pair.id) {
    return base::fail(base::ErrorCode::already_exists,
                      fmt::format("the primary has another standby, at {}: end that pairing with "
                                  "'ostraka standby detach' on the primary",
                                  fmt::join(pairing.peer_addresses, ",")));
  }
  if (!request.follow.may_erase) {
    return base::fail(base::ErrorCode::already_exists,
                      "following this primary needs a new copy, and this cluster has data or "
                      "keyspaces: pass --discard to erase them");
  }
  OSTRAKA_TRY(check_may_unpair(pairing));
  OSTRAKA_TRY(check_not_resharding(draft.directory, "the primary"));
  OSTRAKA_TRY(check_stores_are_external(draft.directory, "the primary"));
  if (is_restoring) {
    return base::fail(base::ErrorCode::busy,
                      "the primary has an unfinished restore: finish it with 'ostraka backup "
                      "restore'");
  }
  const std::vector<std::string> unfollowed = unfollowed_keyspaces(draft.directory);
  for (const model::KeyspaceRecord& keyspace : draft.directory.keyspaces) {
    if (can_be_followed(keyspace) && cluster::may_lose_writes(keyspace, draft.directory.shards)) {
      return refuse_step(fmt::format(
          "keyspace '{}' is still leaving performance mode: try again later", keyspace.name));
    }
  }
  if (!unfollowed.empty() && !request.follow.skips_unsupported) {
    return refuse_step(fmt::format(
        "leaderless, multi-leader and performance-mode keyspaces cannot be replicated: {}. "
        "Pass --skip-unsupported to follow without them",
        fmt::join(unfollowed, ", ")));
  }
  return {};
}

bool is_running_attempt(const RoleRecord& record, std::uint64_t attempt) {
  return record.role == ClusterRole::standby && record.state.step == SwitchoverStep::running &&
         record.state.attempt == attempt;
}

}  // namespace

base::Status check_pair(const RoleRecord& record, PairId pair) {
  const PairId own = record.pairing.pair;
  if (own == pair) {
    return {};
  }
  return base::fail(base::ErrorCode::identity_mismatch,
                    own.id == pair.id
                        ? fmt::format("that cluster is in term {}, not {}", own.term, pair.term)
                        : "that cluster is not paired with this one");
}

std::uint64_t proposed_pair_id(const Progress& progress) {
  return base::Reader(progress.role_state).u64();
}

base::Status propose_pair(Draft& draft, std::uint64_t drawn) {
  OSTRAKA_TRY(check_may_follow(draft.record));
  if (draft.record.role == ClusterRole::primary) {
    OSTRAKA_TRY(check_not_resharding(draft.directory, "this cluster"));
  }
  if (draft.record.role != ClusterRole::standby) {
    OSTRAKA_TRY(check_stores_are_external(draft.directory, "this cluster"));
  }
  if (proposed_pair_id(draft.progress) == 0) {
    draft.update = [drawn](Progress& progress) { base::Writer(progress.role_state).u64(drawn); };
  }
  return {};
}

base::Status accept_standby(Draft& draft, const ControlRequest& request, bool is_restoring) {
  const FollowRequest& follow = request.follow;
  RoleRecord& record = draft.record;
  Pairing& pairing = record.pairing;
  if (follow.proposed_id == proposed_pair_id(draft.progress)) {
    return refuse_step("a cluster cannot follow itself");
  }
  // A demoting primary accepts new addresses too, or its standby might never reach it again.
  const bool serves = record.role == ClusterRole::primary || record.role == ClusterRole::demoting;
  const bool is_repeated = serves && pairing.pair.id == follow.proposed_id;
  const bool continues =
      serves && record.is_paired() && pairing.pair == request.pair && !follow.needs_copy;
  if (!is_repeated && !continues) {
    OSTRAKA_TRY(check_new_pair(draft, request, is_restoring));
    pairing.pair = {.id = follow.proposed_id,
                    .term = std::max<std::uint64_t>(pairing.pair.term, 1)};
    record.state.attempt = 0;
    record.state.takeover.reset();
    record.state.inventory.reset();
    std::optional<Promotion>& promotion = record.state.promotion;
    if (promotion.has_value() && next_term(promotion->pair) == request.pair) {
      promotion->is_old_primary_fenced = true;  // even if its acknowledgement was lost
      promotion->old_primary.clear();
    }
  }
  const Pairing before = pairing;
  if (pairing.peer_addresses.empty() || !follow.are_addresses_default) {
    pairing.peer_addresses = follow.addresses;
  }
  if (follow.retention_ms != 0 || pairing.retention_ms == 0) {
    pairing.retention_ms = follow.retention_ms != 0 ? follow.retention_ms : kDefaultRetentionMs;
  }
  draft.restarts = pairing != before;
  return {};
}

base::Status follow_primary(Draft& draft, const ControlRequest& request, const ControlReply& reply,
                            const std::vector<std::string>& addresses) {
  RoleRecord& record = draft.record;
  Pairing& pairing = record.pairing;
  OSTRAKA_TRY(check_may_follow(record));
  const Pairing before = pairing;
  pairing.peer_addresses = addresses;
  pairing.retention_ms =
      std::clamp(reply.milliseconds, kStandbyRetentionMsMin, codec::kRetentionMsMax);
  if (record.role == ClusterRole::standby && pairing.pair == reply.pair) {
    draft.restarts = pairing != before;
    return {};
  }
  // Nothing may be erased on the strength of checks that a role change has outdated.
  if (pairing.pair != request.pair || reply.pair.id != proposed_pair_id(draft.progress)) {
    return base::fail(base::ErrorCode::conflict, "this cluster's pairing has changed meanwhile");
  }
  if (!request.follow.may_erase) {
    return base::fail(base::ErrorCode::already_exists,
                      "the primary has accepted a new copy: pass --discard to start it");
  }
  if (record.role == ClusterRole::primary) {
    OSTRAKA_TRY(check_not_resharding(draft.directory, "this cluster"));
  }
  record.role = ClusterRole::standby;
  reset_role_state(record);
  end_sync(pairing);
  pairing.pair = reply.pair;
  pairing.loading = parts_of(draft.directory);
  // Keyspaces that cannot be followed stay, because no other cluster has their data.
  const std::vector<model::KeyspaceId> keyspaces(pairing.loading.begin() + 1,
                                                 pairing.loading.end());
  draft.update = [pair = reply.pair, keyspaces](Progress& progress) {
    progress.begin_copy(pair, keyspaces);
    progress.role_state.clear();
  };
  return {};
}

base::Status detach(Draft& draft, bool is_forced) {
  RoleRecord& record = draft.record;
  if (record.role == ClusterRole::standby || record.role == ClusterRole::promoting) {
    return refuse_step(
        "this cluster is not the primary: detach on the primary, or make this cluster independent "
        "with 'ostraka standby promote'");
  }
  if (record.role == ClusterRole::primary) {
    OSTRAKA_TRY(check_may_unpair(record.pairing));
  } else if (!is_forced) {
    return refuse_step(
        fmt::format("this cluster is {}, so the other cluster may accept writes: pass --force to "
                    "let this cluster accept writes too",
                    name_of(record.role)));
  }
  if (!record.is_paired() && record.state.promotion.has_value()) {
    record.state.promotion->old_primary.clear();
  }
  unpair(record);
  record.state.is_opening = true;
  draft.restarts = true;
  return {};
}

base::Status begin_switchover(Draft& draft) {
  RoleState& state = draft.record.state;
  OSTRAKA_TRY(require_role(draft.record, ClusterRole::standby));
  if (state.step != SwitchoverStep::none) {
    return base::fail(base::ErrorCode::busy, "another switchover is running or being cancelled");
  }
  OSTRAKA_TRY(check_none_excluded(draft.progress.excluded, "a switchover"));
  ++state.attempt;
  state.step = SwitchoverStep::running;
  return {};
}

base::Status demote(Draft& draft, const ControlRequest& request) {
  RoleRecord& record = draft.record;
  OSTRAKA_TRY(check_pair(record, request.pair));
  if (record.role == ClusterRole::demoting && record.state.attempt <= request.attempt) {
    record.state.attempt = request.attempt;
    return {};
  }
  if (request.attempt <= record.state.attempt) {
    return refuse_step("this switchover attempt was cancelled");
  }
  OSTRAKA_TRY(require_role(record, ClusterRole::primary));
  if (record.pairing.sync == SyncMode::stopping) {
    return base::fail(base::ErrorCode::busy, "the primary is leaving synchronous mode");
  }
  OSTRAKA_TRY(check_stores_are_external(draft.directory, "the primary"));
  OSTRAKA_TRY(check_not_converting(draft.directory));
  record.role = ClusterRole::demoting;
  reset_role_state(record);  // the request shows that the standby has had the handover
  record.state.attempt = request.attempt;
  return {};
}

base::Status take_over(Draft& draft, std::uint64_t attempt, codec::Timestamp timestamp) {
  RoleRecord& record = draft.record;
  if (!is_running_attempt(record, attempt)) {
    return refuse_step("this switchover attempt was cancelled");
  }
  Takeover takeover{.timestamp = timestamp, .applied = draft.progress.applied};
  for (const PartMapping& part : draft.progress.visible_parts()) {
    takeover.old_parts.push_back(part.source);
    takeover.new_parts.push_back(lineage_of_part(draft.directory, part.local));
  }
  record.role = ClusterRole::primary;
  record.pairing.pair = next_term(record.pairing.pair);
  record.pairing.loading.clear();
  restart_sync(record.pairing);
  reset_role_state(record);
  record.state.is_opening = true;
  record.state.takeover = std::move(takeover);
  draft.update = &Progress::end_following;
  return {};
}

base::Status accept_handover(Draft& draft, const ControlRequest& request,
                             std::optional<codec::Timestamp> final_change) {
  RoleRecord& record = draft.record;
  const PairId pair = next_term(request.pair);
  if (record.pairing.pair == pair && record.role != ClusterRole::fenced) {
    return {};
  }
  OSTRAKA_TRY(check_pair(record, request.pair));
  // Any other role may have written since the standby's last change.
  OSTRAKA_TRY(require_role(record, ClusterRole::demoting));
  if (!final_change.has_value()) {
    return base::fail(base::ErrorCode::busy,
                      "a shard of the old primary has not stopped its writes");
  }
  const Takeover& takeover = request.takeover;
  // No client has written since the demotion, so only an unsafe recovery raises the last change.
  // The shard may not know of its loss, because its survivor may have missed the closing of the
  // fence.
  const bool has_lost_writes = *final_change > takeover.applied;
  std::vector<PartMapping> mapping;
  mapping.reserve(takeover.old_parts.size());
  for (std::size_t i = 0; i < takeover.old_parts.size(); ++i) {
    mapping.push_back({.source = takeover.new_parts[i],
                       .local = part_with_lineage(draft.directory, takeover.old_parts[i])});
  }
  std::ranges::sort(mapping, {}, &PartMapping::source);
  record.role = ClusterRole::standby;
  record.pairing.pair = pair;
  restart_sync(record.pairing);
  reset_role_state(record);
  draft.update = [pair, at = takeover.timestamp, mapping, has_lost_writes](Progress& progress) {
    progress.begin_without_copy(pair, at, mapping);
    if (has_lost_writes) {
      progress.is_damaged = true;
      progress.stop_reason =
          "an unsafe recovery during the switchover may have lost changes: copy again with "
          "'standby follow --discard'";
    }
  };
  return {};
}

base::Status cancel_switchover(Draft& draft, std::uint64_t attempt) {
  if (is_running_attempt(draft.record, attempt)) {
    draft.record.state.step = SwitchoverStep::cancelling;
  }
  draft.restarts = true;  // the follower may have been stopped
  return {};
}

base::Status accept_cancel(Draft& draft, const ControlRequest& request) {
  RoleRecord& record = draft.record;
  OSTRAKA_TRY(check_pair(record, request.pair));
  if (request.attempt < record.state.attempt) {
    return {};
  }
  if (record.role == ClusterRole::demoting) {
    record.role = ClusterRole::primary;
    record.state.is_opening = true;
  }
  OSTRAKA_TRY(require_role(record, ClusterRole::primary));
  record.state.attempt = request.attempt;  // refuses a demote request that is still on its way
  return {};
}

base::Status begin_promotion(Draft& draft, bool is_forced) {
  RoleRecord& record = draft.record;
  if (record.role == ClusterRole::promoting) {
    return {};
  }
  OSTRAKA_TRY(require_role(record, ClusterRole::standby));
  if (!draft.progress.is_consistent) {
    return refuse_step("the first copy never became consistent, so there is nothing to promote");
  }
  if (draft.progress.is_damaged && !is_forced) {
    return refuse_step(fmt::format("the copy is damaged: {}. Pass --force to promote it anyway",
                                   draft.progress.stop_reason));
  }
  record.role = ClusterRole::promoting;
  record.state.promotion = {.pair = record.pairing.pair,
                            .old_primary = record.pairing.peer_addresses,
                            .is_forced = is_forced};
  return {};
}

base::Status settle_promotion(bool has_lost_writes, Draft& draft) {
  OSTRAKA_TRY(require_role(draft.record, ClusterRole::promoting));
  Promotion& promotion = *draft.record.state.promotion;
  // An earlier run may have opened the fences, which then no longer report their loss.
  const bool is_damaged =
      has_lost_writes || draft.progress.is_damaged || promotion.takeover.is_damaged;
  promotion.takeover = {.timestamp = draft.progress.applied, .is_damaged = is_damaged};
  for (const PartMapping& part : draft.progress.visible_parts()) {
    promotion.takeover.old_parts.push_back(part.source);
  }
  const auto& keyspaces = draft.directory.keyspaces;
  for (const RetiredPart& part : draft.progress.retired) {
    const auto keyspace = std::ranges::find(keyspaces, part.local, &model::KeyspaceRecord::id);
    if (keyspace != keyspaces.end()) {
      promotion.retained[keyspace->name] = part.applied;
    }
  }
  std::ranges::copy(draft.progress.excluded, std::back_inserter(promotion.dropped));
  draft.dropped = draft.progress.discarded;
  for (const PartMapping& part : draft.progress.hidden_parts()) {
    const auto keyspace = std::ranges::find(keyspaces, part.local, &model::KeyspaceRecord::id);
    if (keyspace != keyspaces.end()) {
      draft.dropped.push_back(part.local);
      promotion.dropped.push_back(keyspace->name);
    }
  }
  draft.update = [](Progress& progress) {
    std::erase_if(progress.parts,
                  [](const PartProgress& part) { return part.state != PartState::visible; });
    progress.discarded.clear();
    progress.excluded.clear();
  };
  return {};
}

base::Status abandon_promotion(Draft& draft, const std::string& reason) {
  OSTRAKA_TRY(require_role(draft.record, ClusterRole::promoting));
  draft.record.role = ClusterRole::standby;
  draft.record.state.promotion.reset();
  draft.update = [reason](Progress& progress) {
    progress.stop_reason = reason;
    progress.is_damaged = true;
  };
  return {};
}

base::Status finish_promotion(Draft& draft) {
  OSTRAKA_TRY(require_role(draft.record, ClusterRole::promoting));
  ++draft.record.pairing.pair.term;
  unpair(draft.record);
  draft.update = &Progress::end_following;
  return {};
}

base::Status accept_fence(Draft& draft, const ControlRequest& request) {
  RoleRecord& record = draft.record;
  const PairId pair = next_term(request.pair);
  if (record.role == ClusterRole::fenced && record.pairing.pair == pair) {
    return {};
  }
  OSTRAKA_TRY(check_pair(record, request.pair));
  if (record.role != ClusterRole::demoting) {
    OSTRAKA_TRY(require_role(record, ClusterRole::primary));
  }
  // Synchronous mode stays on, or a write that still waits for the standby would be acknowledged.
  record.role = ClusterRole::fenced;
  record.pairing.pair = pair;
  reset_role_state(record);
  record.state.takeover = request.takeover;
  return {};
}

}  // namespace ostraka::standby
