// Answers a pull: waits for changes, collects a bounded batch, and then reads the directory.
#include "cluster/standby/parts.h"
#include "cluster/standby/roles/role_state.h"
#include "cluster/standby/source/position_check.h"
#include "cluster/standby/source/source_job.h"
#include "codec/cluster/access.h"
#include "model/cache_lookup.h"
#include "routing/router/callback_client.h"

#include <algorithm>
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

Catalog catalog_of(const model::Directory& directory, model::KeyspaceId known_below) {
  Catalog catalog{.next_keyspace = directory.next_keyspace,
                  .unfollowed = unfollowed_keyspaces(directory)};
  for (const model::KeyspaceRecord& record : directory.keyspaces) {
    if (!can_be_followed(record)) {
      continue;
    }
    catalog.keyspaces.push_back({.record = record});
    if (record.id >= known_below && record.partition == model::Partition::range) {
      catalog.keyspaces.back().split_points = split_points_of(directory, record.id);
    }
  }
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

class PullJob final : public SourceJob {
 public:
  PullJob(const Source::Dependencies& dependencies, PullCache& cache, PairId pair,
          PullRequest request, OnDone done)
      : dependencies_(dependencies),
        cache_(cache),
        pair_(pair),
        request_(std::move(request)),
        done_(std::move(done)),
        arrived_at_(dependencies.executor.now()),
        timer_(dependencies.executor.make_timer([this] { collect(); })) {
    reply_.position = request_.after;
    timer_->arm(arrived_at_);
  }

  [[nodiscard]] std::string holdup() const override {
    return is_checking() ? check_->holdup() : SourceJob::holdup();
  }

 private:
  // A dropped part is left out. The catalog is read later, so it lacks that part too.
  base::Status open_reader() {
    const router::ShardMap& map = dependencies_.router.map();
    changes::KeyspaceStarts keyspaces;
    for (const auto& [part, copied_at] : request_.parts) {
      if (map.was_dropped(part)) {
        lacks_part_ = true;
        continue;
      }
      OSTRAKA_TRY(check_part_exists(map, part));
      for (const model::KeyspaceId keyspace : keyspaces_of_part(map.directory(), part)) {
        keyspaces[keyspace] = copied_at;
      }
    }
    if (!keyspaces.empty()) {
      if (!cache_.is_parked_at(keyspaces, request_.after)) {
        check_ = std::make_unique<PositionCheck>(
            dependencies_.executor, dependencies_.router, keyspaces, request_.after.row.timestamp,
            [this] { timer_->arm(dependencies_.executor.now()); });
      }
      reader_ = cache_.open(std::move(keyspaces), request_.after);
      reader_->advance_to(request_.wanted);
    }
    return {};
  }

  // Returns whether the batch is full.
  base::Result<bool> take_rows() {
    while (bytes_ < kPullBytesMax && changes_ < kPullChangesMax) {
      OSTRAKA_ASSIGN(const std::optional<changes::MergedRow> row, reader_->next());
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

  [[nodiscard]] bool is_checking() const {
    return check_ != nullptr && !check_->verdict().has_value();
  }

  // Returns whether the reply is due.
  base::Result<bool> advance() {
    if (reader_ == nullptr) {
      OSTRAKA_TRY(open_reader());
    }
    if (reader_ == nullptr) {
      return true;
    }
    // Not even the catalog of another history may reach the standby, which would drop keyspaces.
    if (is_checking()) {
      return false;
    }
    OSTRAKA_TRY(check_ == nullptr ? base::Status() : *check_->verdict());
    OSTRAKA_ASSIGN(const bool is_full, take_rows());
    const bool has_wanted =
        request_.wanted != 0 && reader_->position().finished_timestamp() >= request_.wanted;
    return is_full || (reader_->is_at_frontier() && (changes_ > 0 || has_wanted)) ||
           dependencies_.executor.now() >= arrived_at_ + kPullWait;
  }

  void collect() {
    const base::Result<bool> is_due = advance();
    if (!is_due.has_value() && is_due.error().code == base::ErrorCode::stale_epoch) {
      explain_unknown_part(is_due.error());
    } else if (!is_due.has_value()) {
      std::exchange(done_, nullptr)(std::unexpected(is_due.error()));
    } else if (*is_due) {
      end_batch();
    } else if (!is_checking()) {
      reader_->wait([this] { collect(); });
      timer_->arm(arrived_at_ + kPullWait);
    }
  }

  // Either this node's directory is behind, or the cluster has gone back to before the keyspace.
  void explain_unknown_part(const base::Error& stale) {
    dependencies_.directory.read([this, stale, alive = std::weak_ptr(alive_)](
                                     const base::Result<cluster::ReadDirectory>& now) {
      if (!alive.expired()) {
        const bool is_lost =
            now.has_value() && request_.parts.rbegin()->first >= now->directory.next_keyspace;
        std::exchange(done_, nullptr)(is_lost ? base::fail(base::ErrorCode::history_diverged)
                                              : std::unexpected(stale));
      }
    });
  }

  void end_batch() {
    timer_->disarm();
    if (reader_ != nullptr) {
      reply_.position = reader_->position();
      reply_.latest_event = reader_->latest_event();
      if (const std::optional<base::Instant> complete = reader_->complete_as_of()) {
        reply_.complete_offset_ms = (*complete - arrived_at_).as_milliseconds();
      }
      if (const std::optional<changes::Holdup> holdup = reader_->holdup();
          holdup.has_value() && reply_.position == request_.after) {
        reply_.holdup = holdup->to_string();
      }
      cache_.park(std::move(reader_));
    }
    lacks_part_&& request_.parts.contains(kMetaPart) ? check_meta_log() : read_settings();
  }

  // The standby drops a keyspace that the catalog lacks. After an unsafe recovery of the meta
  // shard, the keyspace may be lost instead, and the standby has its only copy. The reader finds
  // that out only when all shards answer. This is a write, because the first entry after a recovery
  // sets the start of the change log.
  void check_meta_log() {
    codec::CommandBuilder command;
    command.add(codec::CloseTimestampStep{.keyspace = address_of_part(kMetaPart)}.encode());
    client_.ask(
        std::move(command), dependencies_.executor.now() + kSettingsDeadline,
        [this](const base::Result<std::string>& results) {
          const base::Status complete = check_log_covers(
              results, std::max(request_.after.finished_timestamp(), request_.parts.at(kMetaPart)));
          complete.has_value() ? read_settings()
                               : std::exchange(done_, nullptr)(std::unexpected(complete.error()));
        });
  }

  // A switchover hurries its last pull, which must not get an older setting.
  void read_settings() {
    if (std::optional<UnshardedSettings> recent = cache_.recent_settings();
        recent.has_value() && request_.wanted == 0) {
      read_directory(*std::move(recent));
      return;
    }
    const UnshardedSettingsQuery query(dependencies_.router.map().directory());
    client_.ask(query.command(), dependencies_.executor.now() + kSettingsDeadline,
                [this, query](const base::Result<std::string>& results) {
                  base::Result<UnshardedSettings> settings = query.parse(results);
                  if (settings.has_value()) {
                    cache_.keep_settings(*settings);
                    read_directory(*std::move(settings));
                  } else {
                    std::exchange(done_, nullptr)(std::unexpected(settings.error()));
                  }
                });
  }

  void read_directory(UnshardedSettings settings) {
    settings_ = std::move(settings);
    dependencies_.directory.read([this, alive = std::weak_ptr(alive_)](
                                     const base::Result<cluster::ReadDirectory>& now) {
      if (alive.expired()) {
        return;
      }
      const base::Status added = now.has_value() ? add_catalog(*now) : std::unexpected(now.error());
      added.has_value() ? read_groups(now->directory)
                        : std::exchange(done_, nullptr)(std::unexpected(added.error()));
    });
  }

  base::Status add_catalog(const cluster::ReadDirectory& now) {
    const model::Directory& directory = now.directory;
    reply_.catalog = catalog_of(directory, request_.known_below);
    reply_.catalog.unsharded = std::move(settings_);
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

  void read_groups(const model::Directory& directory) {
    GroupStates states = group_states_of(directory, parts_of(directory));
    std::erase_if(states, [this](const auto& each) { return !has_stream(each.first); });
    if (!reply_.groups.has_value() || states.empty()) {
      std::exchange(done_, nullptr)(encode(reply_));
      return;
    }
    read_source_groups(client_, states, dependencies_.executor.now() + kSettingsDeadline,
                       [this](base::Result<SourceGroups> groups) {
                         if (groups.has_value()) {
                           reply_.groups = *std::move(groups);
                           std::exchange(done_, nullptr)(encode(reply_));
                         } else {
                           std::exchange(done_, nullptr)(std::unexpected(groups.error()));
                         }
                       });
  }

  const Source::Dependencies& dependencies_;
  PullCache& cache_;
  const PairId pair_;
  const PullRequest request_;
  OnDone done_;
  const base::Instant arrived_at_;
  std::unique_ptr<PositionCheck> check_;
  std::unique_ptr<changes::MergedReader> reader_;
  PullReply reply_;
  UnshardedSettings settings_;
  router::CallbackClient client_{dependencies_.executor, dependencies_.router};
  bool lacks_part_ = false;  // of those that the standby follows
  std::size_t bytes_ = 0;
  std::size_t changes_ = 0;
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

std::unique_ptr<SourceJob> start_pull(const Source::Dependencies& dependencies, PullCache& cache,
                                      PairId pair, PullRequest request, SourceJob::OnDone done) {
  return std::make_unique<PullJob>(dependencies, cache, pair, std::move(request), std::move(done));
}

}  // namespace ostraka::standby
