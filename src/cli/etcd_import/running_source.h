// Copies a running etcd at one revision. With --follow, it then applies the source's changes until
// a signal asks for the cutover and the source's clients have stopped writing.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/etcd_import/import_etcd.h"
#include "cli/etcd_import/import_target.h"
#include "cli/migrate/etcd/etcd_gateway.h"

namespace ostraka::cli {

[[nodiscard]] base::Status copy_running_etcd(const migrate::EtcdServer& server,
                                             const EtcdImportOptions& options,
                                             EtcdImportTarget& target);

}  // namespace ostraka::cli
