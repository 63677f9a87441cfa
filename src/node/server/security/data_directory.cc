#include "node/server/security/data_directory.h"

#include "node/server/security/audit_directory.h"
#include "platform/encryption/backup_locations.h"
#include "platform/encryption/key_file.h"

#include <fmt/format.h>

#include <filesystem>
#include <utility>

namespace ostraka::server {
namespace {

// One lane, so that two rotations never overlap.
constexpr unsigned kRotationLane = 0;

// The backups are listed first: once the directory has rotated, only that list keeps `key retire`
// from removing the master key that they still need.
base::Result<bool> rotate_keys(const Settings& settings, const encryption::Directory& directory,
                               const encryption::MasterKeys& masters) {
  if (std::string location = settings.backups.location; !location.empty()) {
    if (std::error_code unused; !location.contains("://")) {
      location = std::filesystem::current_path(unused) / location;
    }
    OSTRAKA_TRY(encryption::add_backup_location(*directory.files, location));
  }
  return directory.keyring->rotate(*directory.files, masters);
}

base::Result<bool> rotate_with_key_file(const Settings& settings,
                                        const encryption::Directory& directory) {
  OSTRAKA_ASSIGN(const std::optional<encryption::MasterKeys> masters,
                 encryption::read_master_keys(settings.encryption_key_file, settings.data_dir));
  // A file without the key in use is more likely a mistake, such as another node's file, than a
  // rotation. The operator might then restore the old file, which would no longer fit.
  const encryption::KeyId in_use = directory.keyring->master_key();
  if (masters->find(in_use) == nullptr) {
    return base::fail(base::ErrorCode::unauthenticated,
                      fmt::format("--encryption-key-file {} lacks the master key in use, which the "
                                  "next start also needs",
                                  settings.encryption_key_file));
  }
  return rotate_keys(settings, directory, *masters);
}

}  // namespace

base::Status DataDirectory::read_keys() {
  const std::string& key_file = settings_.encryption_key_file;
  OSTRAKA_ASSIGN(masters_, encryption::read_master_keys(key_file, settings_.data_dir));
  if (masters_.has_value() && encryption::is_readable_by_everyone(key_file)) {
    log_.write(node::LogLevel::warning,
               fmt::format("--encryption-key-file {}: every user can read it; set its mode to 0600",
                           key_file));
  }
  return {};
}

base::Status DataDirectory::open(std::unique_ptr<port::FileSystem> stored) {
  OSTRAKA_ASSIGN(audit_entry_, find_audit_entry(settings_));
  OSTRAKA_ASSIGN(directory_,
                 encryption::open_directory(std::move(stored), masters_, encryption::Content::node,
                                            encryption::Access::create, audit_entry_));
  if (masters_.has_value()) {
    // A failure, as on a full disk, does not prevent the start: the old keys still work.
    report(rotate_keys(settings_, directory_, *masters_));
    masters_.reset();
  }
  OSTRAKA_ASSIGN(audit_files_, open_audit_directory(settings_));
  return {};
}

void DataDirectory::reload_keys(port::Executor& executor) {
  if (directory_.keyring == nullptr) {
    return;
  }
  const auto rotated = std::make_shared<base::Result<bool>>(false);
  executor.run_blocking(
      kRotationLane, [this, rotated] { *rotated = rotate_with_key_file(settings_, directory_); },
      [this, rotated] { report(*rotated); });
}

void DataDirectory::report(const base::Result<bool>& rotated) {
  const std::string master = encryption::id_text(directory_.keyring->master_key());
  if (!rotated.has_value()) {
    log_.write(node::LogLevel::error,
               fmt::format("the encryption keys were not rotated: {}; keep master key {}",
                           rotated.error().context, master));
    return;
  }
  const std::string& backups = settings_.backups.location;
  const std::string outcome =
      "; the keys were rotated, and it needs no older master key" +
      (backups.empty()
           ? ""
           : fmt::format(", but the backups in {} do until the next backup or 'ostraka key rewrap'",
                         backups));
  log_.write(node::LogLevel::info,
             fmt::format("the data directory is encrypted with master key {}{}", master,
                         *rotated ? outcome : ""));
}

}  // namespace ostraka::server
