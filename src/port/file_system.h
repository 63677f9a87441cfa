// The file system interface of one data directory. All calls block: use them at startup or inside
// Executor::run_blocking jobs, never on a running reactor.
//
// Paths are relative to the data directory, use '/' and contain no "..". File contents are durable
// after sync(). A created, renamed or removed name is durable after sync_directory() of its
// directory.
//
// Threads: a File is used by one thread at a time; different files may be used in parallel.
#pragma once

#include "base/bytes.h"
#include "base/rate_limit.h"
#include "base/result.h"
#include "base/strong_id.h"

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::port {

class FileCiphers;

// A durable write that is ready for submission to the kernel, for an executor that can await it
// without a thread (Executor::write_durably).
struct DirectWrite {
  struct Free {
    void operator()(char* memory) const { std::free(memory); }
  };
  int descriptor = -1;  // owned by the File
  std::uint64_t offset = 0;
  std::size_t bytes = 0;
  std::unique_ptr<char, Free> buffer;  // aligned; must live until the write completes
};

class File {
 public:
  File() = default;
  File(const File&) = delete;
  File& operator=(const File&) = delete;
  virtual ~File() = default;  // closes; does not sync

  // Reads up to out.size() bytes at offset; returns how many (less only at the end of the file).
  [[nodiscard]] virtual base::Result<std::size_t> read_at(std::uint64_t offset,
                                                          std::span<char> out) = 0;
  // Writes the pieces consecutively at `offset`. Errors: disk_full, io_error.
  [[nodiscard]] virtual base::Status write_at(std::uint64_t offset,
                                              std::span<const base::ByteView> pieces) = 0;
  // Equivalent to write_at() and sync(), for files in which every write must be durable.
  // Errors: disk_full (the same write may be retried); io_error (the state of the file is unknown,
  // as after a failed sync()).
  [[nodiscard]] virtual base::Status write_durably_at(std::uint64_t offset,
                                                      std::span<const base::ByteView> pieces);
  // Prepares the work of write_durably_at() as a single kernel write that is durable on completion.
  // Copies the pieces and never blocks. Returns nullopt if that is not possible; the caller then
  // uses write_durably_at(), which is always allowed.
  [[nodiscard]] virtual std::optional<DirectWrite> prepare_direct(
      std::uint64_t offset, std::span<const base::ByteView> pieces);
  // Interprets the `result` of a direct write (bytes written, or a negative errno), with the errors
  // of write_durably_at(). nullopt means that write_durably_at() must repeat the whole write.
  [[nodiscard]] virtual std::optional<base::Status> outcome_of(const DirectWrite& write,
                                                               std::int64_t result);
  // fdatasync. After a failure the state of the file is unknown: the caller must not retry, and the
  // process exits.
  [[nodiscard]] virtual base::Status sync() = 0;
  // Extends the file to `bytes` with written zero blocks, so that later writes within it need no
  // metadata update. Errors: disk_full.
  [[nodiscard]] virtual base::Status preallocate(std::uint64_t bytes) = 0;
  [[nodiscard]] virtual base::Status preallocate_rate_limited(std::uint64_t bytes,
                                                              base::RateLimit& /*pace*/) {
    return preallocate(bytes);
  }
  [[nodiscard]] virtual base::Status truncate(std::uint64_t bytes) = 0;
  [[nodiscard]] virtual base::Result<std::uint64_t> size() = 0;
  // Whether the file is encrypted with a key that has been rotated. It should not be recycled.
  [[nodiscard]] virtual bool has_old_key() const { return false; }
};

enum class OpenMode : std::uint8_t {
  read_only,   // must exist
  read_write,  // must exist
  create_new,  // must not exist
  create_or_open,
};

class FileSystem {
 public:
  FileSystem() = default;
  FileSystem(const FileSystem&) = delete;
  FileSystem& operator=(const FileSystem&) = delete;
  virtual ~FileSystem() = default;

  [[nodiscard]] virtual base::Result<std::unique_ptr<File>> open(const std::string& path,
                                                                 OpenMode mode) = 0;
  [[nodiscard]] virtual base::Result<bool> exists(const std::string& path) = 0;
  // The sorted names of the entries of a directory.
  [[nodiscard]] virtual base::Result<std::vector<std::string>> list(const std::string& folder) = 0;
  // Also creates the parents. An existing directory is not an error.
  [[nodiscard]] virtual base::Status make_directory(const std::string& path) = 0;
  [[nodiscard]] virtual base::Status rename(const std::string& from, const std::string& to) = 0;
  [[nodiscard]] virtual base::Status remove(const std::string& path) = 0;
  // Succeeds if missing.
  [[nodiscard]] virtual base::Status remove_tree(const std::string& path) = 0;
  [[nodiscard]] virtual base::Status sync_directory(const std::string& folder) = 0;
  // Takes the exclusive lock of the data directory for the life of this object.
  // Errors: permission_denied, busy (another process holds it).
  [[nodiscard]] virtual base::Status lock() = 0;
  [[nodiscard]] virtual base::Result<std::uint64_t> free_bytes() = 0;
  // The operating system's path of the data directory, for engines that open files themselves.
  // Empty in the simulator.
  [[nodiscard]] virtual std::string root() const = 0;
  // Null unless the directory is encrypted. An engine that opens files itself must then encrypt
  // them with these ciphers (port/file_ciphers.h).
  [[nodiscard]] virtual std::shared_ptr<const FileCiphers> ciphers() const { return nullptr; }
};

// Helpers for small files (identity, manifest). replace_file() is atomic: it writes a temporary
// file, syncs it, renames it, and syncs the directory.
[[nodiscard]] base::Result<std::string> read_whole_file(FileSystem& files, const std::string& path,
                                                        std::uint64_t max_bytes);
[[nodiscard]] base::Status replace_file(FileSystem& files, const std::string& path,
                                        base::ByteView contents);

}  // namespace ostraka::port
