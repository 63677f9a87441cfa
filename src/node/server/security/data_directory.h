// Opens a node's data directory with the keys of --encryption-key-file, and rotates them.
//
// Threads: the main reactor.
#pragma once

#include "base/result.h"
#include "node/environment.h"
#include "node/server/flags.h"
#include "platform/encryption/directory.h"
#include "port/executor.h"
#include "port/file_system.h"

#include <memory>
#include <optional>

namespace ostraka::server {

// Must outlive the executor's blocking jobs. `settings` and `log` outlive it.
class DataDirectory {
 public:
  DataDirectory(const Settings& settings, node::Log& log) : settings_(settings), log_(log) {}

  // Call first. Does not touch the directory. Errors: as encryption::read_master_keys().
  [[nodiscard]] base::Status read_keys();
  // Blocks. Rotates if the key file has a new master key. Errors: as encryption::open_directory().
  [[nodiscard]] base::Status open(std::unique_ptr<port::FileSystem> stored);
  // For SIGHUP: rereads the key file and rotates in the background. Logs the outcome.
  void reload_keys(port::Executor& executor);

  [[nodiscard]] port::FileSystem& files() const { return *directory_.files; }

 private:
  void report(const base::Result<bool>& rotated);

  const Settings& settings_;
  node::Log& log_;
  std::optional<encryption::MasterKeys> masters_;  // only until the directory is open
  encryption::Directory directory_ = {};
};

}  // namespace ostraka::server
