// The origin file of a data directory: the node's name, and the members that it was bootstrapped
// with or learned when it joined. It is written before the identity file
// (storage/wal/data_directory.h), which makes it valid, and again once the initial members know
// each other's incarnations (node/lifecycle/bootstrap.h). Format: docs/formats/origin.md.
//
// Threads: blocking; at startup only.
#pragma once

#include "base/result.h"
#include "model/membership.h"
#include "port/file_system.h"

#include <string>

namespace ostraka::cluster {

struct Origin {
  std::string name;
  bool joined = false;  // joined a running cluster; false for an initial member
  // The initial members or, for a joined node, the members when it joined. They are the node's
  // peers until its log has a configuration.
  model::Configuration members;
};

// Errors: corruption, format_unknown, io_error.
[[nodiscard]] base::Result<Origin> read_origin(port::FileSystem& files);
// Durable when it returns. Errors: disk_full, io_error, permission_denied.
[[nodiscard]] base::Status write_origin(port::FileSystem& files, const Origin& origin);

}  // namespace ostraka::cluster
