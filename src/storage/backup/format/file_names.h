// Paths of backup files, relative to the backup directory.
#pragma once

#include <fmt/format.h>

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace ostraka::backup {

inline constexpr std::string_view kPointPrefix = "point-";
inline constexpr std::string_view kRowsSuffix = ".rows";

[[nodiscard]] inline std::string point_path(std::uint32_t point) {
  return fmt::format("{}{:06}", kPointPrefix, point);
}
// The number of the restore point with this directory name, or 0.
[[nodiscard]] inline std::uint32_t point_named(std::string_view name) {
  std::uint32_t number = 0;
  if (name.starts_with(kPointPrefix)) {
    static_cast<void>(std::from_chars(name.begin() + kPointPrefix.size(), name.end(), number));
  }
  return name == point_path(number) ? number : 0;
}
[[nodiscard]] inline std::string manifest_path(std::uint32_t point) {
  return point_path(point) + "/manifest";
}
[[nodiscard]] inline std::string unfinished_path(std::uint32_t point) {
  return point_path(point) + "/unfinished";
}
[[nodiscard]] inline std::string settings_path(std::uint32_t point) {
  return point_path(point) + "/settings";
}
[[nodiscard]] inline std::string timeline_path(std::uint32_t point) {
  return point_path(point) + "/timeline";
}
[[nodiscard]] inline std::string rows_path(std::uint32_t point, std::uint32_t file) {
  return fmt::format("{}/{:06}{}", point_path(point), file, kRowsSuffix);
}

}  // namespace ostraka::backup
