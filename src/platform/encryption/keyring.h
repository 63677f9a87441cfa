// The data keys of one directory. They are stored in its file KEYRING, wrapped by a master key.
//
// Key rotation. rotate() adds a data key, wraps all data keys with the current master key, and
// replaces KEYRING atomically. A backup gets a file with a new name instead, and then loses the old
// file, because tools that copy backups skip a file whose name and size are unchanged. Older
// releases read only KEYRING, so it mirrors the new file until the cluster has version 6.
//
// Invariant: a data key is in a durable KEYRING before any file uses it, and is never removed.
//
// Failures:
// - A crash or an error before the replacement is durable leaves the old or the new KEYRING. The
//   key file still has both master keys, and no file uses the new data key.
// - A process that finds the new KEYRING after a crash makes it durable before it writes a file.
//
// Threads: any, but one rotate() at a time. Calls that take a FileSystem block.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "platform/encryption/keys.h"
#include "platform/encryption/master_keys.h"
#include "port/file_ciphers.h"
#include "port/file_system.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace ostraka::encryption {

inline constexpr const char* kKeyringName = "KEYRING";
inline constexpr std::size_t kDataKeysMax = 10'000;

// What a directory or an object store holds. It determines how each file is encrypted.
enum class Content : std::uint8_t { node = 1, backup = 2, store = 3 };

// The keyrings among the names in a directory, newest first. Empty: it is not encrypted.
[[nodiscard]] std::vector<std::string> keyrings_among(std::vector<std::string> names);

class Keyring final : public port::FileCiphers {
 public:
  // Durably creates KEYRING with one data key. Errors: those of the file system.
  [[nodiscard]] static base::Result<std::shared_ptr<Keyring>> create(port::FileSystem& files,
                                                                     const MasterKeys& masters,
                                                                     Content content);
  // Changes nothing. Errors: unauthenticated (`masters` lacks the key), corruption, format_unknown,
  // and those of the file system.
  [[nodiscard]] static base::Result<std::shared_ptr<Keyring>> load(port::FileSystem& files,
                                                                   const MasterKeys& masters);

  // Rotates unless the current master key already wraps the data keys; then it only repairs a
  // damaged copy of them. Returns whether it rotated. The caller holds the directory's lock. After
  // an error the keys in use are unchanged. Errors: too_large, and those of the file system.
  [[nodiscard]] base::Result<bool> rotate(port::FileSystem& files, const MasterKeys& masters);

  [[nodiscard]] Content content() const { return content_; }
  // A random number, which marks the files that were begun since the directory was opened.
  [[nodiscard]] std::uint64_t writer() const { return writer_; }
  [[nodiscard]] KeyId master_key() const;
  // The data key of new files.
  [[nodiscard]] KeyId data_key() const;
  [[nodiscard]] bool has_data_key(KeyId id) const;

  // The key of the file that has this header. Errors: as open_stream().
  [[nodiscard]] base::Result<FileKey> key_of(base::ByteView header) const;

  [[nodiscard]] NewFile new_stream() const override;
  [[nodiscard]] base::Result<std::unique_ptr<port::StreamCipher>> open_stream(
      base::ByteView header) const override;

 private:
  explicit Keyring(Content content);
  [[nodiscard]] base::Status store(port::FileSystem& files, const Key& master,
                                   std::vector<Key> keys);
  [[nodiscard]] std::string next_name() const;
  void adopt(KeyId master, std::vector<Key> keys);

  const Content content_;
  const std::uint64_t writer_;
  mutable std::mutex mutex_;
  KeyId master_key_ = 0;
  KeyId data_key_ = 0;
  std::vector<Key> keys_;  // oldest first
  std::map<KeyId, std::size_t> positions_;
  std::vector<std::string> names_;  // of the stored keyrings, newest first
  bool needs_rewrite_ = false;
};

}  // namespace ostraka::encryption
