// Answers a pull: waits for changes, collects a bounded batch, and then reads the directory.
#include "cluster/migration/migration_records.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/roles/role_state.h"
#include "cluster/standby/source/handlers.h"
#include "cluster/standby/source/position_check.h"
#include "codec/cluster/access.h"
#include "model/cache_lookup.h"
#include "port/task/wait.h"
#include "routing/router/shard_client.h"

#include <algorithm>
#include <set>
#include <utility>

namespace ostraka::standby {
namespace {

// Large enough that one pull per round trip carries more than a standby can apply.
constexpr std::size_t kPullBytesMax = std::size_t{4} << 20;
constexpr std::size_t kPullChangesMax = 32'768;
// Also the delay until a standby learns of a new keyspace, and the lag that an idle pair reports.
constexpr base::Duration kPullWait = base::Duration::milliseconds(250);
constexpr base::Duration kSettingsDeadline = base::Duration::seconds(2);
constexpr std::size_t kSentSplitPointsMax = 255;

std::vector<std::string> split_points_of(const model::Directory& directory,
                                         model::KeyspaceId keyspace) {
  std::vector<std::string> all;
  for (const model::ShardRecord& shard : directory.shards) {
    if (shard.bounds.keyspace == keyspace && !shard.expected && !shard.merged &&
        !shard.bounds.lower.empty()) {
      all.push_back(shard.bounds.lower);
    }
  }
  const std::size_t stride = (all.size() / (kSentSplitPointsMax + 1)) + 1;
  std::vector<std::string> chosen;
  for (std::size_t i = stride - 1; i < all.size(); i += stride) {
    chosen.push_back(std::move(all[i]));
  }
  return chosen;
}

// A standby gets the protection mode that this cluster was too small for, unless an operator has
// chosen another replication since.
void restore_protection(const RoleState& state, model::KeyspaceRecord& record) {
  const auto found = state.weakened.find(record.id);
  if (found == state.weakened.end()) {
    return;
  }
  const WeakenedKeyspace& weakened = found->second;
  model::Replication wanted{.kind = model::ReplicationKind::primary_backup,
                            .mode = model::BackupMode::protection,
                            .synchronous = weakened.synchronous};
  if (record.replicas == weakened.replicas &&
      record.replication == (weakened.synchronous == 0 ? model::Replication() : wanted) &&
      record.log_replicas.empty()) {
    wanted.synchronous = weakened.wanted_synchronous;
    record.replication = wanted;
    record.replicas = weakened.wanted_replicas;
  }
}

Catalog catalog_of(const model::Directory& directory, const RoleState& state,
                   model::KeyspaceId known_below) {
  Catalog catalog{.next_keyspace = directory.next_keyspace,
                  .unfollowed = unfollowed_keyspaces(directory)};
  for (const model::KeyspaceRecord& record : directory.keyspaces) {
    if (!can_be_followed(record) || is_hidden(record)) {
      continue;
    }
    FollowedKeyspace& followed = catalog.keyspaces.emplace_back(FollowedKeyspace{.record = record});
    restore_protection(state, followed.record);
    followed.record.id = lineage_of(record);
    if (cluster::is_converting(record)) {
      followed.record.phase = model::MigrationPhase::serving;
      followed.record.progress.clear();
    }
    followed.record.succession = {};  // a standby of an older release could not read it
    if (followed.record.id >= known_below && record.partition == model::Partition::range) {
      followed.split_points = split_points_of(directory, record.id);
    }
  }
  std::ranges::sort(catalog.keyspaces, {}, [](const auto& each) { return each.record.id; });
  return catalog;
}

base::Result<ClientSettings> client_settings_of(const model::Directory& directory) {
  OSTRAKA_ASSIGN(codec::Access access, codec::access_of(directory));
  OSTRAKA_ASSIGN(RoleRecord record, decode_role_record(directory.standby));
  ClientSettings settings{.users = std::move(access.users),
                          .generations = std::move(access.generations),
                          .copied = std::move(record.state.copied)};
  // It belongs with the password of each cluster's nodes, and often secures the link itself.
  settings.users.erase("default");
  for (const model::CacheRecord& cache : directory.caches) {
    if (const model::KeyspaceRecord* const keyspace = model::keyspace_of(directory, cache.id)) {
      settings.limits[keyspace->database] = cache.limit;
    } else if (!model::is_partitioned(cache.id.keyspace)) {
      settings.limits[cache.id.keyspace.value() - 1] = cache.limit;
    }
  }
  return settings;
}

base::Status check_log_covers(const base::Result<std::string>& results, codec::Timestamp after) {
  OSTRAKA_TRY(results);
  const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(*results);
  if (!status.has_value()) {
    return base::fail(base::ErrorCode::malformed, "the status of the meta shard's change log");
  }
  if (status->retention_ms == 0 || status->complete_after > after) {
    return base::fail(base::ErrorCode::cursor_too_old);
  }
  return {};
}

class Pull {
 public:
  Pull(const Source::Dependencies& dependencies, PullCache& cache, PairId pair, PullRequest request)
      : dependencies_(dependencies), cache_(cache), pair_(pair), request_(std::move(request)) {}

  port::Task<base::Result<std::string>> answer(std::string* blocker) {
    const base::Status collected = co_await collect_changes(blocker);
    if (!collected.has_value() && collected.error().code == base::ErrorCode::stale_epoch) {
      OSTRAKA_CO_TRY(co_await check_no_part_is_lost());
    }
    if (!collected.has_value() && (collected.error().code == base::ErrorCode::cursor_too_old ||
                                   collected.error().code == base::ErrorCode::history_diverged)) {
      OSTRAKA_CO_TRY(co_await check_no_part_was_replaced());
    }
    OSTRAKA_CO_TRY(collected);
    if (!gone_parts_.empty() && request_.parts.contains(kMetaPart)) {
      OSTRAKA_CO_TRY(co_await check_meta_log());
    }
    OSTRAKA_CO_ASSIGN(UnshardedSettings settings, co_await read_settings());
    OSTRAKA_CO_ASSIGN(const cluster::ReadDirectory now, co_await dependencies_.directory.read());
    OSTRAKA_CO_TRY(add_catalog(now, std::move(settings)));
    if (reply_.groups.has_value()) {
      OSTRAKA_CO_ASSIGN(reply_.groups, co_await read_groups(&now.directory));
    }
    co_return encode(reply_);
  }

 private:
  port::Task<base::Status> collect_changes(std::string* blocker) {
    OSTRAKA_CO_ASSIGN(const changes::KeyspaceStarts keyspaces, choose_keyspaces());
    if (keyspaces.empty()) {
      co_return {};
    }
    const bool is_checked = cache_.is_parked_at(keyspaces, request_.after);
    port::Condition progressed;
    std::unique_ptr<changes::MergedReader> reader = cache_.open(keyspaces, request_.after);
    reader->advance_to(request_.wanted);
    // Not even the catalog of another history may reach the standby, which would drop keyspaces.
    if (!is_checked) {
      OSTRAKA_CO_TRY(co_await check_position(&dependencies_.router, keyspaces,
                                             request_.after.row.timestamp, blocker));
    }
    while (true) {
      OSTRAKA_CO_ASSIGN(const bool is_full, take_rows(*reader));
      if (is_full || is_reply_due(*reader)) {
        break;
      }
      reader->wait([&progressed] { progressed.notify_all(); });
      co_await progressed.wait(arrived_at_ + kPullWait);
    }
    add_position(*reader);
    cache_.park(std::move(reader));
    co_return {};
  }

  // A dropped part is left out. The catalog is read later, so it lacks that part too.
  base::Result<changes::KeyspaceStarts> choose_keyspaces() {
    const router::ShardMap& map = dependencies_.router.map();
    changes::KeyspaceStarts keyspaces;
    for (const auto& [part, copied_at] : request_.parts) {
      if (is_part_gone(map.directory(), part)) {
        gone_parts_.insert(part);
        continue;
      }
      OSTRAKA_TRY(check_part_exists(map, part));
      for (const model::KeyspaceId keyspace : keyspaces_of_part(map.directory(), part)) {
        keyspaces[keyspace] = copied_at;
      }
    }
    return keyspaces;
  }

  // Returns whether the batch is full.
  base::Result<bool> take_rows(changes::MergedReader& reader) {
    while (bytes_ < kPullBytesMax && changes_ < kPullChangesMax) {
      OSTRAKA_ASSIGN(const std::optional<changes::MergedRow> row, reader.next());
      if (!row.has_value()) {
        return false;
      }
      OSTRAKA_ASSIGN(const std::size_t count,
                     append_to_segments(reply_.segments, row->id.keyspace, row->id.row.timestamp,
                                        *row->changes));
      changes_ += count;
      bytes_ += row->changes->size();
    }
    return true;
  }

  [[nodiscard]] bool is_reply_due(const changes::MergedReader& reader) const {
    const bool has_wanted =
        request_.wanted != 0 && reader.position().finished_timestamp() >= request_.wanted;
    return (reader.is_at_frontier() && (changes_ > 0 || has_wanted)) ||
           dependencies_.executor.now() >= arrived_at_ + kPullWait;
  }

  void add_position(const changes::MergedReader& reader) {
    reply_.position = reader.position();
    reply_.latest_event = reader.latest_event();
    if (const std::optional<base::Instant> complete = reader.complete_as_of()) {
      reply_.complete_offset_ms = (*complete - arrived_at_).as_milliseconds();
    }
    if (const std::optional<changes::Holdup> holdup = reader.holdup();
        holdup.has_value() && reply_.position == request_.after) {
      reply_.holdup = holdup->to_string();
    }
  }

  // This node does not know a part. Either its directory is behind, or the cluster has gone back to
  // before the keyspace.
  port::Task<base::Status> check_no_part_is_lost() {
    const base::Result<cluster::ReadDirectory> now = co_await dependencies_.directory.read();
    if (now.has_value() && request_.parts.rbegin()->first >= now->directory.next_keyspace) {
      co_return base::fail(base::ErrorCode::history_diverged);
    }
    co_return {};
  }

  // A replacement restarts change logs and brings other timelines, which would stop the standby.
  // The next pull leaves the part out, so that the standby copies only that keyspace again.
  port::Task<base::Status> check_no_part_was_replaced() {
    OSTRAKA_CO_ASSIGN(const cluster::ReadDirectory now, co_await dependencies_.directory.read());
    for (const auto& [part, copied_at] : request_.parts) {
      if (is_part_gone(now.directory, part) && !gone_parts_.contains(part)) {
        co_return base::fail(base::ErrorCode::stale_epoch, "a keyspace was replaced");
      }
    }
    co_return {};
  }

  // The standby drops a keyspace that the catalog lacks. After an unsafe recovery of the meta
  // shard, the keyspace may be lost instead, and the standby has its only copy. The reader finds
  // that out only when all shards answer. This is a write, because the first entry after a recovery
  // sets the start of the change log.
  port::Task<base::Status> check_meta_log() {
    const codec::CloseTimestampStep step{.keyspace = address_of_part(kMetaPart)};
    const base::Result<std::string> results = co_await client_.call(step.encode(), call_deadline());
    co_return check_log_covers(
        results, std::max(request_.after.finished_timestamp(), request_.parts.at(kMetaPart)));
  }

  // A switchover hurries its last pull, which must not get an older setting.
  port::Task<base::Result<UnshardedSettings>> read_settings() {
    if (std::optional<UnshardedSettings> recent = cache_.recent_settings();
        recent.has_value() && request_.wanted == 0) {
      co_return *std::move(recent);
    }
    const UnshardedSettingsQuery query(dependencies_.router.map().directory());
    OSTRAKA_CO_ASSIGN(UnshardedSettings settings,
                      query.parse(co_await client_.call(query.command(), call_deadline())));
    cache_.keep_settings(settings);
    co_return settings;
  }

  base::Status add_catalog(const cluster::ReadDirectory& now, UnshardedSettings settings) {
    const model::Directory& directory = now.directory;
    OSTRAKA_ASSIGN(const RoleRecord role, decode_role_record(directory.standby));
    reply_.catalog = catalog_of(directory, role.state, request_.known_below);
    reply_.catalog.unsharded = std::move(settings);
    OSTRAKA_ASSIGN(reply_.catalog.pairing, pairing_for_standby(directory, pair_));
    reply_.catalog.pairing.role_state.clear();  // may be large, and the standby does not use it
    if (dependencies_.addresses != nullptr) {
      reply_.catalog.addresses = dependencies_.addresses();
    }
    if (request_.known_settings.has_value()) {
      reply_.groups.emplace();
      reply_.directory_version = now.version;
      if (request_.known_settings != now.version) {
        OSTRAKA_ASSIGN(reply_.catalog.settings, client_settings_of(directory));
        if (request_.wants_parameters) {
          reply_.catalog.settings->parameters = directory.settings.parameters;
        }
      }
    }
    return {};
  }

  [[nodiscard]] bool has_stream(model::KeyspaceId keyspace) const {
    if (const FollowedKeyspace* const sharded = reply_.catalog.find(keyspace)) {
      return sharded->record.changes_ms != 0;
    }
    const auto& unsharded = reply_.catalog.unsharded.changes_ms;
    return unsharded.contains(keyspace) && unsharded.at(keyspace) != 0;
  }

  port::Task<base::Result<SourceGroups>> read_groups(const model::Directory* directory) {
    GroupStates states;
    for (const auto& [keyspace, state] : group_states_of(*directory, parts_of(*directory))) {
      if (const model::KeyspaceId lineage = lineage_of_part(*directory, keyspace);
          has_stream(lineage)) {
        states.try_emplace(lineage, state);
      }
    }
    if (states.empty()) {
      co_return SourceGroups();
    }
    co_return co_await read_source_groups(client_, std::move(states), call_deadline());
  }

  [[nodiscard]] base::Instant call_deadline() const {
    return dependencies_.executor.now() + kSettingsDeadline;
  }

  const Source::Dependencies& dependencies_;
  PullCache& cache_;
  const PairId pair_;
  const PullRequest request_;
  const base::Instant arrived_at_ = dependencies_.executor.now();
  const router::ShardClient client_{dependencies_.router};
  PullReply reply_{.position = request_.after};
  std::set<model::KeyspaceId> gone_parts_;  // of those that the standby follows
  std::size_t bytes_ = 0;
  std::size_t changes_ = 0;
};

}  // namespace

port::Task<base::Result<std::string>> answer_pull(const Source::Dependencies* dependencies,
                                                  PullCache* cache, PairId pair,
                                                  PullRequest request, std::string* blocker) {
  Pull pull(*dependencies, *cache, pair, std::move(request));
  co_return co_await pull.answer(blocker);
}

}  // namespace ostraka::standby
