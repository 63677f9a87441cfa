// Opens a data directory or a backup directory, with or without encryption. Every program opens
// them here, so that a missing or wrong key is refused before anything reads or changes a file.
// Without this check, ciphertext would look like damage and start a repair.
//
// Threads: blocking.
#pragma once

#include "base/result.h"
#include "platform/encryption/keyring.h"
#include "platform/encryption/master_keys.h"
#include "port/file_system.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::encryption {

enum class Access : std::uint8_t {
  read,    // changes nothing and takes no lock
  write,   // locks an encrypted directory
  create,  // as `write`; if master keys are given, a directory without data becomes encrypted
};

struct Usage {
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
};

struct Directory {
  std::unique_ptr<port::FileSystem> files;     // reads and writes plaintext
  std::shared_ptr<Keyring> keyring = nullptr;  // null: not encrypted
  std::map<KeyId, Usage> usage = {};           // of each data key, when it was opened
};

[[nodiscard]] base::Result<bool> is_encrypted(port::FileSystem& stored);

// Reads the keys for `directory` from the key file; none if `key_file` is empty. Errors:
// invalid_argument, with a context that names the flag and the file.
[[nodiscard]] base::Result<std::optional<MasterKeys>> read_master_keys(
    const std::string& key_file, const std::string& directory);

// `masters` must be given exactly if the directory is encrypted. Without `content`, either kind of
// directory is accepted, but none is created. Does not rotate keys. The name `audit_entry` in a
// data directory does not count as data, because the audit log is never encrypted.
//
// Errors, whose context is a complete message: unauthenticated (the keys do not fit the directory),
// corruption (of KEYRING), format_unknown, busy, and those of the file system.
[[nodiscard]] base::Result<Directory> open_directory(std::unique_ptr<port::FileSystem> stored,
                                                     const std::optional<MasterKeys>& masters,
                                                     std::optional<Content> content, Access access,
                                                     std::string_view audit_entry = {});

}  // namespace ostraka::encryption
