// Opens the directory of --audit-dir, which may be inside the data directory.
//
// Threads: blocking; for the start.
#pragma once

#include "base/result.h"
#include "node/server/flags.h"
#include "port/file_system.h"

#include <memory>
#include <string>

namespace ostraka::server {

// The name in the data directory that holds the audit directory and nothing else; empty if there is
// none. The data directory must exist. Errors: invalid_argument, if the node uses that name itself.
[[nodiscard]] base::Result<std::string> find_audit_entry(const Settings& settings);

// Creates and locks the directory. Returns null without --audit-dir. Errors: invalid_argument, with
// a complete message.
[[nodiscard]] base::Result<std::unique_ptr<port::FileSystem>> open_audit_directory(
    const Settings& settings);

}  // namespace ostraka::server
