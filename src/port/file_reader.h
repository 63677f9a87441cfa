// Small reads of open files that need neither a pool thread nor a wait of the reactor. An executor
// that has them implements this interface too. Its users must also work without it.
//
// Threads: the executor's reactor. Limits: the reader owns a fixed number of buffers, and accepts a
// fixed number of reads.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <cstdint>
#include <functional>

namespace ostraka::port {

class FileReader {
 public:
  static constexpr std::size_t kBytesMax = std::size_t{32} << 10;
  static constexpr std::size_t kBufferAlignment = 4096;  // for direct I/O
  // The bytes are valid during the call. There may be fewer than asked, and none after an error.
  using OnRead = std::move_only_function<void(base::ByteView bytes)>;

  FileReader() = default;
  FileReader(const FileReader&) = delete;
  FileReader& operator=(const FileReader&) = delete;
  virtual ~FileReader() = default;

  // False if the system lacks such reads, or while too many wait.
  [[nodiscard]] virtual bool can_read() const = 0;
  // Requires can_read(). Calls `done` on the reactor, never synchronously. The descriptor must stay
  // open as long as `done` lives, which is destroyed after the read even if it is never called.
  virtual void read(int descriptor, std::uint64_t offset, std::size_t size, OnRead done) = 0;
};

}  // namespace ostraka::port
