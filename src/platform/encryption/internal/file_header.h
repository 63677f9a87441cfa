// The header of an encrypted file, from which its key is derived. It is written once and never
// changed. Format: docs/formats/encryption.md.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "platform/encryption/keyring.h"
#include "platform/encryption/keys.h"
#include "port/file_ciphers.h"
#include "port/file_system.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::encryption {

inline constexpr std::size_t kHeaderBytes = port::FileCiphers::kHeaderBytes;

enum class Mode : std::uint8_t {
  stream = 1,         // CTR, append-only
  sectors = 2,        // XTS, overwritten in place
  authenticated = 3,  // GCM, written once
};

struct FileHeader {
  Mode mode = Mode::stream;
  KeyId data_key = 0;
  std::uint64_t writer = 0;  // Keyring::writer() of the process that began the file
};

// For a new file, with the current data key and a random salt.
[[nodiscard]] std::string make_file_header(Mode mode, const Keyring& keyring);
// Errors: corruption, format_unknown.
[[nodiscard]] base::Result<FileHeader> decode_file_header(base::ByteView bytes);
// The first kHeaderBytes of a file, or fewer if it is shorter.
[[nodiscard]] base::Result<std::string> read_header_bytes(port::File& stored);

}  // namespace ostraka::encryption
