#include "platform/engine_rocksdb/encryption/encrypted_files.h"

#include "platform/engine_rocksdb/encryption/encrypted_writer.h"
#include "platform/engine_rocksdb/fetch/disk_wait.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::engine_rocksdb {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

constexpr std::size_t kCipherHeaderBytes = port::FileCiphers::kHeaderBytes;

std::uint64_t plaintext_size(std::uint64_t stored) {
  return stored - std::min<std::uint64_t>(stored, kCipherHeaderBytes);
}

// A null cipher belongs to a file without a complete header, which is empty.
rocksdb::Slice decrypted(const port::StreamCipher* cipher, std::uint64_t offset,
                         const rocksdb::Slice& stored, char* scratch) {
  if (cipher == nullptr) {
    return {scratch, 0};
  }
  cipher->apply(offset, {stored.data(), stored.size()}, scratch);
  return {scratch, stored.size()};
}

// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): it loses track of the text in an IOStatus
class DecryptingSequentialFile final : public rocksdb::FSSequentialFile {
 public:
  DecryptingSequentialFile(std::unique_ptr<rocksdb::FSSequentialFile> file,
                           std::unique_ptr<port::StreamCipher> cipher)
      : file_(std::move(file)), cipher_(std::move(cipher)) {}

  IOStatus Read(std::size_t size, const IOOptions& options, rocksdb::Slice* result, char* scratch,
                IODebugContext* debug) override {
    rocksdb::Slice stored;
    IOStatus status = file_->Read(size, options, &stored, scratch, debug);
    *result = decrypted(cipher_.get(), offset_, stored, scratch);
    offset_ += result->size();
    return status;
  }
  IOStatus Skip(std::uint64_t size) override {
    offset_ += size;
    return file_->Skip(size);
  }

 private:
  const std::unique_ptr<rocksdb::FSSequentialFile> file_;
  const std::unique_ptr<port::StreamCipher> cipher_;
  std::uint64_t offset_ = 0;
};

class DecryptingRandomFile final : public CachedFile {
 public:
  DecryptingRandomFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file,
                       std::unique_ptr<port::StreamCipher> cipher)
      : file_(std::move(file)),
        cached_(dynamic_cast<const CachedFile*>(file_.get())),
        cipher_(std::move(cipher)) {}

  [[nodiscard]] std::optional<std::size_t> read_cached(std::uint64_t offset,
                                                       std::span<char> to) const override {
    const std::optional<std::size_t> bytes =
        cached_ == nullptr ? std::nullopt : cached_->read_cached(kCipherHeaderBytes + offset, to);
    if (!bytes.has_value()) {
      return std::nullopt;
    }
    return decrypted(cipher_.get(), offset, {to.data(), *bytes}, to.data()).size();
  }

  // NOLINTNEXTLINE(readability-function-size): the parameters are RocksDB's
  IOStatus Read(std::uint64_t offset, std::size_t size, const IOOptions& options,
                rocksdb::Slice* result, char* scratch, IODebugContext* debug) const override {
    rocksdb::Slice stored;
    IOStatus status =
        file_->Read(kCipherHeaderBytes + offset, size, options, &stored, scratch, debug);
    *result = decrypted(cipher_.get(), offset, stored, scratch);
    return status;
  }

  IOStatus Prefetch(std::uint64_t offset, std::size_t size, const IOOptions& options,
                    IODebugContext* debug) override {
    return file_->Prefetch(kCipherHeaderBytes + offset, size, options, debug);
  }
  void Hint(AccessPattern pattern) override { file_->Hint(pattern); }
  IOStatus InvalidateCache(std::size_t offset, std::size_t size) override {
    return file_->InvalidateCache(kCipherHeaderBytes + offset, size);
  }

 private:
  const std::unique_ptr<rocksdb::FSRandomAccessFile> file_;
  const CachedFile* const cached_;  // null if file_ is not one
  const std::unique_ptr<port::StreamCipher> cipher_;
};

class EncryptedFiles final : public rocksdb::FileSystemWrapper {
 public:
  EncryptedFiles(const std::shared_ptr<rocksdb::FileSystem>& files,
                 std::shared_ptr<const port::FileCiphers> ciphers)
      : FileSystemWrapper(files), ciphers_(std::move(ciphers)) {}
  [[nodiscard]] const char* Name() const override { return "OstrakaEncryptedFiles"; }

  IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file,
                             IODebugContext* debug) override {
    std::unique_ptr<rocksdb::FSSequentialFile> stored;
    std::unique_ptr<port::StreamCipher> cipher;
    std::array<char, kCipherHeaderBytes> scratch = {};
    rocksdb::Slice header;
    IOStatus status = target()->NewSequentialFile(path, options, &stored, debug);
    if (status.ok()) {
      status = stored->Read(scratch.size(), IOOptions(), &header, scratch.data(), debug);
    }
    if (status.ok()) {
      status = open_cipher(path, header, cipher);
    }
    if (status.ok()) {
      *file = std::make_unique<DecryptingSequentialFile>(std::move(stored), std::move(cipher));
    }
    return status;
  }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               IODebugContext* debug) override {
    std::unique_ptr<rocksdb::FSRandomAccessFile> stored;
    std::unique_ptr<port::StreamCipher> cipher;
    std::array<char, kCipherHeaderBytes> scratch = {};
    rocksdb::Slice header;
    IOStatus status = target()->NewRandomAccessFile(path, options, &stored, debug);
    if (status.ok()) {
      status = stored->Read(0, scratch.size(), IOOptions(), &header, scratch.data(), debug);
    }
    if (status.ok()) {
      status = open_cipher(path, header, cipher);
    }
    if (status.ok()) {
      *file = std::make_unique<DecryptingRandomFile>(std::move(stored), std::move(cipher));
    }
    return status;
  }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok()) {
      *file = make_encrypted_writer(std::move(*file), ciphers_->new_stream());
    }
    return status;
  }

  // RocksDB reopens a file to sync it before an ingest, and to delete it in steps.
  IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                              std::unique_ptr<rocksdb::FSWritableFile>* file,
                              IODebugContext* debug) override {
    IOStatus status = target()->ReopenWritableFile(path, options, file, debug);
    if (status.ok()) {
      *file = make_encrypted_writer(std::move(*file), {});
    }
    return status;
  }

  IOStatus ReuseWritableFile(const std::string& path, const std::string& /*old_path*/,
                             const rocksdb::FileOptions& /*options*/,
                             std::unique_ptr<rocksdb::FSWritableFile>* /*file*/,
                             IODebugContext* /*debug*/) override {
    return IOStatus::NotSupported("an encrypted file cannot be overwritten", path);
  }
  IOStatus NewRandomRWFile(const std::string& path, const rocksdb::FileOptions& /*options*/,
                           std::unique_ptr<rocksdb::FSRandomRWFile>* /*file*/,
                           IODebugContext* /*debug*/) override {
    return IOStatus::NotSupported("an encrypted file cannot be overwritten", path);
  }

  IOStatus Truncate(const std::string& path, std::size_t size, const IOOptions& options,
                    IODebugContext* debug) override {
    return target()->Truncate(path, kCipherHeaderBytes + size, options, debug);
  }
  IOStatus GetFileSize(const std::string& path, const IOOptions& options, std::uint64_t* size,
                       IODebugContext* debug) override {
    IOStatus status = target()->GetFileSize(path, options, size, debug);
    if (status.ok()) {
      *size = plaintext_size(*size);
    }
    return status;
  }
  IOStatus GetChildrenFileAttributes(const std::string& folder, const IOOptions& options,
                                     std::vector<rocksdb::FileAttributes>* files,
                                     IODebugContext* debug) override {
    IOStatus status = target()->GetChildrenFileAttributes(folder, options, files, debug);
    for (rocksdb::FileAttributes& file : *files) {
      file.size_bytes = plaintext_size(file.size_bytes);
    }
    return status;
  }

 private:
  // Only a damaged header is corruption. A missing key must not start a repair.
  IOStatus open_cipher(const std::string& path, const rocksdb::Slice& header,
                       std::unique_ptr<port::StreamCipher>& cipher) const {
    if (header.size() < kCipherHeaderBytes) {
      return IOStatus::OK();
    }
    auto opened = ciphers_->open_stream({header.data(), header.size()});
    if (!opened.has_value()) {
      return opened.error().code == base::ErrorCode::corruption
                 ? IOStatus::Corruption(path, opened.error().context)
                 : IOStatus::IOError(path, opened.error().context);
    }
    cipher = *std::move(opened);
    return IOStatus::OK();
  }

  const std::shared_ptr<const port::FileCiphers> ciphers_;
};
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_encryption(
    const std::shared_ptr<rocksdb::FileSystem>& files,
    std::shared_ptr<const port::FileCiphers> ciphers) {
  return std::make_shared<EncryptedFiles>(files, std::move(ciphers));
}

}  // namespace ostraka::engine_rocksdb
