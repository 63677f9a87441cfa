#include "cluster/standby/follow/keyspace_plan.h"

#include "cluster/keyspace_settings/settings.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/standby/follow/drop_keyspaces.h"
#include "cluster/standby/follow/settings_plan.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/roles/role_state.h"
#include "codec/cluster/migration_fence.h"
#include "model/cluster_version.h"
#include "model/etcd_keyspace_id.h"
#include "model/primary_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr std::size_t kLearnedAddressesMax = 64;

// The replication factor stays even if this cluster is too small for it: the shards gain replicas
// when nodes join, and a failback must not copy a lower factor. Only protection mode has to change,
// because it does not serve without its synchronous backups. RoleState::weakened remembers it.
void fit_replication(std::size_t members, model::KeyspaceRecord& record) {
  if (!model::has_mode(record.replication, model::BackupMode::protection) ||
      model::backups_wanted(record.replication, record.replicas) < members) {
    return;
  }
  if (members > 1) {
    record.replication.synchronous = static_cast<std::uint8_t>(members - 1);
  } else {
    record.replication = {};
    record.replicas |= 1U;  // consensus needs an odd number
  }
}

// The operator's addresses stay, because those of the nodes may not be reachable from here.
void learn_addresses(const std::vector<std::string>& learned, std::vector<std::string>& known) {
  for (const std::string& address : learned) {
    if (known.size() < kLearnedAddressesMax && std::ranges::find(known, address) == known.end()) {
      known.push_back(address);
    }
  }
}

class KeyspacePlanner {
 public:
  KeyspacePlanner(const FollowerDependencies& dependencies, cluster::ReadDirectory now,
                  const Catalog& catalog)
      : dependencies_(dependencies),
        progress_(dependencies.store.progress()),
        now_(std::move(now)),
        catalog_(catalog),
        step_{.command = {},
              .parts = progress_.parts,
              .retired = progress_.retired,
              .source_next_keyspace = progress_.source_next_keyspace} {}

  base::Result<std::optional<KeyspaceStep>> plan(bool ends_drops) {
    OSTRAKA_ASSIGN(role_, decode_role_record(now_.directory.standby));
    copied_ = role_.state.copied;
    weakened_ = role_.state.weakened;
    if (role_.role != model::ClusterRole::standby || role_.pairing.pair != progress_.pair) {
      return base::fail(base::ErrorCode::stale_epoch, "this cluster's role has changed");
    }
    if (drop()) {
      return std::move(step_);
    }
    if (ends_drops) {
      replace_retired();
      return std::move(step_);
    }
    if (tag_change_ids()) {
      return std::move(step_);
    }
    for (const FollowedKeyspace& source : catalog_.keyspaces) {
      if (progress_.find_part(source.record.id) == nullptr) {
        OSTRAKA_TRY(create_or_update_pairing(source));
        return std::move(step_);
      }
    }
    if (catalog_.settings.has_value()) {
      OSTRAKA_TRY(plan_settings(now_.directory, progress_, catalog_, copied_, change_));
    }
    alter();
    step_.source_next_keyspace = catalog_.next_keyspace;
    if (!change_.empty()) {
      step_.command = cluster::change_command(now_, change_, model::kClusterVersionStandby);
    } else if (step_.source_next_keyspace == progress_.source_next_keyspace) {
      return std::nullopt;
    }
    return std::move(step_);
  }

 private:
  [[nodiscard]] const model::KeyspaceRecord* local(model::KeyspaceId id) const {
    const std::vector<model::KeyspaceRecord>& keyspaces = now_.directory.keyspaces;
    const auto found = std::ranges::lower_bound(keyspaces, id, {}, &model::KeyspaceRecord::id);
    return found == keyspaces.end() || found->id != id ? nullptr : &*found;
  }

  [[nodiscard]] bool must_retire(const PartProgress& part) const {
    return progress_.is_consistent && part.state == PartState::visible &&
           local(part.local) != nullptr &&
           dependencies_.cluster_version() >= model::kClusterVersionCompleteStandby;
  }

  // Precedes the first copy, so that the standby issues no ID that the primary could have issued.
  bool tag_change_ids() {
    model::SettingsRecord own = now_.directory.settings;
    if (!catalog_.settings.has_value() ||
        dependencies_.cluster_version() < kClusterVersionStandbyParameters ||
        !plan_id_tag(*catalog_.settings, progress_.pair, own)) {
      return false;
    }
    change_.put(own);
    step_.command = cluster::change_command(now_, change_, model::kClusterVersionStandby);
    return true;
  }

  // Comes first, because a new keyspace may have the name of a dropped one.
  bool drop() {
    std::vector<model::KeyspaceId> dropped = progress_.discarded;
    std::erase_if(step_.parts, [&](const PartProgress& part) {
      const bool is_gone = part.source != kMetaPart &&
                           (catalog_.find(part.source) == nullptr || local(part.local) == nullptr);
      if (is_gone && must_retire(part)) {
        step_.retired.push_back({.local = part.local, .applied = progress_.applied});
      } else if (is_gone) {
        dropped.push_back(part.local);
      }
      return is_gone;
    });
    if (dropped.empty() && step_.parts.size() == progress_.parts.size()) {
      return false;
    }
    drop_now(dropped);
    return true;
  }

  void replace_retired() {
    for (PartProgress& part : step_.parts) {
      if (std::exchange(part.state, PartState::visible) != PartState::visible) {
        model::KeyspaceRecord record = *local(part.local);
        record.name = catalog_.find(part.source)->record.name;
        record.database = catalog_.find(part.source)->record.database;
        change_.put(record);
      }
    }
    std::vector<model::KeyspaceId> dropped;
    for (const RetiredPart& part : std::exchange(step_.retired, {})) {
      dropped.push_back(part.local);
    }
    drop_now(dropped);
  }

  void drop_now(const std::vector<model::KeyspaceId>& dropped) {
    for (const model::KeyspaceId id : dropped) {
      if (const model::KeyspaceRecord* const record = local(id)) {
        step_.description += fmt::format(
            "{} '{}'", step_.description.empty() ? "dropped keyspace" : ",", record->name);
      }
    }
    update_pairing();
    if (!dropped.empty() || !change_.empty()) {
      step_.command = drop_keyspaces_command(now_, dropped, change_);
    }
  }

  // While a retired part has its name or number, a new keyspace is copied under provisional ones.
  base::Status avoid_collision(model::KeyspaceRecord& record) const {
    bool collides = false;
    for (const model::KeyspaceRecord& other : now_.directory.keyspaces) {
      if (other.name != record.name && other.database != record.database) {
        continue;
      }
      if (progress_.retired.empty() || !can_be_followed(other)) {
        return base::fail(
            base::ErrorCode::already_exists,
            fmt::format("the local keyspace '{}' has the name or number of the primary's keyspace "
                        "'{}': drop the local keyspace",
                        other.name, record.name));
      }
      collides = true;
    }
    if (!collides) {
      return {};
    }
    record.name = fmt::format("{:.40}.incoming-{}", record.name, record.id.value());
    record.database = 0;
    return cluster::assign_database(now_.directory, record);
  }

  // A standby that cannot create a keyspace must still learn the mode, which an exclusion checks.
  base::Status create_or_update_pairing(const FollowedKeyspace& source) {
    const base::Status created = create(source);
    if (created.has_value()) {
      return {};
    }
    update_pairing();
    if (change_.empty()) {
      return base::fail(created.error().code,
                        created.error().context + exclusion_advice(source.record.name));
    }
    step_.command = cluster::change_command(now_, change_, model::kClusterVersionStandby);
    return {};
  }

  base::Status create(const FollowedKeyspace& source) {
    cluster::KeyspaceDefinition definition = copy_definition(source, dependencies_.member_count());
    OSTRAKA_TRY(avoid_collision(definition.record));
    OSTRAKA_TRY(cluster::check_store_exists(now_.directory, source.record));
    OSTRAKA_ASSIGN(const auto members,
                   dependencies_.choose_initial_members(now_.directory, definition.record,
                                                        definition.split_points.size() + 1));
    const cluster::NewKeyspace added = cluster::add_keyspace(now_.directory, definition, members);
    change_.put(added.record);
    for (const model::ShardRecord& shard : added.shards) {
      change_.put(shard);
    }
    note_weakening(source.record, added.record);
    step_.parts.push_back({.source = source.record.id, .local = added.record.id});
    std::ranges::sort(step_.parts, {}, &PartProgress::source);
    step_.description = fmt::format("created keyspace '{}'", added.record.name);
    update_pairing();
    step_.command = cluster::change_command(now_, change_, model::kClusterVersionStandby);
    return {};
  }

  void note_weakening(const model::KeyspaceRecord& source, const model::KeyspaceRecord& copy) {
    std::erase_if(weakened_, [this](const auto& each) { return local(each.first) == nullptr; });
    if (copy.replication != source.replication &&
        dependencies_.cluster_version() >= kClusterVersionWeakenedKeyspaces) {
      weakened_[copy.id] = {.wanted_synchronous = source.replication.synchronous,
                            .wanted_replicas = source.replicas,
                            .synchronous = copy.replication.synchronous,
                            .replicas = copy.replicas};
    }
  }

  void alter() {
    for (const PartProgress& part : step_.parts) {
      if (part.source == kMetaPart) {
        continue;
      }
      const model::KeyspaceRecord& record = *local(part.local);
      const model::KeyspaceRecord followed =
          with_followed_settings(record, catalog_.find(part.source)->record);
      if (followed != record) {
        change_.put(followed);
      }
    }
    update_pairing();
  }

  void update_pairing() {
    RoleRecord role = role_;
    role.state.copied = copied_;
    role.state.weakened = weakened_;
    Pairing& wanted = role.pairing;
    wanted.retention_ms = catalog_.pairing.retention_ms;
    wanted.sync = catalog_.pairing.sync;
    wanted.sync_epoch = catalog_.pairing.sync_epoch;
    wanted.lock = catalog_.pairing.lock;
    learn_addresses(catalog_.addresses, wanted.peer_addresses);
    wanted.loading.clear();
    for (const PartProgress& part : step_.parts) {
      if (part.state != PartState::visible) {
        wanted.loading.push_back(part.local);
      }
    }
    // A retired part can be read until the other parts advance, which they do after all copies.
    const bool is_copying = std::ranges::any_of(catalog_.keyspaces, [this](const auto& source) {
      const PartProgress* const part = progress_.find_part(source.record.id);
      return part == nullptr || part->state < PartState::copied;
    });
    for (const RetiredPart& part : step_.retired) {
      if (!is_copying || part.applied != progress_.applied) {
        wanted.loading.push_back(part.local);
      }
    }
    std::ranges::sort(wanted.loading);
    if (role != role_) {
      change_.put(encode(role));
    }
  }

  const FollowerDependencies& dependencies_;
  const Progress& progress_;
  cluster::ReadDirectory now_;
  const Catalog& catalog_;
  RoleRecord role_;
  std::vector<std::uint64_t> copied_;
  std::map<model::KeyspaceId, WeakenedKeyspace> weakened_;
  cluster::DirectoryChange change_;
  KeyspaceStep step_;
};

}  // namespace

cluster::KeyspaceDefinition copy_definition(const FollowedKeyspace& source, std::size_t members) {
  // An etcd keyspace that waits for a restore must wait here too, until its rows say otherwise.
  cluster::KeyspaceDefinition definition{.record = source.record,
                                         .split_points = {},
                                         .is_for_restore = model::starts_closed(source.record.id)};
  model::KeyspaceRecord& record = definition.record;
  record.replicas = static_cast<std::uint8_t>(model::voter_count_of(record));  // all full ones
  model::KeyspaceRecord defaults;
  defaults.spread = cluster::usual_spread();
  cluster::keyspace_settings::copy(cluster::keyspace_settings::Standby::own, defaults, record);
  record.phase = model::MigrationPhase::serving;
  // The last step of a resharding makes the meta shard refuse the database. This starts it.
  record.progress = record.database < router::kDefaultDatabases
                        ? codec::encode_progress(codec::MigrationProgress())
                        : std::string();
  fit_replication(members, record);
  definition.split_points = record.partition == model::Partition::range
                                ? source.split_points
                                : cluster::slot_split_points(cluster::usual_shard_count(members));
  return definition;
}

base::Result<std::optional<KeyspaceStep>> next_keyspace_step(
    const FollowerDependencies& dependencies, cluster::ReadDirectory now, const Catalog& catalog,
    bool ends_drops) {
  return KeyspacePlanner(dependencies, std::move(now), catalog).plan(ends_drops);
}

std::string exclusion_advice(const std::string& keyspace) {
  return fmt::format(
      "; in asynchronous mode, 'ostraka standby exclude {}' on the standby continues without that "
      "keyspace",
      keyspace);
}

}  // namespace ostraka::standby
