// The encrypted file for log segments (files.h).
#include "platform/encryption/internal/ciphers.h"
#include "platform/encryption/internal/file_header.h"
#include "platform/encryption/internal/files.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::encryption {
namespace {

constexpr std::size_t kSector = SectorCipher::kSectorBytes;
// The header has a disk block of its own. Direct I/O stays aligned, and no later write touches it.
constexpr std::uint64_t kFirstSectorAt = 4096;

std::size_t total_size(std::span<const base::ByteView> pieces) {
  std::size_t bytes = 0;
  for (const base::ByteView piece : pieces) {
    bytes += piece.size();
  }
  return bytes;
}

class SectorFile final : public port::File {
 public:
  SectorFile(StoredFile stored, const FileKey& key, KeyId data_key)
      : stored_(std::move(stored)), cipher_(key), data_key_(data_key) {}

  base::Result<std::size_t> read_at(std::uint64_t offset, std::span<char> out) override {
    const std::size_t skipped = offset % kSector;
    if (skipped == 0 && out.size() % kSector == 0) {
      return read_sectors(offset, out);
    }
    std::string sectors((skipped + out.size() + kSector - 1) / kSector * kSector, '\0');
    OSTRAKA_ASSIGN(const std::size_t count, read_sectors(offset - skipped, sectors));
    sectors.resize(count);
    return sectors.copy(out.data(), out.size(), std::min(skipped, count));
  }

  base::Status write_at(std::uint64_t offset, std::span<const base::ByteView> pieces) override {
    return write(&port::File::write_at, offset, pieces);
  }
  base::Status write_durably_at(std::uint64_t offset,
                                std::span<const base::ByteView> pieces) override {
    return write(&port::File::write_durably_at, offset, pieces);
  }

  // Encrypts the copy that direct I/O needs anyway.
  std::optional<port::DirectWrite> prepare_direct(std::uint64_t offset,
                                                  std::span<const base::ByteView> pieces) override {
    if ((offset | total_size(pieces)) % kSector != 0) {
      return std::nullopt;
    }
    std::optional<port::DirectWrite> direct =
        stored_.file->prepare_direct(kFirstSectorAt + offset, pieces);
    if (direct.has_value()) {
      cipher_.encrypt(offset, {direct->buffer.get(), direct->bytes});
    }
    return direct;
  }
  std::optional<base::Status> outcome_of(const port::DirectWrite& direct,
                                         std::int64_t result) override {
    return stored_.file->outcome_of(direct, result);
  }

  base::Status sync() override { return stored_.file->sync(); }
  base::Status preallocate(std::uint64_t bytes) override {
    return stored_.file->preallocate(kFirstSectorAt + bytes);
  }
  base::Status preallocate_rate_limited(std::uint64_t bytes, base::RateLimit& pace) override {
    return stored_.file->preallocate_rate_limited(kFirstSectorAt + bytes, pace);
  }
  base::Status truncate(std::uint64_t bytes) override {
    return stored_.file->truncate(kFirstSectorAt + bytes);
  }
  base::Result<std::uint64_t> size() override {
    OSTRAKA_ASSIGN(const std::uint64_t bytes, stored_.file->size());
    return (bytes - std::min(bytes, kFirstSectorAt)) / kSector * kSector;
  }
  [[nodiscard]] bool has_old_key() const override {
    return data_key_ != stored_.keyring->data_key();
  }

 private:
  using Write = base::Status (port::File::*)(std::uint64_t, std::span<const base::ByteView>);

  base::Result<std::size_t> read_sectors(std::uint64_t offset, std::span<char> out) {
    OSTRAKA_ASSIGN(const std::size_t count, stored_.file->read_at(kFirstSectorAt + offset, out));
    const std::size_t whole = count / kSector * kSector;
    cipher_.decrypt(offset, out.first(whole));
    return whole;
  }

  base::Status write(Write how, std::uint64_t offset, std::span<const base::ByteView> pieces) {
    const std::size_t bytes = total_size(pieces);
    if ((offset | bytes) % kSector != 0) {
      return stored_.failure(base::ErrorCode::unsupported, "a write must cover whole sectors");
    }
    std::string sectors;
    sectors.reserve(bytes);
    for (const base::ByteView piece : pieces) {
      sectors += piece;
    }
    cipher_.encrypt(offset, sectors);
    const base::ByteView ciphertext = sectors;
    return (*stored_.file.*how)(kFirstSectorAt + offset, {&ciphertext, 1});
  }

  StoredFile stored_;
  SectorCipher cipher_;
  const KeyId data_key_;
};

}  // namespace

base::Result<std::unique_ptr<port::File>> open_sector_file(StoredFile stored, bool is_new) {
  std::string header;
  if (is_new) {
    header = make_file_header(Mode::sectors, *stored.keyring);
    const std::string padding(kFirstSectorAt - header.size(), '\0');
    const base::ByteView pieces[] = {header, padding};
    OSTRAKA_TRY(stored.file->write_at(0, pieces));
  } else {
    OSTRAKA_ASSIGN(header, read_header_bytes(*stored.file));
  }
  // A segment without a valid header must be an error. Read with another key it would look unused.
  OSTRAKA_ASSIGN(const FileKey key, stored.key_of(header));
  const FileHeader decoded = decode_file_header(header).value();
  if (decoded.mode != Mode::sectors) {
    return stored.failure(base::ErrorCode::corruption, "it is not a log segment");
  }
  return std::make_unique<SectorFile>(std::move(stored), key, decoded.data_key);
}

}  // namespace ostraka::encryption
