// The ciphers of an encrypted data directory, for an engine that opens files itself. A file that it
// encrypts with them can be read through FileSystem, and the reverse.
//
// Such a file is empty, or a header and then the ciphertext, which is as long as the plaintext. It
// must be append-only: two different bytes encrypted at one offset would share their keystream.
//
// Threads: any.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::port {

// The cipher of one file.
class StreamCipher {
 public:
  StreamCipher() = default;
  StreamCipher(const StreamCipher&) = delete;
  StreamCipher& operator=(const StreamCipher&) = delete;
  virtual ~StreamCipher() = default;

  // Encrypts or decrypts the bytes at `offset`, counted from the end of the header. `out` has room
  // for them, and is either `in.data()` or does not overlap `in`.
  virtual void apply(std::uint64_t offset, base::ByteView in, char* out) const = 0;
};

class FileCiphers {
 public:
  static constexpr std::size_t kHeaderBytes = 64;

  struct NewFile {
    std::string header;
    std::unique_ptr<StreamCipher> cipher;
  };

  FileCiphers() = default;
  FileCiphers(const FileCiphers&) = delete;
  FileCiphers& operator=(const FileCiphers&) = delete;
  virtual ~FileCiphers() = default;

  // Every call returns a different key.
  [[nodiscard]] virtual NewFile new_stream() const = 0;
  // Errors: corruption (the header is damaged), format_unknown, unauthenticated (it names a data
  // key that the directory lacks).
  [[nodiscard]] virtual base::Result<std::unique_ptr<StreamCipher>> open_stream(
      base::ByteView header) const = 0;
};

}  // namespace ostraka::port
