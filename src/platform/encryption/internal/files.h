// The three kinds of encrypted port::File. Offsets and sizes are those of the plaintext.
//
// A write that a kind cannot encrypt safely fails with `unsupported`.
#pragma once

#include "base/result.h"
#include "platform/encryption/keyring.h"
#include "port/file_system.h"

#include <memory>
#include <string>

namespace ostraka::encryption {

struct StoredFile {
  std::unique_ptr<port::File> file;
  std::string path;  // for messages
  std::shared_ptr<const Keyring> keyring;

  [[nodiscard]] std::unexpected<base::Error> failure(base::ErrorCode code,
                                                     const std::string& what) const {
    return base::fail(code, path + ": " + what);
  }
  [[nodiscard]] base::Result<FileKey> key_of(base::ByteView header) const {
    const base::Result<FileKey> key = keyring->key_of(header);
    return key.has_value() ? key : failure(key.error().code, key.error().context);
  }
};

// A log segment: whole sectors are written anywhere, any number of times. The same plaintext at the
// same offset gives the same ciphertext, so a torn rewrite of a batch cannot damage it.
[[nodiscard]] base::Result<std::unique_ptr<port::File>> open_sector_file(StoredFile stored,
                                                                         bool is_new);

// A file that is written in order. A write at offset 0 replaces the whole file, with a new key.
// Other writes must be at its end, and in the process that began it: an earlier process may have
// written further before a crash, and the disk may still hold those bytes.
[[nodiscard]] std::unique_ptr<port::File> open_stream_file(StoredFile stored);

// A backup file. It is written in order from offset 0, and sync() completes it. A read returns only
// authenticated bytes, and otherwise fails with `corruption`.
[[nodiscard]] std::unique_ptr<port::File> open_authenticated_file(StoredFile stored);

}  // namespace ostraka::encryption
