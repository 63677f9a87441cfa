// A port::FileSystem that encrypts the files of another. Every file is encrypted, except for a
// fixed list of control files without user data (docs/formats/encryption.md).
#pragma once

#include "platform/encryption/keyring.h"
#include "port/file_system.h"

#include <memory>

namespace ostraka::encryption {

// list() omits the keyring, so the directory looks as it would without encryption.
[[nodiscard]] std::unique_ptr<port::FileSystem> make_encrypted_file_system(
    std::unique_ptr<port::FileSystem> stored, std::shared_ptr<const Keyring> keyring);

}  // namespace ostraka::encryption
