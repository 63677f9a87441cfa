#include "platform/encryption/internal/encrypted_file_system.h"

#include "platform/encryption/internal/files.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace ostraka::encryption {
namespace {

constexpr std::string_view kLogPrefix = "wal/";
constexpr std::string_view kTemporarySuffix = ".new";  // of port::replace_file()

// A directory with this marker has no IDENTITY to stop a release that does not know encryption.
// Under another name, such a release finds only foreign files and refuses the directory.
constexpr const char* kMarker = "CONTRIBUTES";
constexpr const char* kStoredMarker = "CONTRIBUTES.encrypted";

constexpr std::array<std::string_view, 12> kPlaintextFiles{
    kKeyringName, "LOCK",     "IDENTITY",     "IDENTITY.next", "BARRED",  kMarker,
    "origin",     "timeouts", "standby_sync", "start_room",    "LINEAGE", "FORK"};

std::string_view final_name(std::string_view path) {
  return path.ends_with(kTemporarySuffix) ? path.substr(0, path.size() - kTemporarySuffix.size())
                                          : path;
}

bool is_keyring_file(const std::string& path) { return path.starts_with(kKeyringName); }

std::string stored_path(const std::string& path) { return path == kMarker ? kStoredMarker : path; }

class EncryptedFileSystem final : public port::FileSystem {
 public:
  EncryptedFileSystem(std::unique_ptr<port::FileSystem> stored,
                      std::shared_ptr<const Keyring> keyring)
      : stored_(std::move(stored)), keyring_(std::move(keyring)) {}

  base::Result<std::unique_ptr<port::File>> open(const std::string& path,
                                                 port::OpenMode mode) override {
    OSTRAKA_ASSIGN(std::unique_ptr<port::File> file, stored_->open(stored_path(path), mode));
    if (is_keyring_file(path) ||
        std::ranges::find(kPlaintextFiles, final_name(path)) != kPlaintextFiles.end()) {
      return file;
    }
    // The path chooses the mode. If the header did, a forged backup could avoid authentication.
    StoredFile stored{.file = std::move(file), .path = path, .keyring = keyring_};
    if (keyring_->content() == Content::backup) {
      return open_authenticated_file(std::move(stored));
    }
    if (path.starts_with(kLogPrefix)) {
      return open_sector_file(std::move(stored), mode == port::OpenMode::create_new);
    }
    return open_stream_file(std::move(stored));
  }

  base::Result<std::vector<std::string>> list(const std::string& folder) override {
    OSTRAKA_ASSIGN(std::vector<std::string> names, stored_->list(folder));
    if (folder == ".") {
      std::erase_if(names, is_keyring_file);
      std::ranges::replace(names, std::string(kStoredMarker), std::string(kMarker));
      std::ranges::sort(names);
    }
    return names;
  }

  base::Result<bool> exists(const std::string& path) override {
    return stored_->exists(stored_path(path));
  }
  base::Status make_directory(const std::string& path) override {
    return stored_->make_directory(path);
  }
  base::Status rename(const std::string& from, const std::string& to) override {
    return stored_->rename(stored_path(from), stored_path(to));
  }
  base::Status remove(const std::string& path) override {
    return stored_->remove(stored_path(path));
  }
  base::Status remove_tree(const std::string& path) override {
    return stored_->remove_tree(stored_path(path));
  }
  base::Status sync_directory(const std::string& folder) override {
    return stored_->sync_directory(folder);
  }
  base::Status lock() override { return stored_->lock(); }
  base::Result<std::uint64_t> free_bytes() override { return stored_->free_bytes(); }
  [[nodiscard]] std::string root() const override { return stored_->root(); }
  [[nodiscard]] std::shared_ptr<const port::FileCiphers> ciphers() const override {
    return keyring_;
  }

 private:
  const std::unique_ptr<port::FileSystem> stored_;
  const std::shared_ptr<const Keyring> keyring_;
};

}  // namespace

std::unique_ptr<port::FileSystem> make_encrypted_file_system(
    std::unique_ptr<port::FileSystem> stored, std::shared_ptr<const Keyring> keyring) {
  return std::make_unique<EncryptedFileSystem>(std::move(stored), std::move(keyring));
}

}  // namespace ostraka::encryption
