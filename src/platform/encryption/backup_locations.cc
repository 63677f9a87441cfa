#include "platform/encryption/backup_locations.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace ostraka::encryption {

base::Result<std::vector<std::string>> read_backup_locations(port::FileSystem& files) {
  constexpr std::uint64_t kListBytesMax = std::uint64_t{1} << 20;
  std::vector<std::string> locations;
  OSTRAKA_ASSIGN(const bool has_list, files.exists(kBackupLocationsName));
  if (!has_list) {
    return locations;
  }
  OSTRAKA_ASSIGN(const std::string text,
                 port::read_whole_file(files, kBackupLocationsName, kListBytesMax));
  for (std::size_t at = 0; at < text.size(); at += locations.back().size() + 1) {
    locations.push_back(text.substr(at, text.find_first_of("\r\n", at) - at));
  }
  // Operators edit the file.
  std::erase_if(locations, [](const std::string& line) {
    return line.find_first_not_of(" \t") == std::string::npos;
  });
  return locations;
}

base::Status add_backup_location(port::FileSystem& files, const std::string& location) {
  OSTRAKA_ASSIGN(std::vector<std::string> locations, read_backup_locations(files));
  if (std::ranges::find(locations, location) != locations.end()) {
    return {};
  }
  locations.push_back(location);
  return port::replace_file(files, kBackupLocationsName,
                            fmt::format("{}\n", fmt::join(locations, "\n")));
}

}  // namespace ostraka::encryption
