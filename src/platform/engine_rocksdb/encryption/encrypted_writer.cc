#include "platform/engine_rocksdb/encryption/encrypted_writer.h"

#include <cstring>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

constexpr std::size_t kDirectBlockBytes = 4096;
// The most that one system call writes.
constexpr std::size_t kCiphertextBytesMax = std::size_t{1} << 20;

struct alignas(kDirectBlockBytes) CiphertextBuffer {
  char bytes[kCiphertextBytesMax];
};

// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): it loses track of the text in an IOStatus
class EncryptedWriter final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using Status = rocksdb::IOStatus;
  using Options = rocksdb::IOOptions;
  using Debug = rocksdb::IODebugContext;

  EncryptedWriter(std::unique_ptr<rocksdb::FSWritableFile> file, port::FileCiphers::NewFile begun)
      : FSWritableFileOwnerWrapper(std::move(file)),
        begun_(std::move(begun)),
        is_direct_(target()->use_direct_io()) {}

  Status Append(const rocksdb::Slice& data, const Options& options, Debug* debug) override {
    if (begun_.cipher == nullptr) {
      return not_appendable();
    }
    for (base::ByteView rest(data.data(), data.size()); !rest.empty() && failure_.ok();) {
      if (buffer_ == nullptr) {
        buffer_ = std::make_unique_for_overwrite<CiphertextBuffer>();
        filled_ = begun_.header.copy(buffer_->bytes, begun_.header.size());
      }
      const base::ByteView piece = rest.substr(0, kCiphertextBytesMax - filled_);
      begun_.cipher->apply(size_, piece, &buffer_->bytes[filled_]);
      rest.remove_prefix(piece.size());
      size_ += piece.size();
      filled_ += piece.size();
      is_dirty_ = true;
      if (!is_direct_ || filled_ == kCiphertextBytesMax) {
        write_buffer(options, debug);
      }
    }
    return failure_;
  }
  // The verification data is a checksum of the plaintext.
  Status Append(const rocksdb::Slice& data, const Options& options,
                const rocksdb::DataVerificationInfo& /*verification*/, Debug* debug) override {
    return Append(data, options, debug);
  }
  Status PositionedAppend(const rocksdb::Slice& /*data*/, std::uint64_t /*offset*/,
                          const Options& /*options*/, Debug* /*debug*/) override {
    return not_appendable();
  }
  Status PositionedAppend(const rocksdb::Slice& /*data*/, std::uint64_t /*offset*/,
                          const Options& /*options*/,
                          const rocksdb::DataVerificationInfo& /*verification*/,
                          Debug* /*debug*/) override {
    return not_appendable();
  }

  Status Truncate(std::uint64_t size, const Options& options, Debug* debug) override {
    begun_.cipher.reset();  // a later append would reuse a keystream
    write_buffer(options, debug);
    return failure_.ok() ? target()->Truncate(kHeader + size, options, debug) : failure_;
  }
  Status Sync(const Options& options, Debug* debug) override {
    Status written = write_rest(options, debug);
    return written.ok() ? target()->Sync(options, debug) : written;
  }
  Status Fsync(const Options& options, Debug* debug) override {
    Status written = write_rest(options, debug);
    return written.ok() ? target()->Fsync(options, debug) : written;
  }
  Status Close(const Options& options, Debug* debug) override {
    write_buffer(options, debug);
    Status closed = target()->Close(options, debug);
    return failure_.ok() ? closed : failure_;
  }
  Status RangeSync(std::uint64_t offset, std::uint64_t size, const Options& options,
                   Debug* debug) override {
    return is_direct_ ? Status::OK() : target()->RangeSync(offset, size, options, debug);
  }

  [[nodiscard]] bool use_direct_io() const override { return false; }
  [[nodiscard]] bool IsSyncThreadSafe() const override {
    return !is_direct_ && target()->IsSyncThreadSafe();
  }
  std::uint64_t GetFileSize(const Options& /*options*/, Debug* /*debug*/) override { return size_; }

 private:
  static constexpr std::size_t kHeader = port::FileCiphers::kHeaderBytes;

  [[nodiscard]] static Status not_appendable() {
    return Status::IOError("an encrypted file is written once and in order");
  }

  // Only direct I/O leaves bytes in the buffer. Otherwise a sync uses no state of this object, so
  // it may run during an append.
  Status write_rest(const Options& options, Debug* debug) {
    if (!is_direct_) {
      return Status::OK();
    }
    write_buffer(options, debug);
    return failure_;
  }

  // A failure is permanent, because the end of the file is then unknown.
  void write_buffer(const Options& options, Debug* debug) {
    if (!std::exchange(is_dirty_, false) || !failure_.ok()) {
      return;
    }
    failure_ = is_direct_
                   ? write_blocks(options, debug)
                   : target()->Append({buffer_->bytes, std::exchange(filled_, 0)}, options, debug);
  }

  // A partial last block is padded and cut off again. It stays in the buffer for the next write.
  Status write_blocks(const Options& options, Debug* debug) {
    const std::uint64_t end = kHeader + size_;
    const std::size_t partial = filled_ % kDirectBlockBytes;
    const std::size_t padding = partial == 0 ? 0 : kDirectBlockBytes - partial;
    char* const bytes = buffer_->bytes;
    std::memset(bytes + filled_, 0, padding);
    Status status =
        target()->PositionedAppend({bytes, filled_ + padding}, end - filled_, options, debug);
    std::memmove(bytes, bytes + filled_ - partial, partial);
    filled_ = partial;
    return status.ok() && padding > 0 ? target()->Truncate(end, options, debug) : status;
  }

  port::FileCiphers::NewFile begun_;
  const bool is_direct_;
  std::unique_ptr<CiphertextBuffer> buffer_;
  std::size_t filled_ = 0;
  bool is_dirty_ = false;   // the buffer has bytes that the file lacks
  std::uint64_t size_ = 0;  // of the plaintext
  Status failure_;
};
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

}  // namespace

std::unique_ptr<rocksdb::FSWritableFile> make_encrypted_writer(
    std::unique_ptr<rocksdb::FSWritableFile> file, port::FileCiphers::NewFile begun) {
  return std::make_unique<EncryptedWriter>(std::move(file), std::move(begun));
}

}  // namespace ostraka::engine_rocksdb
