#include "platform/encryption/internal/file_header.h"

#include "base/hash.h"
#include "platform/encryption/internal/ciphers.h"

#include <fmt/format.h>

#include <array>
#include <utility>

namespace ostraka::encryption {
namespace {

constexpr base::ByteView kFileMagic = "OSTRKENC";
constexpr std::uint16_t kFileVersion = 1;
constexpr std::size_t kFileReservedBytes = 5;
constexpr std::size_t kFileSaltBytes = 24;

}  // namespace

std::string make_file_header(Mode mode, const Keyring& keyring) {
  std::array<char, kFileSaltBytes> salt = {};
  fill_random(salt);
  std::string bytes(kFileMagic);
  base::Writer out(bytes);
  out.u16(kFileVersion);
  out.u8(std::to_underlying(mode));
  bytes.append(kFileReservedBytes, '\0');
  out.u64(keyring.data_key());
  out.u64(keyring.writer());
  out.raw({salt.data(), salt.size()});
  out.u64(base::hash64(bytes));
  return bytes;
}

base::Result<FileHeader> decode_file_header(base::ByteView bytes) {
  base::Reader in(bytes);
  const bool is_ours = in.raw(kFileMagic.size()) == kFileMagic;
  const std::uint16_t version = in.u16();
  const std::uint8_t mode = in.u8();
  in.raw(kFileReservedBytes);
  const KeyId data_key = in.u64();
  const std::uint64_t writer = in.u64();
  in.raw(kFileSaltBytes);
  const std::uint64_t checksum = in.u64();
  if (!is_ours || !in.finished() ||
      checksum != base::hash64(bytes.substr(0, kHeaderBytes - sizeof checksum))) {
    return base::fail(base::ErrorCode::corruption, "the encryption header is damaged");
  }
  if (version != kFileVersion || mode == 0 || mode > std::to_underlying(Mode::authenticated)) {
    return base::fail(base::ErrorCode::format_unknown,
                      fmt::format("encryption format {}, mode {} is not known", version, mode));
  }
  return FileHeader{.mode = static_cast<Mode>(mode), .data_key = data_key, .writer = writer};
}

base::Result<std::string> read_header_bytes(port::File& stored) {
  std::string bytes(kHeaderBytes, '\0');
  OSTRAKA_ASSIGN(const std::size_t count, stored.read_at(0, bytes));
  bytes.resize(count);
  return bytes;
}

}  // namespace ostraka::encryption
