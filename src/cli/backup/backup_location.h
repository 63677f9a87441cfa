// Where a backup is kept: a directory or an object store, and the master keys if it is encrypted.
//
// On failure, the methods print one line and return the exit code. Threads: one.
#pragma once

#include "base/result.h"
#include "cli/commands.h"
#include "platform/encryption/directory.h"
#include "port/file_system.h"

#include <CLI/CLI.hpp>

#include <memory>
#include <optional>
#include <string>

namespace ostraka::cli {

class BackupLocation {
 public:
  // This object outlives the parsing.
  void declare(CLI::App& app, bool creates);
  // Call it before opening.
  [[nodiscard]] int load_keys();
  // For Access::write and Access::create, takes the lock. Only Access::create accepts a missing
  // directory. `code_if_refused` is for a store that refuses a request.
  [[nodiscard]] int open(encryption::Access access, int code_if_refused = kExitFailed);

  // Switches to the key file's current master key, unless the backups are another cluster's, which
  // may lack that key. Needs the lock, and prints nothing.
  [[nodiscard]] base::Status rotate_keys(const std::string& cluster);

  // After open().
  [[nodiscard]] port::FileSystem& files() const { return *files_; }
  [[nodiscard]] const std::string& text() const { return location_; }
  [[nodiscard]] bool is_object_store() const;
  [[nodiscard]] bool has_keys() const { return masters_.has_value(); }

 private:
  [[nodiscard]] base::Status lock_and_decrypt(std::unique_ptr<port::FileSystem> stored,
                                              encryption::Access access);

  std::string location_;
  std::string key_file_;
  std::optional<encryption::MasterKeys> masters_;
  std::unique_ptr<port::FileSystem> files_;
  std::shared_ptr<encryption::Keyring> keyring_;
};

}  // namespace ostraka::cli
