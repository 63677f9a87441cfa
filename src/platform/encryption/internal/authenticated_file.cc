// The encrypted file for backups (files.h): a header and a sequence of authenticated chunks.
#include "platform/encryption/internal/ciphers.h"
#include "platform/encryption/internal/file_header.h"
#include "platform/encryption/internal/files.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::encryption {
namespace {

// Larger: a read decrypts more bytes that it does not need. Smaller: tags take more space.
constexpr std::size_t kChunkBytes = std::size_t{16} << 10;
constexpr std::size_t kSealedChunkBytes = kChunkBytes + ChunkCipher::kTagBytes;

class AuthenticatedFile final : public port::File {
 public:
  explicit AuthenticatedFile(StoredFile stored) : stored_(std::move(stored)) {}

  base::Result<std::size_t> read_at(std::uint64_t offset, std::span<char> out) override {
    OSTRAKA_ASSIGN(const std::uint64_t chunks, count_chunks());
    std::size_t done = 0;
    std::string chunk;
    // A read beyond the end checks the last chunk, which proves that the file ends there.
    for (std::uint64_t number = std::min(offset / kChunkBytes, chunks - 1);
         number < chunks && (done < out.size() || out.empty()); ++number) {
      OSTRAKA_TRY(read_chunk(number, number == chunks - 1, chunk));
      const std::uint64_t skipped = offset + done - number * kChunkBytes;
      if (skipped >= chunk.size() || out.empty()) {
        break;
      }
      done += chunk.copy(&out[done], out.size() - done, skipped);
    }
    return done;
  }

  base::Status write_at(std::uint64_t offset, std::span<const base::ByteView> pieces) override {
    if (offset == 0) {
      OSTRAKA_TRY(begin());
    } else if (!writing_.has_value() || offset != written_bytes()) {
      return refusal();
    }
    for (const base::ByteView piece : pieces) {
      writing_->pending += piece;
    }
    return write_chunks(/*completes=*/false);
  }

  base::Status sync() override {
    if (writing_.has_value()) {
      OSTRAKA_TRY(write_chunks(/*completes=*/true));
    }
    return stored_.file->sync();
  }
  base::Status preallocate(std::uint64_t /*bytes*/) override { return refusal(); }
  base::Status truncate(std::uint64_t bytes) override { return bytes == 0 ? begin() : refusal(); }

  base::Result<std::uint64_t> size() override {
    if (writing_.has_value()) {
      return written_bytes();
    }
    OSTRAKA_ASSIGN(const std::uint64_t bytes, stored_.file->size());
    OSTRAKA_ASSIGN(const std::uint64_t chunks, count_chunks());
    return bytes - std::min(bytes, kHeaderBytes + chunks * ChunkCipher::kTagBytes);
  }

 private:
  struct Writing {
    std::uint64_t chunks = 0;  // already written
    std::string pending = {};  // plaintext
  };

  [[nodiscard]] std::unexpected<base::Error> refusal() const {
    return stored_.failure(base::ErrorCode::unsupported,
                           "an encrypted backup file is written once and in order");
  }
  [[nodiscard]] std::uint64_t written_bytes() const {
    return writing_->chunks * kChunkBytes + writing_->pending.size();
  }

  base::Status begin() {
    writing_.reset();
    cipher_.reset();
    OSTRAKA_TRY(stored_.file->truncate(0));
    const std::string header = make_file_header(Mode::authenticated, *stored_.keyring);
    const base::ByteView piece = header;
    OSTRAKA_TRY(stored_.file->write_at(0, {&piece, 1}));
    cipher_.emplace(stored_.key_of(header).value());
    writing_ = Writing{};
    return {};
  }

  // Holds back the last chunk until the file is complete, because it is sealed differently.
  base::Status write_chunks(bool completes) {
    const std::uint64_t at = kHeaderBytes + writing_->chunks * kSealedChunkBytes;
    base::ByteView rest = writing_->pending;
    std::string sealed;
    for (; rest.size() > kChunkBytes; rest.remove_prefix(kChunkBytes)) {
      cipher_->seal(writing_->chunks++, /*is_last=*/false, rest.substr(0, kChunkBytes), sealed);
    }
    if (completes) {
      cipher_->seal(writing_->chunks, /*is_last=*/true, rest, sealed);
    }
    writing_->pending.erase(0, writing_->pending.size() - rest.size());
    const base::ByteView piece = sealed;
    base::Status written = stored_.file->write_at(at, {&piece, 1});
    if (completes || !written.has_value()) {
      writing_.reset();  // no nonce may be used twice
    }
    return written;
  }

  // At least 1, because even an empty file has a last chunk.
  base::Result<std::uint64_t> count_chunks() {
    OSTRAKA_ASSIGN(const std::uint64_t bytes, stored_.file->size());
    if (bytes <= kHeaderBytes + kSealedChunkBytes) {
      return 1;
    }
    // A read of the whole plaintext would never reach an empty last chunk, and so not check it.
    const std::uint64_t last_byte = bytes - kHeaderBytes - 1;
    if (last_byte % kSealedChunkBytes < ChunkCipher::kTagBytes) {
      return stored_.failure(base::ErrorCode::corruption, "it is truncated or was modified");
    }
    return last_byte / kSealedChunkBytes + 1;
  }

  base::Status read_chunk(std::uint64_t number, bool is_last, std::string& out) {
    if (!cipher_.has_value()) {
      OSTRAKA_ASSIGN(const std::string header, read_header_bytes(*stored_.file));
      OSTRAKA_ASSIGN(const FileKey key, stored_.key_of(header));
      cipher_.emplace(key);
    }
    const std::uint64_t at = kHeaderBytes + number * kSealedChunkBytes;
    std::string sealed(kSealedChunkBytes, '\0');
    OSTRAKA_ASSIGN(const std::size_t count, stored_.file->read_at(at, sealed));
    sealed.resize(count);
    if (!cipher_->open(number, is_last, sealed, out)) {
      return stored_.failure(base::ErrorCode::corruption,
                             fmt::format("the data at offset {} is damaged or was modified", at));
    }
    return {};
  }

  StoredFile stored_;
  std::optional<ChunkCipher> cipher_;
  std::optional<Writing> writing_ = std::nullopt;
};

}  // namespace

std::unique_ptr<port::File> open_authenticated_file(StoredFile stored) {
  return std::make_unique<AuthenticatedFile>(std::move(stored));
}

}  // namespace ostraka::encryption
