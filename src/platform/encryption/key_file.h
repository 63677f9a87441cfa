// Reads, creates and changes the file that --encryption-key-file names.
//
// Every call blocks. A change is atomic, and durable when it returns. The context of an error does
// not name the file.
#pragma once

#include "base/result.h"
#include "platform/encryption/master_keys.h"

#include <functional>
#include <string>

namespace ostraka::encryption {

// Errors: invalid_argument (not a key file), io_error.
[[nodiscard]] base::Result<MasterKeys> read_key_file(const std::string& path);

// Creates a file with one new key, which only its owner can read. Errors: already_exists, io_error.
[[nodiscard]] base::Result<MasterKeys> create_key_file(const std::string& path);

// Replaces the keys with what `change` makes of them, and keeps the file's owner and mode.
// Concurrent calls run one after the other. Errors: those of read_key_file() and `change`.
[[nodiscard]] base::Result<MasterKeys> change_key_file(
    const std::string& path, const std::function<base::Status(MasterKeys&)>& change);

[[nodiscard]] bool is_readable_by_everyone(const std::string& path);
// Whether a copy of `directory` would include the key file.
[[nodiscard]] bool is_key_file_inside(const std::string& path, const std::string& directory);

}  // namespace ostraka::encryption
