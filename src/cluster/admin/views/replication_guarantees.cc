#include "cluster/admin/views/replication_guarantees.h"

#include "model/replication_descriptor.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

namespace ostraka::admin {
namespace {

constexpr const char* kReturnsLatest =
    "the latest answered write (linearizable); after READONLY what is older, within its bound";
constexpr const char* kFailover =
    "once its lease has run out and databases 0 to 15, which need a majority of their voters for "
    "it, have recorded the change";
constexpr const char* kNoHeir = "; the shards that it served alone, until it is back";

// A count with its noun in singular or plural.
std::string describe_replica_count(int replicas) {
  return fmt::format("{} {}", replicas, replicas == 1 ? "copy" : "copies");
}

std::string nothing_lost_with(int replicas) {
  return fmt::format("nothing, while at most {} of a key {} lost", describe_replica_count(replicas),
                     replicas == 1 ? "is" : "are");
}

Guarantees promises_of_consensus(int replicas) {
  if (replicas == 1) {
    return {.write = "the only copy has it on disk",
            .read = kReturnsLatest,
            .loss = "all keys of its shards, if its disk is lost",
            .outage = "its shards, until it is back"};
  }
  const int majority = replicas / 2 + 1;
  return {.write = fmt::format("{} of {} copies have it on disk", majority, replicas),
          .read = kReturnsLatest,
          .loss = nothing_lost_with(std::max(replicas - majority, 1)),
          .outage = fmt::format("the shards that it led, for one election time-out; a shard with "
                                "fewer than {} copies, until they are back",
                                majority)};
}

Guarantees promises_of_backups(int replicas, const model::Replication& chosen) {
  const int backups = replicas - 1;
  const int waited_for =
      chosen.synchronous == 0 ? backups : std::min<int>(chosen.synchronous, backups);
  const std::string write = fmt::format(
      "the primary and {} have it on disk",
      backups == 1 ? "its backup"
                   : fmt::format("{} of its {} backups, named beforehand,", waited_for, backups));
  const std::string failover =
      fmt::format("the shards whose primary it was: a backup takes over {}", kFailover);
  switch (chosen.mode) {
    case model::BackupMode::protection:
      return {.write = write,
              .read = kReturnsLatest,
              .loss = nothing_lost_with(waited_for),
              .outage = fmt::format("{}; a shard with fewer than {}, until it has them again",
                                    failover, describe_replica_count(waited_for + 1))};
    case model::BackupMode::availability:
      return {.write = write + "; fewer, down to the primary alone, while backups are away",
              .read = kReturnsLatest,
              .loss = nothing_lost_with(waited_for) +
                      "; what a primary answered alone, if its disk is lost before a backup has "
                      "caught up",
              .outage = fmt::format("{}; a primary waits {} ms for backups, then goes on alone{}",
                                    failover, chosen.alone_after_ms, kNoHeir)};
    case model::BackupMode::performance:
      break;
  }
  return {.write = "the primary has it on disk",
          .read = "the latest answered write, but for those that a takeover has lost",
          .loss = "the last writes of its primaries, which no backup had yet",
          .outage = fmt::format("{}; reads, until a lost backup is left out{}", failover, kNoHeir)};
}

Guarantees promises_of_chain(int replicas) {
  return {.write = fmt::format("all {} copies have it on disk, from the head to the tail; fewer, "
                               "down to the head alone, while the chain is closed",
                               replicas),
          .read = kReturnsLatest,
          .loss = nothing_lost_with(replicas - 1) +
                  "; what a shorter chain answered, if all its disks are lost before another copy "
                  "has caught up",
          .outage = fmt::format("the shards of which it had a copy: the chain closes {}{}",
                                kFailover, kNoHeir)};
}

Guarantees promises_of_quorums(int replicas, const model::Replication& chosen) {
  const int reads = chosen.read_quorum;
  const int writes = chosen.write_quorum;
  const std::string overlap =
      reads + writes > replicas
          ? fmt::format(
                "every write that was answered before it began, or a later one, since R + W > N "
                "({} + {} > {}), unless a fallback replica took the write or answered the read for "
                "a "
                "copy that was away: then an older value, or none; not linearizable",
                reads, writes, replicas)
          : fmt::format(
                "an older value than an answered write, also the client's own, since R + W <= N "
                "({} + {} <= {}); the replicas converge later",
                reads, writes, replicas);
  const char* const conflicts =
      chosen.conflicts == model::ConflictRule::siblings
          ? "concurrent writes are all kept, as siblings"
          : "of concurrent writes the one with the latest time stays, and the others are lost";
  const int spare = replicas - (reads > writes ? reads : writes);
  return {.write = fmt::format("{} of {} {} it on disk", writes, describe_replica_count(replicas),
                               writes == 1 ? "has" : "have"),
          .read = fmt::format("{}; {}", overlap, conflicts),
          .loss = writes == 1 ? "the writes that only it had, if its disk is lost"
                              : nothing_lost_with(writes - 1),
          .outage = spare < 0 ? "all reads or writes already, until there are more nodes"
                    : spare == 0
                        ? "reads or writes of its keys, unless another node stands in"
                        : fmt::format("nothing, while at most {} of a key {} away",
                                      describe_replica_count(spare), spare == 1 ? "is" : "are")};
}

Guarantees with_other_sites(Guarantees local, const model::Sites& sites) {
  if (sites.is_multi_leader()) {
    local.write += " at this site; other sites get it later";
    local.read = "the latest write at this site, merged with what has arrived from other sites";
    local.loss += "; the writes that no other site has yet, if this whole site is lost";
  }
  return local;
}

// The guarantees in a form that can be compared between replication kinds.
struct Strength {
  int copies = 1;        // that have an acknowledged write while all replicas are up
  int least_copies = 1;  // whichever replicas are down
  bool survives_failover = true;
  bool reads_latest = true;
};

Strength strength_of(const model::KeyspaceRecord& keyspace) {
  const model::Replication& chosen = keyspace.replication;
  const int replicas = keyspace.replicas;
  switch (chosen.kind) {
    case model::ReplicationKind::primary_backup: {
      if (chosen.mode == model::BackupMode::performance) {
        return {.survives_failover = false};
      }
      const int copies = static_cast<int>(model::backups_wanted(chosen, keyspace.replicas)) + 1;
      return {.copies = copies,
              .least_copies = chosen.mode == model::BackupMode::protection ? copies : 1};
    }
    case model::ReplicationKind::chain:
      return {.copies = replicas};
    case model::ReplicationKind::leaderless:
      return {.copies = chosen.write_quorum,
              .least_copies = chosen.write_quorum,
              .reads_latest = chosen.read_quorum + chosen.write_quorum > replicas};
    case model::ReplicationKind::consensus:
      break;
  }
  return {.copies = replicas / 2 + 1, .least_copies = replicas / 2 + 1};
}

}  // namespace

std::vector<std::string> weakened_guarantees(const model::KeyspaceRecord& before,
                                             const model::KeyspaceRecord& after) {
  const Strength was = strength_of(before);
  const Strength is = strength_of(after);
  std::vector<std::string> losses;
  if (is.copies < was.copies) {
    losses.push_back(fmt::format("a write is acknowledged with {} instead of {}",
                                 describe_replica_count(is.copies), was.copies));
  }
  if (is.least_copies < std::min(was.least_copies, is.copies)) {
    losses.push_back(
        fmt::format("while replicas are down, a write can be acknowledged with {} instead of {}",
                    describe_replica_count(is.least_copies), was.least_copies));
  }
  if (was.survives_failover && !is.survives_failover) {
    losses.emplace_back("a failover can lose acknowledged writes");
  }
  if (was.reads_latest && !is.reads_latest) {
    losses.emplace_back("a read can miss an acknowledged write, because R + W <= N");
  }
  return losses;
}

std::string session_guarantee(const model::KeyspaceRecord& keyspace) {
  const model::Replication& chosen = keyspace.replication;
  const std::string promise =
      "its own writes, nothing older than it has seen, and no write of a session without what "
      "that one had written or seen before";
  if (chosen.kind == model::ReplicationKind::leaderless) {
    const int majority = keyspace.replicas / 2 + 1;
    return fmt::format(
        "{}; for that its reads wait for {} and its writes for {} of {}, without fallback "
        "replicas, or "
        "fail",
        promise, std::max<int>(majority, chosen.read_quorum),
        std::max<int>(majority, chosen.write_quorum), describe_replica_count(keyspace.replicas));
  }
  const bool may_lose = chosen.kind == model::ReplicationKind::primary_backup &&
                        chosen.mode == model::BackupMode::performance;
  return promise + ", also after READONLY" + (may_lose ? "; but not what a takeover has lost" : "");
}

Guarantees guarantees_of(const model::KeyspaceRecord& keyspace) {
  switch (keyspace.replication.kind) {
    case model::ReplicationKind::primary_backup:
      return promises_of_backups(keyspace.replicas, keyspace.replication);
    case model::ReplicationKind::chain:
      return promises_of_chain(keyspace.replicas);
    case model::ReplicationKind::leaderless:
      return promises_of_quorums(keyspace.replicas, keyspace.replication);
    case model::ReplicationKind::consensus:
      break;
  }
  const auto voters = static_cast<int>(model::voter_count_of(keyspace));
  Guarantees promises = promises_of_consensus(voters);
  if (2 * keyspace.replicas < voters) {
    promises.loss += ", while the store keeps its objects";
    promises.outage =
        "the shards that it led, until another node has loaded their checkpoints from the store";
  }
  return with_other_sites(std::move(promises), keyspace.sites);
}

Guarantees guarantees_of(const model::KeyspaceRecord& keyspace, int voters) {
  if (std::cmp_greater_equal(voters, model::voter_count_of(keyspace))) {
    return guarantees_of(keyspace);
  }
  model::KeyspaceRecord as_it_is = keyspace;
  as_it_is.log_replicas.clear();
  as_it_is.replicas = static_cast<std::uint8_t>(voters);
  // A single replica gives the same guarantees under every log-based replication kind.
  const bool has_log = model::descriptor_of(keyspace.replication).has_shards;
  Guarantees promises = has_log && voters <= 1
                            ? with_other_sites(promises_of_consensus(1), keyspace.sites)
                            : guarantees_of(as_it_is);
  promises.write += fmt::format(" ({} wanted)", model::voter_count_of(keyspace));
  return promises;
}

}  // namespace ostraka::admin
