#include "cli/backup/backup_location.h"

#include "cli/commands.h"
#include "cli/store/store_url.h"
#include "storage/backup/directory.h"

#include <fmt/format.h>

#include <filesystem>
#include <utility>

namespace ostraka::cli {

void BackupLocation::declare(CLI::App& app, bool creates) {
  app.add_option("folder", location_,
                 "Backup directory, or the URL of a store such as s3://BUCKET/PREFIX (one per "
                 "cluster)")
      ->required();
  app.add_option("--encryption-key-file", key_file_,
                 creates ? "Encrypt the backup with the master key in this file"
                         : "File with the master keys, if the backup is encrypted")
      ->check(CLI::ExistingPath);
}

int BackupLocation::load_keys() {
  auto masters =
      encryption::read_master_keys(key_file_, directory_of(location_).value_or(location_));
  if (!masters.has_value()) {
    print_error(masters.error().context);
    return kExitUsage;
  }
  masters_ = *std::move(masters);
  return kExitOk;
}

bool BackupLocation::is_object_store() const { return !directory_of(location_).has_value(); }

int BackupLocation::open(encryption::Access access, int code_if_refused) {
  const std::optional<std::string> directory = directory_of(location_);
  const bool creates = access == encryption::Access::create;
  if (std::error_code unused;
      !creates && directory.has_value() && !std::filesystem::is_directory(*directory, unused)) {
    print_error(fmt::format("{} is not a directory", *directory));
    return kExitUsage;
  }
  auto stored = open_location(location_);
  if (!stored.has_value()) {
    const base::ErrorCode code = stored.error().code;
    print_error(stored.error().context);
    if (directory.has_value() ? creates : code == base::ErrorCode::invalid_argument) {
      return kExitUsage;
    }
    return code == base::ErrorCode::deadline_exceeded ? kExitUnreachable : code_if_refused;
  }
  if (const base::Status opened = lock_and_decrypt(*std::move(stored), access);
      !opened.has_value()) {
    print_error(opened.error().code == base::ErrorCode::busy
                    ? fmt::format("{} is locked: another backup is writing to it", location_)
                    : opened.error().context);
    if (opened.error().code == base::ErrorCode::permission_denied) {
      return code_if_refused;
    }
    return opened.error().code == base::ErrorCode::deadline_exceeded ? kExitUnreachable
                                                                     : kExitFailed;
  }
  return kExitOk;
}

base::Status BackupLocation::rotate_keys(const std::string& cluster) {
  if (keyring_ == nullptr) {
    return {};
  }
  OSTRAKA_ASSIGN(const backup::Folder folder, backup::read_folder(*files_));
  if (folder.points.empty() || folder.points.rbegin()->second.cluster == cluster) {
    OSTRAKA_TRY(keyring_->rotate(*files_, *masters_));
  }
  return {};
}

base::Status BackupLocation::lock_and_decrypt(std::unique_ptr<port::FileSystem> stored,
                                              encryption::Access access) {
  OSTRAKA_TRY(access == encryption::Access::read ? base::Status() : stored->lock());
  OSTRAKA_ASSIGN(auto directory, encryption::open_directory(std::move(stored), masters_,
                                                            encryption::Content::backup, access));
  keyring_ = std::move(directory.keyring);
  files_ = std::move(directory.files);
  return {};
}

}  // namespace ostraka::cli
