// The subcommand `key`: creates and rotates the master keys for encryption at rest, and inspects
// encrypted directories and stores. It contacts no node.
#include "cli/commands.h"
#include "cli/store/store_url.h"
#include "platform/encryption/backup_locations.h"
#include "platform/encryption/directory.h"
#include "platform/encryption/key_file.h"
#include "platform/encryption/store_keyring.h"
#include "storage/tables/encrypted_url.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cli {
namespace {

using encryption::Access;
using encryption::MasterKeys;

std::string current_id(const MasterKeys& masters) {
  return encryption::id_text(encryption::id_of(masters.current()));
}

// Returns the error for a command line. Opening a directory would create it.
std::string check_key_location(const std::string& location) {
  const std::optional<std::string> directory = directory_of(location);
  return directory.has_value() ? CLI::ExistingDirectory(*directory) : std::string();
}

base::Result<encryption::Directory> open_with_keys(const std::string& path,
                                                   const MasterKeys& masters, Access access) {
  OSTRAKA_ASSIGN(auto stored, open_location(path));
  return encryption::open_directory(std::move(stored), masters, std::nullopt, access);
}

// The path of the newest keyring in a local directory.
std::string keyring_path(const std::string& path) {
  std::vector<std::string> names;
  if (directory_of(path) == path) {
    const auto files = open_location(path);
    names = files ? encryption::keyrings_among((*files)->list(".").value_or(names)) : names;
  }
  return path + "/" + (names.empty() ? encryption::kKeyringName : names.front());
}

// Returns whether the master key has changed. Files that root creates are given to the owner of the
// old keyring, because the server could not open them otherwise.
base::Result<bool> rewrap_directory(const std::string& path, const MasterKeys& masters) {
  struct stat old{};
  const bool is_foreign =
      ::geteuid() == 0 && ::stat(keyring_path(path).c_str(), &old) == 0 && old.st_uid != 0;
  const auto directory = open_with_keys(path, masters, Access::write);
  base::Result<bool> rotated = directory.has_value()
                                   ? directory->keyring->rotate(*directory->files, masters)
                                   : std::unexpected(directory.error());
  for (const std::string& file :
       {keyring_path(path), path + "/" + encryption::kKeyringName, path + "/LOCK"}) {
    if (is_foreign && ::lchown(file.c_str(), old.st_uid, old.st_gid) != 0 && errno != ENOENT &&
        rotated.has_value()) {
      return base::fail(base::ErrorCode::io_error,
                        fmt::format("cannot give {} back to user {}: {}", file, old.st_uid,
                                    std::strerror(errno)));
    }
  }
  return rotated;
}

using KeyringChange = base::Result<bool> (*)(port::ObjectStore&, const MasterKeys&);

// In a folder, only the user who writes an object can read it.
base::Result<bool> change_store_keyring(const std::string& url, const MasterKeys& masters,
                                        KeyringChange change) {
  const std::string place = tables::underlying_url(url);
  if (struct stat folder{}; ::geteuid() == 0 &&
                            ::stat(directory_of(place).value_or("").c_str(), &folder) == 0 &&
                            folder.st_uid != 0) {
    return base::fail(base::ErrorCode::permission_denied,
                      fmt::format("the nodes could not read a keyring that root writes to {}; run "
                                  "this command as user {}",
                                  place, folder.st_uid));
  }
  OSTRAKA_ASSIGN(const auto stored, open_store(place));
  return change(*stored, masters);
}

// Prints the keys of a store, and returns whether the current master key protects it.
base::Result<bool> report_keys_of_store(const std::string& url, const MasterKeys& masters) {
  OSTRAKA_ASSIGN(const auto stored, open_store(tables::underlying_url(url)));
  OSTRAKA_ASSIGN(const auto ring, encryption::load_store_keyring(*stored, masters));
  const bool is_newest_current = ring.master == encryption::id_of(masters.current());
  fmt::print("{}: store, master key {} ({}), {} data key(s)\n", url,
             encryption::id_text(ring.master), is_newest_current ? "current" : "old",
             ring.keys.size());
  return ring.is_current;
}

// Prints the keys of a directory, and returns whether the current master key protects it.
base::Result<bool> report_keys(const std::string& path, const MasterKeys& masters) {
  OSTRAKA_ASSIGN(const auto directory, open_with_keys(path, masters, Access::read));
  const encryption::Keyring& keyring = *directory.keyring;
  const bool is_current = keyring.master_key() == encryption::id_of(masters.current());
  if (is_current) {
    // Until the new keyring is durable, a power cut can bring back the old master key's.
    OSTRAKA_TRY(directory.files->sync_directory("."));
  }
  fmt::print("{}: {}, master key {} ({})\n", path,
             keyring.content() == encryption::Content::node ? "data directory" : "backup",
             encryption::id_text(keyring.master_key()), is_current ? "current" : "old");
  for (const auto& [id, usage] : directory.usage) {
    fmt::print("  data key {} ({}): {} files, {} bytes\n", encryption::id_text(id),
               id == keyring.data_key() ? "current" : "old", usage.files, usage.bytes);
  }
  return is_current;
}

// As report_keys(), for a location that may hold no encrypted backup yet.
base::Result<bool> report_keys_of_backups(const std::string& location, const MasterKeys& masters) {
  if (const std::string problem = check_key_location(location); !problem.empty()) {
    return base::fail(base::ErrorCode::not_found, problem);  // its volume may not be mounted here
  }
  OSTRAKA_ASSIGN(const auto stored, open_location(location));
  OSTRAKA_ASSIGN(const bool has_keys, encryption::is_encrypted(*stored));
  return has_keys ? report_keys(location, masters) : true;
}

base::Status copy_to_stdout(port::FileSystem& files, const std::string& path) {
  OSTRAKA_ASSIGN(const auto file, files.open(path, port::OpenMode::read_only));
  std::string piece(std::size_t{1} << 20, '\0');
  for (std::uint64_t offset = 0;; offset += piece.size()) {
    OSTRAKA_ASSIGN(const std::size_t count, file->read_at(offset, piece));
    if (std::fwrite(piece.data(), 1, count, stdout) != count || std::fflush(stdout) != 0) {
      return base::fail(base::ErrorCode::io_error, "the output cannot be written");
    }
    if (count < piece.size()) {
      return {};
    }
  }
}

class MasterKeyCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("key", "Manage the keys for encryption at rest");
    app->require_subcommand(1);
    generate_ = add(*app, "generate", "Create a key file with a new master key", "");
    init_ = add(*app, "init",
                "Create the keyring of an encrypted store in an empty location; the nodes need the "
                "key file as --store-key-file",
                " encrypted+s3://data/ostraka");
    init_->add_option("url", directory_, "URL of the store, beginning with 'encrypted+'")
        ->required()
        ->check([](const std::string& url) {
          return tables::is_encrypted_url(url) ? "" : "must begin with 'encrypted+'";
        });
    rotate_ = add(*app, "rotate", "Add a new master key to a key file and make it current", "");
    rewrap_ =
        add(*app, "rewrap", "Switch backups, stores or stopped nodes to the current master key",
            " /backups/shop");
    status_ =
        add(*app, "status", "Show the keys of directories; exits with 1 if one is not current",
            " /var/lib/ostraka");
    retire_ = add(*app, "retire", "Remove the old master keys if the directories do not need them",
                  " /var/lib/ostraka /backups/shop");
    decrypt_ = add(*app, "decrypt", "Print the plaintext of one encrypted file",
                   " /var/lib/ostraka engine/LOG");
    for (CLI::App* each : {rewrap_, status_, retire_}) {
      each->add_option(
              "directories", directories_,
              each == retire_
                  ? "Every data directory, backup and store that uses the key file"
                  : "Data directories, backup directories or URLs, and URLs of encrypted stores")
          ->required()
          ->check(check_key_location);
    }
    retire_->add_flag("--yes", yes_, "Remove the keys; without it, only report what would happen");
    decrypt_->add_option("directory", directory_, "Data directory or backup directory")
        ->required()
        ->check(check_key_location);
    decrypt_->add_option("file", file_, "Path of the file, relative to the directory")->required();
    app->footer(
        "To rotate: run 'key rotate', send SIGHUP to the nodes, run 'key rewrap' for the backups\n"
        "and stores, and then 'key retire'.\n"
        "Exit codes: 0 success, 1 failed or rejected, 2 invalid flags or key file.\n"
        "Example: ostraka key generate --encryption-key-file /etc/ostraka/master.key");
    return app;
  }

  int run() override {
    if (generate_->parsed()) {
      return generate();
    }
    const base::Result<MasterKeys> masters = encryption::read_key_file(key_file_);
    if (!masters.has_value()) {
      print_key_file_error(masters.error());
      return kExitUsage;
    }
    if (init_->parsed()) {
      return init(*masters);
    }
    if (rotate_->parsed()) {
      return rotate();
    }
    if (rewrap_->parsed()) {
      return rewrap(*masters);
    }
    if (decrypt_->parsed()) {
      return decrypt(*masters);
    }
    if (!are_all_current(*masters)) {
      return kExitFailed;
    }
    if (masters->keys.size() == 1) {
      fmt::print("The key file has no old master key.\n");
      return kExitOk;
    }
    fmt::print("These directories do not need the old master keys.\n");
    return retire_->parsed() ? retire(*masters) : kExitOk;
  }

 private:
  CLI::App* add(CLI::App& app, const char* name, const char* summary, const char* operands) {
    CLI::App* added = app.add_subcommand(name, summary);
    added->add_option("--encryption-key-file", key_file_, "File with the master keys")->required();
    added->footer(
        fmt::format("Exit codes: 0 success, 1 failed or rejected, 2 invalid flags or key file.\n"
                    "Example: ostraka key {} --encryption-key-file master.key{}",
                    name, operands));
    return added;
  }

  void print_key_file_error(const base::Error& error) const {
    print_error(fmt::format("--encryption-key-file {}: {}", key_file_, error.context));
  }

  [[nodiscard]] int generate() const {
    const base::Result<MasterKeys> masters = encryption::create_key_file(key_file_);
    if (!masters.has_value()) {
      print_key_file_error(masters.error());
      return kExitFailed;
    }
    fmt::print(
        "Created {} with master key {}.\n"
        "Keep a copy apart from the data: without this key, the data cannot be read.\n",
        key_file_, current_id(*masters));
    return kExitOk;
  }

  [[nodiscard]] int init(const MasterKeys& masters) const {
    const auto created =
        change_store_keyring(directory_, masters, encryption::create_store_keyring);
    if (!created.has_value()) {
      print_error(created.error().context);
      return kExitFailed;
    }
    fmt::print("{} {} a keyring. Start every node with --store-key-file, and then add the store.\n",
               directory_, *created ? "now has" : "already has");
    return kExitOk;
  }

  [[nodiscard]] int rotate() const {
    const auto masters =
        encryption::change_key_file(key_file_, [](MasterKeys& old) -> base::Status {
          if (old.keys.size() >= encryption::kMasterKeysMax) {
            return base::fail(base::ErrorCode::too_large,
                              "has no room for another key; run 'ostraka key retire' first");
          }
          old.keys.insert(old.keys.begin(), encryption::generate_key());
          return {};
        });
    if (!masters.has_value()) {
      print_key_file_error(masters.error());
      return kExitFailed;
    }
    fmt::print(
        "Added master key {} to {}. The old keys are still needed. Next:\n"
        "  1. Update your copy of the key file.\n"
        "  2. Send SIGHUP to each node that uses it, and run 'ostraka key rewrap' for backups.\n"
        "     For a store, copy the file to every node, and then run 'ostraka key rewrap'.\n"
        "  3. Run 'ostraka key retire' to check the directories and remove the old keys.\n",
        current_id(*masters), key_file_);
    return kExitOk;
  }

  [[nodiscard]] int rewrap(const MasterKeys& masters) const {
    int code = kExitOk;
    for (const std::string& path : directories_) {
      const base::Result<bool> rotated =
          tables::is_encrypted_url(path)
              ? change_store_keyring(path, masters, encryption::rotate_store_keyring)
              : rewrap_directory(path, masters);
      if (rotated.has_value()) {
        fmt::print("{}: {} master key {}\n", path, *rotated ? "switched to" : "already uses",
                   current_id(masters));
        continue;
      }
      const bool is_in_use = rotated.error().code == base::ErrorCode::busy;
      print_error(
          rotated.error().context +
          (is_in_use ? "; send SIGHUP to a running node, or wait for a backup to end" : ""));
      code = kExitFailed;
    }
    return code;
  }

  // Fails unless the backups of the node at `path` have the current master key.
  [[nodiscard]] base::Status check_backups_of(const std::string& path,
                                              const MasterKeys& masters) const {
    OSTRAKA_ASSIGN(const auto stored, open_location(path));
    OSTRAKA_ASSIGN(const auto locations, encryption::read_backup_locations(*stored));
    for (const std::string& location : locations) {
      if (masters.keys.size() == 1 || std::ranges::count(directories_, location) != 0) {
        continue;
      }
      const base::Result<bool> is_current = report_keys_of_backups(location, masters);
      if (!is_current.has_value()) {
        return base::fail(
            is_current.error().code,
            fmt::format("the node's backups in {} cannot be checked: {}. If they are gone or "
                        "you have checked them elsewhere, remove their line from {}/{}",
                        location, is_current.error().context, path,
                        encryption::kBackupLocationsName));
      }
      if (!*is_current) {
        return base::fail(base::ErrorCode::conflict,
                          fmt::format("the node's backups in {0} still need an old master key; run "
                                      "'ostraka key rewrap --encryption-key-file {1} {0}'",
                                      location, key_file_));
      }
    }
    return {};
  }

  [[nodiscard]] bool are_all_current(const MasterKeys& masters) const {
    bool all = true;
    for (const std::string& path : directories_) {
      const bool is_store = tables::is_encrypted_url(path);
      const base::Result<bool> is_current =
          is_store ? report_keys_of_store(path, masters) : report_keys(path, masters);
      if (is_current != true) {
        const char* const reload = is_store ? "" : "send SIGHUP to its node, or ";
        print_error(
            is_current.has_value()
                ? fmt::format("{} still needs an old master key; {}run 'ostraka key rewrap'", path,
                              reload)
                : is_current.error().context);
        all = false;
      } else if (const base::Status checked =
                     is_store ? base::Status() : check_backups_of(path, masters);
                 !checked.has_value()) {
        print_error(checked.error().context);
        all = false;
      }
    }
    return all;
  }

  [[nodiscard]] int retire(const MasterKeys& checked) const {
    if (!yes_) {
      print_error(
          "nothing was changed. Any other directory or copy that needs an old master key would "
          "become unreadable; if there is none, add --yes");
      return kExitFailed;
    }
    const auto masters =
        encryption::change_key_file(key_file_, [&](MasterKeys& now) -> base::Status {
          if (now.keys != checked.keys) {
            return base::fail(base::ErrorCode::conflict,
                              "has just changed; run this command again");
          }
          now.keys.resize(1);
          return {};
        });
    if (!masters.has_value()) {
      print_key_file_error(masters.error());
      return kExitFailed;
    }
    fmt::print("{} now has only master key {}. Copies of the old keys can be destroyed.\n",
               key_file_, current_id(*masters));
    return kExitOk;
  }

  [[nodiscard]] int decrypt(const MasterKeys& masters) const {
    // The path determines the cipher, so it must be spelled as the node spells it.
    const std::string path = std::filesystem::path(file_).lexically_normal();
    const auto directory = open_with_keys(directory_, masters, Access::read);
    const base::Status copied = directory.has_value() ? copy_to_stdout(*directory->files, path)
                                                      : std::unexpected(directory.error());
    if (!copied.has_value()) {
      const bool is_outside = copied.error().code == base::ErrorCode::invalid_argument;
      print_error(is_outside ? file_ + " must be a path inside the directory, and relative to it"
                             : copied.error().context);
      return is_outside ? kExitUsage : kExitFailed;
    }
    return kExitOk;
  }

  std::string key_file_;
  std::vector<std::string> directories_;
  std::string directory_;
  std::string file_;
  bool yes_ = false;
  CLI::App* generate_ = nullptr;
  CLI::App* init_ = nullptr;
  CLI::App* rotate_ = nullptr;
  CLI::App* rewrap_ = nullptr;
  CLI::App* status_ = nullptr;
  CLI::App* retire_ = nullptr;
  CLI::App* decrypt_ = nullptr;
};

}  // namespace

std::unique_ptr<Command> make_key_command() { return std::make_unique<MasterKeyCommand>(); }

}  // namespace ostraka::cli
