#include "platform/encryption/directory.h"

#include "platform/encryption/internal/encrypted_file_system.h"
#include "platform/encryption/internal/file_header.h"
#include "platform/encryption/key_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::encryption {
namespace {

using base::ErrorCode;

// That of quarantine/CASE/tables/FILE. The limit also ends a loop of symbolic links.
constexpr int kDepthMax = 4;

// Other names in a backup directory are the operator's own.
constexpr std::string_view kBackupPrefix = "point-";

struct DataKeyUse {
  Usage usage = {};
  std::string example = {};  // a file
};
using DataKeyUses = std::map<KeyId, DataKeyUse>;

void note_file(port::FileSystem& stored, const std::string& path, DataKeyUses& uses) {
  const auto file = stored.open(path, port::OpenMode::read_only);
  if (!file.has_value()) {
    return;
  }
  const auto header = decode_file_header(read_header_bytes(**file).value_or(std::string()));
  if (header.has_value()) {
    DataKeyUse& use = uses[header->data_key];
    ++use.usage.files;
    use.usage.bytes += (*file)->size().value_or(0);
    use.example = path;
  }
}

// Skips whatever has no intact header. The owner of such a file reports it, if it needs the file.
DataKeyUses find_data_keys(port::FileSystem& stored, std::optional<Content> content) {
  DataKeyUses uses;
  std::vector<std::pair<std::string, int>> pending{{".", 0}};
  while (!pending.empty()) {
    const auto [path, depth] = std::move(pending.back());
    pending.pop_back();
    const base::Result<std::vector<std::string>> names = stored.list(path);
    if (!names.has_value()) {
      note_file(stored, path, uses);
    } else if (depth > 0 && !keyrings_among(*names).empty()) {
      continue;  // a directory with its own keys, such as a backup that the operator keeps here
    } else if (depth < kDepthMax) {
      for (const std::string& name : *names) {
        if (depth > 0 || content != Content::backup || name.starts_with(kBackupPrefix)) {
          pending.emplace_back(depth == 0 ? name : path + "/" + name, depth + 1);
        }
      }
    }
  }
  return uses;
}

base::Result<bool> has_no_data(port::FileSystem& stored, Content content,
                               std::string_view audit_entry) {
  // What a new file system has, and what an interrupted first start can leave.
  constexpr std::array<std::string_view, 6> kHarmless{"lost+found", "LOCK",       "KEYRING.new",
                                                      "origin",     "origin.new", "IDENTITY.new"};
  OSTRAKA_ASSIGN(const std::vector<std::string> names, stored.list("."));
  return std::ranges::all_of(names, [&](const std::string& name) {
    return content == Content::backup
               ? !name.starts_with(kBackupPrefix) && name != "IDENTITY"
               : name == audit_entry || std::ranges::find(kHarmless, name) != kHarmless.end();
  });
}

std::unexpected<base::Error> key_refusal(std::string why) {
  return base::fail(ErrorCode::unauthenticated, std::move(why));
}

std::unexpected<base::Error> refuse_lost_keyring() {
  return key_refusal(
      fmt::format("it has encrypted files, but {} is missing; restore that file", kKeyringName));
}

std::unexpected<base::Error> refuse_without_keyring(port::FileSystem& stored,
                                                    std::optional<Content> content, Access access) {
  if (!find_data_keys(stored, content).empty()) {
    return refuse_lost_keyring();
  }
  return key_refusal(access == Access::create
                         ? "it already has files that are not encrypted, and encryption needs an "
                           "empty directory; omit --encryption-key-file, or see "
                           "docs/guides/encryption.md"
                         : "it is not encrypted");
}

base::Result<std::shared_ptr<Keyring>> open_keyring(port::FileSystem& stored,
                                                    const MasterKeys& masters,
                                                    std::optional<Content> content, Access access,
                                                    std::string_view audit_entry) {
  const auto may_create = [&]() -> base::Result<bool> {
    return access == Access::create && content.has_value()
               ? has_no_data(stored, *content, audit_entry)
               : false;
  };
  // The lock is a file, so a directory that will be refused is not locked.
  if (access != Access::read && (is_encrypted(stored) == true || may_create() == true)) {
    OSTRAKA_TRY(stored.lock());
  }
  OSTRAKA_ASSIGN(const bool has_keyring, is_encrypted(stored));
  if (has_keyring) {
    return Keyring::load(stored, masters);
  }
  OSTRAKA_ASSIGN(const bool creates, may_create());
  if (!creates) {
    return refuse_without_keyring(stored, content, access);
  }
  OSTRAKA_TRY(stored.lock());
  return Keyring::create(stored, masters, *content);
}

// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): the result owns the file system
base::Result<Directory> open_encrypted(std::unique_ptr<port::FileSystem> stored,
                                       const MasterKeys& masters, std::optional<Content> content,
                                       Access access, std::string_view audit_entry) {
  OSTRAKA_ASSIGN(const std::shared_ptr<Keyring> keyring,
                 open_keyring(*stored, masters, content, access, audit_entry));
  if (content.has_value() && keyring->content() != *content) {
    return key_refusal(*content == Content::node ? "it is a backup, not a data directory"
                                                 : "it is a data directory, not a backup");
  }
  std::map<KeyId, Usage> usage;
  for (const auto& [id, use] : find_data_keys(*stored, keyring->content())) {
    if (!keyring->has_data_key(id)) {
      return key_refusal(fmt::format(
          "{} needs data key {}, which is not in {}; one of the two files is from another "
          "directory or another time",
          use.example, id_text(id), kKeyringName));
    }
    usage[id] = use.usage;
  }
  if (access != Access::read) {
    // The last process may have died between replacing the keyring and syncing its name.
    OSTRAKA_TRY(stored->sync_directory("."));
  }
  return Directory{.files = make_encrypted_file_system(std::move(stored), keyring),
                   .keyring = keyring,
                   .usage = std::move(usage)};
}
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

base::Result<Directory> open_plaintext(std::unique_ptr<port::FileSystem> stored,
                                       std::optional<Content> content) {
  // If a data directory cannot be searched, the caller's first access reports that.
  OSTRAKA_ASSIGN(const bool has_keyring, content == Content::backup
                                             ? is_encrypted(*stored)
                                             : is_encrypted(*stored) == true);
  if (has_keyring) {
    return key_refusal("it is encrypted; specify its key file with --encryption-key-file");
  }
  // The IDENTITY of a data directory records that it is encrypted, but a backup has no such file.
  if (content == Content::backup && !find_data_keys(*stored, content).empty()) {
    return refuse_lost_keyring();
  }
  return Directory{.files = std::move(stored)};
}

}  // namespace

base::Result<bool> is_encrypted(port::FileSystem& stored) {
  OSTRAKA_ASSIGN(const auto names, stored.list("."));
  return !keyrings_among(names).empty();
}

base::Result<std::optional<MasterKeys>> read_master_keys(const std::string& key_file,
                                                         const std::string& directory) {
  if (key_file.empty()) {
    return std::optional<MasterKeys>();
  }
  const auto invalid = [&](const std::string& why) {
    return base::fail(ErrorCode::invalid_argument,
                      fmt::format("--encryption-key-file {}: {}", key_file, why));
  };
  if (is_key_file_inside(key_file, directory)) {
    return invalid(
        fmt::format("is inside {}, so a copy of the data would include its key", directory));
  }
  base::Result<MasterKeys> masters = read_key_file(key_file);
  if (!masters.has_value()) {
    return invalid(masters.error().context);
  }
  return std::optional(*std::move(masters));
}

base::Result<Directory> open_directory(std::unique_ptr<port::FileSystem> stored,
                                       const std::optional<MasterKeys>& masters,
                                       std::optional<Content> content, Access access,
                                       std::string_view audit_entry) {
  const std::string root = stored->root();
  base::Result<Directory> opened =
      masters.has_value()
          ? open_encrypted(std::move(stored), *masters, content, access, audit_entry)
          : open_plaintext(std::move(stored), content);
  // The errors of the file system name the directory themselves.
  if (!opened.has_value() && (opened.error().code == ErrorCode::unauthenticated ||
                              opened.error().context.starts_with(kKeyringName))) {
    opened.error().context = fmt::format("directory {}: {}", root, opened.error().context);
  }
  return opened;
}

}  // namespace ostraka::encryption
