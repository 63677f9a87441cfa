#include "cli/tools/tar_archive.h"

#include "base/assert.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::cli {
namespace {

constexpr std::size_t kTarBlockBytes = 512;

}  // namespace

void TarArchive::add(const std::string& folder, const std::string& name, base::ByteView content) {
  OSTRAKA_ASSERT(folder.size() <= 155 && name.size() <= 100 && content.size() >> 33U == 0,
                 "the file fits a ustar header");
  std::string header(kTarBlockBytes, '\0');
  const auto put = [&header](std::size_t offset, const std::string& field) {
    header.replace(offset, field.size(), field);
  };
  put(0, name);
  put(100, "0000600");  // mode
  put(108, "0000000");  // owner
  put(116, "0000000");  // group
  put(124, fmt::format("{:011o}", content.size()));
  put(136, fmt::format("{:011o}", modified_));
  put(148, std::string(8, ' '));  // the checksum counts itself as spaces
  put(156, "0");                  // a regular file
  put(257, "ustar");
  put(263, "00");
  put(345, folder);
  unsigned checksum = 0;
  for (const char byte : header) {
    checksum += static_cast<unsigned char>(byte);
  }
  put(148, fmt::format("{:06o}", checksum) + '\0');
  bytes_.append(header).append(content);
  bytes_.append((kTarBlockBytes - content.size() % kTarBlockBytes) % kTarBlockBytes, '\0');
}

std::string TarArchive::finish() {
  bytes_.append(2 * kTarBlockBytes, '\0');
  return std::move(bytes_);
}

}  // namespace ostraka::cli
