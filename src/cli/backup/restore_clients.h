// Restores what applications need besides their data: the cluster's users, the parameters of CONFIG
// SET, and the consumer groups of change streams. Those that the target already has stay as they
// are, so every step is idempotent.
//
// Threads: one. Errors: those of the client and of the backup's files.
#pragma once

#include "cli/backup/backup_client.h"
#include "cli/backup/restore.h"
#include "codec/cluster/access.h"
#include "storage/backup/restore_plan.h"
#include "storage/kv/dump.h"

#include <map>
#include <span>
#include <string>
#include <vector>

namespace ostraka::cli {

class RestoredClients {
 public:
  RestoredClients(BackupClient& client, const RestoreOptions& options)
      : client_(client), options_(options) {}

  // Chooses what to restore, and writes nothing.
  [[nodiscard]] base::Status read(kv::Dump& meta_shard,
                                  std::span<const backup::RestoredDatabase> plan);
  // Call it after the change streams are enabled. Leaves out the user `default`.
  [[nodiscard]] base::Status write();
  // The last request of a restore, because it can end the restore's own permissions.
  [[nodiscard]] base::Status write_default_user();

 private:
  struct Group {
    std::string stream;
    std::string name;
  };

  [[nodiscard]] base::Status read_users(kv::Dump& meta_shard, bool is_wanted);
  [[nodiscard]] base::Status read_parameters(kv::Dump& meta_shard);
  [[nodiscard]] base::Status read_groups(kv::Dump& meta_shard,
                                         std::span<const backup::RestoredDatabase> plan);
  [[nodiscard]] base::Status write_user(const std::string& name, const std::string& rules);
  [[nodiscard]] base::Status write_group(const Group& group);

  BackupClient& client_;
  const RestoreOptions& options_;
  codec::Access access_;                           // with the users that the target lacks
  std::map<std::string, std::string> parameters_;  // likewise
  std::vector<Group> groups_;
};

}  // namespace ostraka::cli
