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
#include <string>

namespace ostraka::server {

// Must outlive the executor's blocking jobs. `settings` and `log` outlive it.
class DataDirectory {
 public:
  DataDirectory(const Settings& settings, node::Log& log) : settings_(settings), log_(log) {}

  // Call first. Does not touch the directory. Errors: as encryption::read_master_keys().
  [[nodiscard]] base::Status read_keys();
  // Blocks. Rotates if the key file has a new master key. Also opens the audit directory. Errors:
  // as encryption::open_directory() and audit_directory.h.
  [[nodiscard]] base::Status open(std::unique_ptr<port::FileSystem> stored);
  // For SIGHUP: rereads the key file and rotates in the background. Logs the outcome.
  void reload_keys(port::Executor& executor);

  [[nodiscard]] port::FileSystem& files() const { return *directory_.files; }
  [[nodiscard]] port::FileSystem* audit_files() const { return audit_files_.get(); }
  [[nodiscard]] const std::string& audit_entry() const { return audit_entry_; }

 private:
  void report(const base::Result<bool>& rotated);

  const Settings& settings_;
  node::Log& log_;
  std::optional<encryption::MasterKeys> masters_;  // only until the directory is open
  encryption::Directory directory_ = {};
  std::unique_ptr<port::FileSystem> audit_files_;  // null: no audit log
  std::string audit_entry_;                        // see find_audit_entry()
};

}  // namespace ostraka::server
