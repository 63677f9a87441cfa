// Runs one node on the real machine until it is told to stop.
//
// The composition root: real reactor, network, files and RocksDB under node::Node. Threads: the
// calling thread becomes the reactor; one server per process.
#pragma once

#include "node/server/flags.h"
#include "storage/tables/store_client.h"

#include <string>

namespace ostraka::server {

// Exit codes of `ostraka server`, documented in docs/reference/cli.md.
enum class ExitCode : int {
  stopped = 0,         // cleanly, by SIGTERM or SIGINT
  failed = 1,          // could not start; the last line says why
  usage = 2,           // invalid flags or configuration file
  storage_failed = 5,  // a write or sync of the data directory failed
  refused = 6,         // the cluster rejects this node or its data directory
  out_of_memory = 7,   // an allocation failed
};

struct RunOptions {
  Settings settings;
  std::string version;
  std::string executable;
  std::string config_file;
  std::string flags_json = "{}";  // from describe_flags()
  tables::OpenStore open_store = {};
};

[[nodiscard]] ExitCode run(const RunOptions& options);

}  // namespace ostraka::server
