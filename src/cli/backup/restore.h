// `ostraka backup restore`: a point of a folder into a cluster.
//
// Threads: one. Prints, and gives the exit code.
#pragma once

#include "backup/restore_plan.h"
#include "cli/backup/backup_client.h"
#include "cli/backup/restore_keyspaces.h"
#include "console/progress.h"
#include "port/file_system.h"

#include <string>

namespace ostraka::cli {

struct RestoreOptions {
  backup::RestoreRequest wish;
  RestoreHttp http;
  std::string spool;  // a folder, for large values
};

[[nodiscard]] int restore_backup(port::FileSystem& files, const backup::Folder& folder,
                                 BackupClient& client, console::Progress& progress,
                                 const RestoreOptions& options);

}  // namespace ostraka::cli
