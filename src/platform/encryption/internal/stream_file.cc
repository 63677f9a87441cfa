// The encrypted file that is written in order (files.h). Its header is read on first use, so that a
// temporary file that a crash has damaged can still be opened and replaced.
#include "platform/encryption/internal/ciphers.h"
#include "platform/encryption/internal/file_header.h"
#include "platform/encryption/internal/files.h"

#include <algorithm>
#include <utility>

namespace ostraka::encryption {
namespace {

class StreamFile final : public port::File {
 public:
  explicit StreamFile(StoredFile stored) : stored_(std::move(stored)) {}

  base::Result<std::size_t> read_at(std::uint64_t offset, std::span<char> out) override {
    OSTRAKA_ASSIGN(const std::size_t count, stored_.file->read_at(kHeaderBytes + offset, out));
    if (count > 0) {
      OSTRAKA_TRY(load_cipher());
      cipher_->apply(offset, {out.data(), count}, out.data());
    }
    return count;
  }

  base::Status write_at(std::uint64_t offset, std::span<const base::ByteView> pieces) override {
    std::string bytes;
    if (offset == 0) {
      OSTRAKA_TRY(truncate(0));
      port::FileCiphers::NewFile begun = stored_.keyring->new_stream();
      bytes = std::move(begun.header);
      cipher_ = std::move(begun.cipher);
      is_appendable_ = true;
    } else {
      OSTRAKA_TRY(check_append(offset));
    }
    const std::size_t header_bytes = bytes.size();
    for (const base::ByteView piece : pieces) {
      bytes += piece;
    }
    cipher_->apply(offset, base::ByteView(bytes).substr(header_bytes), &bytes[header_bytes]);
    const base::ByteView ciphertext = bytes;
    return stored_.file->write_at(kHeaderBytes + offset - header_bytes, {&ciphertext, 1});
  }

  base::Status sync() override { return stored_.file->sync(); }
  base::Status preallocate(std::uint64_t /*bytes*/) override { return refusal(); }
  base::Status truncate(std::uint64_t bytes) override {
    if (bytes != 0) {
      return refusal();
    }
    cipher_.reset();
    return stored_.file->truncate(0);
  }
  base::Result<std::uint64_t> size() override {
    OSTRAKA_ASSIGN(const std::uint64_t bytes, stored_.file->size());
    return bytes - std::min<std::uint64_t>(bytes, kHeaderBytes);
  }

 private:
  [[nodiscard]] std::unexpected<base::Error> refusal() const {
    return stored_.failure(base::ErrorCode::unsupported,
                           "an encrypted file can only be replaced, or appended to by the process "
                           "that began it");
  }

  base::Status check_append(std::uint64_t offset) {
    OSTRAKA_ASSIGN(const std::uint64_t end, size());
    if (offset != end) {
      return refusal();
    }
    OSTRAKA_TRY(load_cipher());
    return is_appendable_ ? base::Status() : refusal();
  }

  base::Status load_cipher() {
    if (cipher_ != nullptr) {
      return {};
    }
    OSTRAKA_ASSIGN(const std::string header, read_header_bytes(*stored_.file));
    OSTRAKA_ASSIGN(const FileKey key, stored_.key_of(header));
    cipher_ = make_stream_cipher(key);
    is_appendable_ = decode_file_header(header)->writer == stored_.keyring->writer();
    return {};
  }

  StoredFile stored_;
  std::unique_ptr<port::StreamCipher> cipher_;
  bool is_appendable_ = false;
};

}  // namespace

std::unique_ptr<port::File> open_stream_file(StoredFile stored) {
  return std::make_unique<StreamFile>(std::move(stored));
}

}  // namespace ostraka::encryption
