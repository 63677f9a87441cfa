// The etcd keyspace that an import fills, whatever its source.
//
// The lease clock stands still until finish(), so every lease starts with its whole TTL then.
// Threads: one. Errors: those of EtcdLoader, and the refusals named below.
#pragma once

#include "base/result.h"
#include "cli/backup/backup_client.h"
#include "cli/backup/etcd_loader.h"
#include "cli/etcd_import/import_etcd.h"
#include "cli/terminal/progress.h"
#include "codec/etcd/snapshot/snapshot_catalog.h"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::cli {

// The source's state that the copy has reached.
struct EtcdCopyPoint {
  std::int64_t revision = 0;
  std::uint64_t term = 0;
  // Set if clients may have seen later changes: a revision that the source has reached.
  std::optional<std::int64_t> later_revision = {};
  etcd::UsersAndRoles auth = {};
  bool omits_users = false;
};

class EtcdImportTarget {
 public:
  EtcdImportTarget(BackupClient& client, const EtcdImportOptions& options,
                   console::Progress& progress);

  // Finds the keyspace, which must be empty.
  [[nodiscard]] base::Status open();
  // The user has this password after the import, unless OSTRAKA_ETCD_ROOT_PASSWORD replaces it.
  void keep_password(const std::string& user, const std::string& password) {
    passwords_.try_emplace(user, password);
  }
  // Refuses a key that clients could read, but never write again.
  [[nodiscard]] base::Status check_size(const etcd::KeyValue& kv) const;

  // Closes the keyspace, unless `auth` is invalid or would lock out every administrator.
  [[nodiscard]] base::Status begin(const etcd::UsersAndRoles& auth, std::uint64_t key_count,
                                   std::int64_t revision);
  [[nodiscard]] base::Status add_leases(const etcd::LeaseTtls& leases);
  [[nodiscard]] bool has_lease(std::int64_t id) const { return leases_.contains(id); }
  // A lease that was not added counts as ended, so its keys expire when the keyspace opens.
  [[nodiscard]] base::Status add(etcd::KeyValue kv);

  // For a followed source: what is added from now on belongs to this later revision, which must
  // name each key once.
  [[nodiscard]] base::Status advance_to(std::int64_t revision);
  [[nodiscard]] base::Status remove(std::string key);
  void expect_keys(std::uint64_t count) { key_count_ = count; }

  // Checks the number of keys, opens the keyspace and prints the result.
  [[nodiscard]] base::Status finish(const EtcdCopyPoint& point);

  [[nodiscard]] bool has_begun() const { return loader_.has_value() && loader_->has_begun(); }
  [[nodiscard]] console::Progress& progress() const { return progress_; }

 private:
  [[nodiscard]] base::Result<std::vector<etcd::AuthRow>> rows_of(etcd::UsersAndRoles auth) const;
  void report_users(const EtcdCopyPoint& point) const;

  BackupClient& client_;
  const EtcdImportOptions& options_;
  console::Progress& progress_;
  std::optional<EtcdLoader> loader_;
  std::map<std::string, std::string> passwords_;
  std::set<std::int64_t> leases_;
  std::uint64_t key_count_ = 0;
  bool has_advanced_ = false;
};

}  // namespace ostraka::cli
