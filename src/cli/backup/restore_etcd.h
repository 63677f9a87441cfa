// Restores one etcd keyspace: its keys, leases, users and roles, without its history.
//
// The backup has the store's rows as of one timestamp. They are loaded anew instead of copied,
// because the revision must rise: clients may have seen later revisions than the backup has.
//
// Threads: one. Errors: those of the backup's files and of EtcdLoader.
#pragma once

#include "cli/backup/etcd_loader.h"
#include "cli/backup/etcd_revisions.h"
#include "cli/terminal/progress.h"
#include "storage/kv/dump.h"

namespace ostraka::cli {

// Reads the first rows of `dump`, which cannot be used afterwards. Returns whether the backup has
// users or roles. Errors: invalid_argument if the keyspace was being loaded at the time of the
// backup; format_unknown.
[[nodiscard]] base::Result<bool> check_etcd_backup(kv::Dump& dump,
                                                   const model::KeyspaceRecord& keyspace);

// Loads all rows, opens the keyspace to clients and prints a summary. `keyspace` is the record in
// the backup.
[[nodiscard]] base::Status restore_etcd(kv::Dump& dump, const model::KeyspaceRecord& keyspace,
                                        EtcdLoader& loader, EtcdRevisionPlan revisions,
                                        console::Progress& progress);

}  // namespace ostraka::cli
