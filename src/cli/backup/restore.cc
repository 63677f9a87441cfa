#include "cli/backup/restore.h"

#include "base/hash.h"
#include "cli/backup/backup_report.h"
#include "cli/backup/etcd_loader.h"
#include "cli/backup/point_rows.h"
#include "cli/backup/restore_caches.h"
#include "cli/backup/restore_clients.h"
#include "cli/backup/restore_closure.h"
#include "cli/backup/restore_etcd.h"
#include "cli/backup/restore_keyspaces.h"
#include "cli/backup/restore_outcome.h"
#include "cli/commands.h"
#include "cli/migrate/load/key_loader.h"
#include "cli/migrate/load/rejections.h"
#include "cli/migrate/load/value_assembler.h"
#include "codec/cluster/position.h"
#include "codec/leaderless/backup_rows.h"
#include "codec/resp/resp_number.h"
#include "gateway/resp/backup/backup_keys.h"
#include "gateway/resp/script/stored_code.h"
#include "gateway/resp/server_info.h"
#include "port/chunk_store_keys.h"
#include "storage/backup/part_engine.h"
#include "storage/backup/settings.h"
#include "storage/kv/dump.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace ostraka::cli {
namespace {

// The data written between two progress markers. Each key adds a fixed overhead to its size.
constexpr std::uint64_t kBytesBetweenNotes = std::uint64_t{8} << 20;
constexpr std::uint64_t kBytesOfAnyKey = 400;

class Restore {
 public:
  Restore(port::FileSystem& files, BackupClient& client, console::Progress& progress,
          const RestoreOptions& options)
      : files_(files), client_(client), progress_(progress), options_(options) {}

  base::Status choose(const backup::Folder& folder, std::uint32_t number) {
    OSTRAKA_ASSIGN(chain_, folder.chain(number));
    timestamp_ = backup::timestamp_of(point(), options_.request);
    OSTRAKA_ASSIGN(meta_shard_,
                   open(std::nullopt, backup::meta_shard_timestamp_of(point(), options_.request)));
    OSTRAKA_ASSIGN(const model::Directory directory, directory_in(*meta_shard_.dump));
    OSTRAKA_ASSIGN(plan_, backup::plan_restore(point(), directory, options_.request));
    OSTRAKA_TRY(read_size_limits(*meta_shard_.dump, plan_));
    for (backup::RestoredDatabase& restored : plan_) {
      if (!restored.keyspace.has_value()) {
        OSTRAKA_ASSIGN(const backup::Settings settings, backup::read_settings(files_, point()));
        restored.changes_ms = settings.changes_ms.at(restored.database);
      }
    }
    OSTRAKA_TRY(options_.new_name.empty() ? base::Status()
                                          : keyspaces_.rename(plan_.front(), options_.new_name));
    std::string what = fmt::format("{} {} {}", point().cluster, point().timestamp, timestamp_);
    for (const backup::RestoredDatabase& restored : plan_) {
      what += fmt::format(" {}", restored.database);
    }
    // Two keyspaces may be restored under the same name, one after the other.
    if (!options_.new_name.empty()) {
      what += fmt::format(" from {}", plan_.front().keyspace->id.value());
    }
    name_ = fmt::format("{:016x} ", base::hash64(what));
    for (const backup::RestoredDatabase& restored : plan_) {
      if (is_etcd(restored)) {
        OSTRAKA_ASSIGN(const OpenPart part, open(restored.keyspace, timestamp_));
        OSTRAKA_ASSIGN(etcd_has_auth_[restored.database],
                       check_etcd_backup(*part.dump, *restored.keyspace));
        OSTRAKA_ASSIGN(etcd_revisions_[restored.database],
                       newest_etcd_revisions(files_, folder, *restored.keyspace));
      }
    }
    return {};
  }

  // False if the data has been flushed since, which abandons a restore.
  bool has_written(std::string_view note) {
    return read_note(note) && (!check_target().has_value() || !with_keys_.empty() ||
                               done_.first == kAfterAllDatabases);
  }

  base::Status check_addresses() {
    // The newest users even with --at, so that a revoked password does not return.
    OSTRAKA_ASSIGN(const OpenPart newest, open(std::nullopt, point().timestamp));
    OSTRAKA_TRY(clients_.read(*newest.dump, plan_));
    return keyspaces_.check(plan_, meta_shard_history_ms());
  }

  // The target must be empty, unless this same restore was interrupted there.
  base::Status check_target() {
    OSTRAKA_TRY(closure_.read());
    OSTRAKA_ASSIGN(const auto there, client_.keyspaces(0));
    if (options_.request.is_for_all()) {
      keyspaces_.find_chunk_stores(plan_);
    }
    std::set<std::uint32_t> databases;
    for (std::uint32_t database = 0; database < backup::kMetaShardDatabases; ++database) {
      databases.insert(database);
    }
    OSTRAKA_ASSIGN(const client::Reply note, client_.call({kBackupCommand, "RESTORING"}));
    note_ = note.text;
    const bool goes_on = read_note(note.text);
    for (const model::KeyspaceRecord& keyspace : there) {
      if (is_etcd(keyspace)) {
        OSTRAKA_TRY(check_etcd_target(keyspace, goes_on));
      } else if (!is_hidden(keyspace)) {
        databases.insert(keyspace.database);
      }
    }
    for (const std::uint32_t database : databases) {
      const auto planned = std::ranges::find(plan_, database, &backup::RestoredDatabase::database);
      if (!options_.request.is_for_all() && (planned == plan_.end() || is_etcd(*planned))) {
        continue;
      }
      OSTRAKA_ASSIGN(const bool is_used, keyspaces_.has_keys(database));
      if (!is_used) {
        continue;
      }
      // A marker precedes a database's first key.
      if (!goes_on || database > furthest_ ||
          (database > done_.first && !closure_.was_closed(database))) {
        return base::fail(
            base::ErrorCode::already_exists,
            fmt::format("the cluster is not empty: database {} has keys{}", database,
                        note.text.empty() ? ""
                                          : ", possibly from a different interrupted restore, or "
                                            "from one whose point is gone ('ostraka backup "
                                            "abandon' deletes them)"));
      }
      with_keys_.insert(database);
    }
    return check_size_limits(client_, plan_);
  }

  // Verifies only the files that this restore needs; other files may be damaged.
  base::Status verify() {
    std::set<model::KeyspaceId> needed;
    for (const backup::RestoredDatabase& restored : plan_) {
      needed.insert(restored.keyspace.has_value() ? restored.keyspace->id : backup::kMetaShardPart);
    }
    if (options_.request.is_for_all()) {
      needed.insert(backup::kMetaShardPart);
    }
    return verify_parts(files_, chain_, needed);
  }

  // Verifying may take hours, so the targets are closed before it.
  base::Status begin() {
    std::vector<std::uint32_t> databases;
    // Nodes may reach their own chunk store through a load balancer, so they must stay ready.
    bool is_whole = options_.request.is_for_all() && keyspaces_.chunk_stores().empty();
    for (const backup::RestoredDatabase& restored : plan_) {
      const std::uint32_t number = restored.database;
      const bool is_in_service =
          with_keys_.contains(number) && number < done_.first && !closure_.was_closed(number);
      is_whole = is_whole && !is_in_service;
      if (!is_in_service && !is_etcd(restored)) {
        databases.push_back(number);
      }
    }
    for (const std::uint32_t number : keyspaces_.chunk_stores()) {
      databases.push_back(chunk_store::kServesStoreKeys + number);
    }
    if (is_whole) {
      databases.push_back(gateway::resp::kWholeClusterIsClosed);
    }
    OSTRAKA_TRY(closure_.close(std::move(databases), note_));
    OSTRAKA_TRY(check_target());  // again, now that no client writes
    for (const backup::RestoredDatabase& restored : plan_) {
      OSTRAKA_TRY(begin_etcd(restored));
    }
    return {};
  }

  // Before the first write. An etcd keyspace cannot be opened again without a load.
  void give_up() {
    if (etcd_loaders_.empty()) {
      closure_.undo();
    } else {
      print_error("the targets stay closed to clients until a restore finishes or is abandoned");
    }
  }

  base::Status write() {
    if (!with_keys_.empty() || !finished_etcd_.empty()) {
      print_error(fmt::format("resuming the interrupted restore of point {}", point().number));
    }
    // Create all keyspaces first, so that a rejection does not come after hours of loading.
    OSTRAKA_TRY(make_keyspaces());
    for (const backup::RestoredDatabase& restored : plan_) {
      OSTRAKA_TRY(is_etcd(restored) ? base::Status() : load(restored));
    }
    if (options_.request.is_for_all()) {
      OSTRAKA_TRY(load_code());
    }
    OSTRAKA_TRY(load_etcd_keyspaces());
    OSTRAKA_TRY(keyspaces_.apply_late_settings(plan_, meta_shard_history_ms()));
    if (refusals_.count() > 0) {
      return base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format(
              "the cluster rejected {} writes ('ostraka backup abandon --keep-keys' accepts that)",
              refusals_.count()));
    }
    progress_.end();
    OSTRAKA_TRY(clients_.write());
    OSTRAKA_TRY(closure_.check());
    // A run that resumes after the databases were opened must not overwrite the keys of clients.
    OSTRAKA_TRY(write_note(kAfterAllDatabases, 0));
    OSTRAKA_TRY(closure_.open());
    OSTRAKA_TRY(client_.call({kBackupCommand, "RESTORING", ""}));
    if (base::Status last = clients_.write_default_user(); !last.has_value()) {
      static_cast<void>(write_note(kAfterAllDatabases, 0));  // if it may, the next run resumes
      return last;
    }
    fmt::print("restored point {} as of {}: {} keys, already expired: {}, function libraries: {}\n",
               point().number, backup::format_timestamp(timestamp_), keys_ - expired_, expired_,
               libraries_);
    print_omissions(point());
    if (!options_.new_name.empty()) {
      OSTRAKA_ASSIGN(const auto there, keyspaces_.find(plan_.front()));
      fmt::print("the data is in {}\n", backup::name_of(there.value_or(*plan_.front().keyspace)));
    }
    for (const backup::RestoredDatabase& restored : plan_) {
      if (restored.keyspace.has_value() && restored.keyspace->sites.is_multi_leader()) {
        fmt::print(
            "{} was multi-leader: its visible values are restored, and it is linked to other sites "
            "only if you created it before the restore\n",
            backup::name_of(*restored.keyspace));
      }
    }
    return {};
  }

 private:
  // The progress of one database.
  struct Loading {
    std::uint32_t database = 0;
    std::uint64_t keys = 0;
    std::uint64_t unnoted = kBytesBetweenNotes;
    std::optional<std::uint64_t> sent = std::nullopt;  // keys at the last send_all()
  };

  [[nodiscard]] const backup::Manifest& point() const { return chain_.front(); }
  // Databases 0 to 15 share this setting. A partial restore leaves it alone, because the other
  // databases may be in use.
  [[nodiscard]] std::uint64_t meta_shard_history_ms() const {
    return options_.request.is_for_all() ? point().parts.front().keyspace.history_ms : 0;
  }

  base::Result<OpenPart> open(const std::optional<model::KeyspaceRecord>& keyspace,
                              codec::Timestamp timestamp) {
    return open_part_at(files_, chain_, keyspace, timestamp);
  }

  // Whether the progress marker is this restore's.
  bool read_note(std::string_view note) {
    const std::optional<RestorePosition> position = position_in_marker(note);
    if (!note.starts_with(name_) || !position.has_value()) {
      return false;
    }
    done_ = {position->database, position->keys};
    furthest_ = position->furthest;
    return true;
  }

  // The position stops advancing after a rejected write, so that the next run retries that write.
  base::Status write_note(std::uint32_t database, std::uint64_t keys) {
    if (refusals_.count() == 0) {
      noted_ = {database, keys};
    }
    furthest_ = std::max<std::uint64_t>(furthest_, database);
    OSTRAKA_TRY(
        client_.call({kBackupCommand, "RESTORING",
                      fmt::format("{}{} {} {}", name_, noted_.first, noted_.second, furthest_)}));
    return {};
  }

  [[nodiscard]] std::uint64_t etcd_load_id(const std::string& keyspace) const {
    return base::hash64(name_ + keyspace) | 1;
  }

  base::Status check_etcd_target(const model::KeyspaceRecord& keyspace, bool goes_on) {
    const bool is_planned = std::ranges::any_of(plan_, [&keyspace](const auto& restored) {
      return is_etcd(restored) && restored.keyspace->name == keyspace.name;
    });
    if (!is_planned && !options_.request.is_for_all()) {
      return {};
    }
    OSTRAKA_ASSIGN(const etcd::StoreStatus status, etcd_status(client_, keyspace.id));
    if (goes_on && !status.is_loading && status.load_id == etcd_load_id(keyspace.name)) {
      finished_etcd_.insert(keyspace.name);
    } else if (is_in_use(status)) {
      return base::fail(
          base::ErrorCode::already_exists,
          fmt::format("the cluster is not empty: etcd keyspace '{}' has {} keys and {} leases",
                      keyspace.name, status.key_count, status.lease_count));
    }
    return {};
  }

  // Begins the load of an etcd keyspace, if it exists. That closes a keyspace that the restore has
  // not created: its clients would take it for complete and empty.
  base::Status begin_etcd(const backup::RestoredDatabase& restored) {
    if (!is_etcd(restored) || finished_etcd_.contains(restored.keyspace->name) ||
        etcd_loaders_.contains(restored.database)) {
      return {};
    }
    OSTRAKA_ASSIGN(const auto there, keyspaces_.find(restored));
    if (!there.has_value()) {
      return {};
    }
    const auto loader =
        etcd_loaders_.try_emplace(restored.database, client_, *there, etcd_load_id(there->name));
    base::Status begun = loader.first->second.begin(etcd_has_auth_.at(restored.database));
    if (!begun.has_value()) {
      etcd_loaders_.erase(loader.first);
    }
    return begun;
  }

  // New etcd keyspaces come last: they may get any free database number.
  base::Status make_keyspaces() {
    for (const bool of_etcd : {false, true}) {
      for (const backup::RestoredDatabase& restored : plan_) {
        if (is_etcd(restored) == of_etcd) {
          OSTRAKA_TRY(keyspaces_.make(restored));
          OSTRAKA_TRY(begin_etcd(restored));
        }
      }
    }
    return {};
  }

  base::Status load_etcd_keyspaces() {
    for (const backup::RestoredDatabase& restored : plan_) {
      if (!is_etcd(restored) || finished_etcd_.contains(restored.keyspace->name)) {
        continue;
      }
      const auto loader = etcd_loaders_.find(restored.database);
      if (loader == etcd_loaders_.end()) {
        return base::fail(base::ErrorCode::not_found,
                          backup::name_of(*restored.keyspace) + " was dropped during the restore");
      }
      OSTRAKA_TRY(write_note(kAfterAllDatabases, 0));
      OSTRAKA_ASSIGN(const OpenPart part, open(restored.keyspace, timestamp_));
      OSTRAKA_TRY(restore_etcd(*part.dump, *restored.keyspace, loader->second,
                               {options_.etcd_revisions, etcd_revisions_.at(restored.database)},
                               progress_));
      keys_ += loader->second.keys();
    }
    return {};
  }

  base::Status load(const backup::RestoredDatabase& restored) {
    Loading loading{.database = restored.database};
    // Check again: verifying the files and loading earlier databases may have taken a long time.
    OSTRAKA_TRY(closure_.check());
    OSTRAKA_ASSIGN(const bool is_used, keyspaces_.has_keys(loading.database));
    if (is_used && !with_keys_.contains(loading.database)) {
      return base::fail(
          base::ErrorCode::already_exists,
          fmt::format("database {} received keys during the restore", loading.database));
    }
    OSTRAKA_TRY(options_.endpoints.await_database(loading.database));
    const backup::Part* const part =
        restored.keyspace.has_value() ? point().find(restored.keyspace->id) : nullptr;
    OSTRAKA_TRY(part != nullptr && backup::is_leaderless(part->keyspace)
                    ? load_gathered(*part, loading)
                    : load_rows(restored, loading));
    keys_ += loading.keys;
    return loader_.finish();
  }

  // Counts the next key. Returns false if it need not be written.
  base::Result<bool> is_due(Loading& loading, std::optional<std::int64_t> expires_ms,
                            std::size_t bytes) {
    const Reached before(loading.database, loading.keys++);
    const bool goes_on = with_keys_.contains(loading.database);
    const bool has_expired = expires_ms.has_value() && *expires_ms <= client::now_ms();
    expired_ += has_expired ? 1 : 0;
    // When resuming, write expired keys too: the previous run may have left a partial value that
    // has no TTL yet.
    if (goes_on ? before < done_ : has_expired) {
      return false;
    }
    if (loading.unnoted >= kBytesBetweenNotes) {
      // The marker lags by one interval, so that the cluster has work while it is written. Before
      // a database's first key, nothing is in flight.
      OSTRAKA_TRY(loader_.send_all());
      OSTRAKA_TRY(write_note(loading.database,
                             std::exchange(loading.sent, before.second).value_or(before.second)));
      loading.unnoted = 0;
    }
    loading.unnoted += kBytesOfAnyKey + bytes;
    return true;
  }

  void show(const Loading& loading) {
    if (progress_.is_due()) {
      progress_.show(fmt::format("database {}: {} keys, {} in total", loading.database,
                                 loading.keys, keys_ + loading.keys));
    }
  }

  base::Status load_rows(const backup::RestoredDatabase& restored, Loading& loading) {
    OpenPart own;
    if (restored.keyspace.has_value()) {
      OSTRAKA_ASSIGN(own, open(restored.keyspace, timestamp_));
    }
    migrate::ValueAssembler whole(options_.spool, [&](const rdb::FileItem& key) -> base::Status {
      if (keyspaces_.is_of_chunk_store(loading.database, key.key)) {
        return {};
      }
      OSTRAKA_ASSIGN(const bool is_wanted, is_due(loading, key.expires_ms, key.value.size()));
      return is_wanted ? loader_.add(key) : base::Status();
    });
    kv::Dump& dump = own.dump != nullptr ? *own.dump : *meta_shard_.dump;
    const model::KeyspaceId id =
        restored.keyspace ? restored.keyspace->id : gateway::resp::keyspace_of(loading.database);
    for (bool has_more = true; has_more;) {
      OSTRAKA_ASSIGN(has_more, dump.write_more(id, loading.database, whole));
      show(loading);
    }
    return whole.end_key();
  }

  // Leaderless keys are restored as new writes. The original records would lose to the tombstones
  // of keys that were deleted after the backup.
  base::Status load_gathered(const backup::Part& part, Loading& loading) {
    progress_.end();
    warn_of_absent(part);
    OSTRAKA_ASSIGN(const auto there, keyspaces_.find(loading.database));
    const bool keeps_siblings = there.has_value() && backup::is_leaderless(*there) &&
                                there->replication.conflicts == model::ConflictRule::siblings;
    std::uint64_t thinned = 0;
    const auto engine = backup::open_part(files_, chain_, part.keyspace.id);
    const auto rows = engine->iterate({.family = port::Family::data, .lower = {}, .upper = {}});
    for (rows->seek_first(); rows->valid(); rows->next()) {
      std::optional<codec::MergedKey> key = codec::decode_merged_key(rows->value());
      if (!key.has_value() || rows->key().size() < codec::kRingHashBytes) {
        return base::fail(base::ErrorCode::format_unknown,
                          backup::name_of(part.keyspace) + " requires a newer release");
      }
      if (!keeps_siblings && key->values.size() > 1) {
        key->values.erase(key->values.begin(), key->values.end() - 1);
        ++thinned;
      }
      const auto expires = key->expiry_ms == 0 ? std::nullopt : std::optional(key->expiry_ms);
      OSTRAKA_ASSIGN(const bool is_wanted, is_due(loading, expires, rows->value().size()));
      if (is_wanted) {
        OSTRAKA_TRY(loader_.add(loading.database,
                                codec::key_at(model::Partition::ring, rows->key()), *key));
      }
      show(loading);
    }
    if (thinned > 0) {
      progress_.end();
      print_error(
          fmt::format("warning: database {} does not keep siblings in this cluster; keys reduced "
                      "to the value that GET returned: {}",
                      loading.database, thinned));
    }
    return rows->status();
  }

  base::Status load_code() {
    OSTRAKA_ASSIGN(const auto libraries, gateway::resp::libraries_in(*meta_shard_.dump));
    for (const std::string& code : libraries) {
      OSTRAKA_TRY(client_.call({"FUNCTION", "LOAD", "REPLACE", code}));
    }
    libraries_ = libraries.size();
    OSTRAKA_ASSIGN(const auto scripts, gateway::resp::scripts_in(*meta_shard_.dump));
    for (const std::string& code : scripts) {
      OSTRAKA_TRY(client_.call({"SCRIPT", "LOAD", code}));
    }
    return {};
  }

  using Reached = std::pair<std::uint64_t, std::uint64_t>;  // a database, and a count of its keys

  port::FileSystem& files_;
  BackupClient& client_;
  console::Progress& progress_;
  const RestoreOptions& options_;
  RestoredKeyspaces keyspaces_{client_, options_.http};
  RestoreClosure closure_{client_};
  RestoredClients clients_{client_, options_};
  migrate::Rejections refusals_{progress_};
  migrate::KeyLoader loader_{
      options_.endpoints.servers(),
      migrate::KeyLoader::KeyOrder::by_position,
      nullptr,
      {.on_refused = [this](const std::string& key,
                            const std::string& reason) { refusals_.add(key, reason); },
       .on_waiting =
           [this](const std::string& problem) {
             if (progress_.is_due()) {
               progress_.show("waiting for the cluster: " + problem);
             }
           }}};
  std::vector<backup::Manifest> chain_;
  codec::Timestamp timestamp_ = 0;
  OpenPart meta_shard_;
  std::vector<backup::RestoredDatabase> plan_;
  std::string name_;
  // The position that an earlier run reached. If a database has no keys, it was emptied since then.
  Reached done_;
  Reached noted_;  // in the marker that this run has written
  std::uint64_t furthest_ = 0;
  std::string note_;  // as check_target() has found it
  std::set<std::uint32_t> with_keys_;
  std::set<std::string> finished_etcd_;  // the keyspaces that an earlier run has completed
  // By database number in the backup.
  std::map<std::uint32_t, bool> etcd_has_auth_;
  std::map<std::uint32_t, std::vector<etcd::KnownRevision>> etcd_revisions_;
  std::map<std::uint32_t, EtcdLoader> etcd_loaders_;
  std::uint64_t keys_ = 0;
  std::uint64_t expired_ = 0;
  std::size_t libraries_ = 0;
};

// The point that an interrupted run of this command has begun to load, though it may no longer be
// the latest. The marker has only a hash, so each point is tried.
base::Result<std::uint32_t> point_to_restore(port::FileSystem& files, const backup::Folder& folder,
                                             BackupClient& client, console::Progress& progress,
                                             const RestoreOptions& options) {
  if (options.request.point == 0 && !options.request.at_ms.has_value()) {
    const std::string note =
        client.call({kBackupCommand, "RESTORING"}).value_or(client::Reply()).text;
    for (auto at = folder.points.rbegin(); note.contains(' ') && at != folder.points.rend(); ++at) {
      Restore earlier(files, client, progress, options);
      if (earlier.choose(folder, at->first).has_value() && earlier.has_written(note)) {
        return at->first;
      }
    }
  }
  return backup::choose_point(folder, options.request);
}

}  // namespace

int restore_backup(port::FileSystem& files, const backup::Folder& folder, BackupClient& client,
                   console::Progress& progress, const RestoreOptions& options) {
  Restore restore(files, client, progress, options);
  const auto refuse = [&progress](const base::Status& status, int code_of_wrong_input) {
    progress.end();
    return refuse_restore(status.error(), code_of_wrong_input);
  };
  const auto point = point_to_restore(files, folder, client, progress, options);
  const auto chosen = point ? restore.choose(folder, *point) : std::unexpected(point.error());
  if (!chosen.has_value()) {
    return refuse(chosen, kExitUsage);
  }
  if (const base::Status empty = restore.check_target(); !empty.has_value()) {
    return refuse(empty, kExitFailed);
  }
  if (const base::Status reached = restore.check_addresses(); !reached.has_value()) {
    return refuse(reached, kExitUsage);
  }
  const backup::Pin pin = pin_restore_point(files, *point, client, options);
  const auto unpin_and_refuse = [&](const base::Status& status) {
    static_cast<void>(  // otherwise it expires
        backup::remove_pins(files, [&pin](const backup::Pin& each) { return each == pin; }));
    return refuse(status, kExitFailed);
  };
  const base::Status begun = restore.begin();
  // After any other error, the marker may have been written.
  if (!begun.has_value() && (begun.error().code == base::ErrorCode::invalid_argument ||
                             begun.error().code == base::ErrorCode::already_exists)) {
    restore.give_up();
    return unpin_and_refuse(begun);
  }
  if (const base::Status whole = begun.has_value() ? restore.verify() : base::Status(); !whole) {
    restore.give_up();
    return unpin_and_refuse(whole);
  }
  const base::Status written = begun.has_value() ? restore.write() : begun;
  progress.end();
  return end_restore(files, pin, written);
}

}  // namespace ostraka::cli
