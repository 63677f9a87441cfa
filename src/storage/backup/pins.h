// A restore pins its restore point, so that pruning spares it until the restore has finished.
//
// A pin is an empty file, which is written without the lock of the directory. It expires, because a
// restore may be abandoned. Format: docs/formats/backup.md.
//
// Threads: one; blocking. Errors: those of the file system.
#pragma once

#include "base/result.h"
#include "port/file_system.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::backup {

inline constexpr std::int64_t kPinMs = std::int64_t{7} * 24 * 3600 * 1000;

struct Pin {
  std::uint32_t point = 0;
  std::int64_t expires_ms = 0;
  std::uint64_t owner = 0;  // the same for all attempts of one restore
  friend bool operator==(const Pin&, const Pin&) = default;
};

// None for the name of any other file.
[[nodiscard]] std::optional<Pin> pin_named(std::string_view name);

[[nodiscard]] base::Status add_pin(port::FileSystem& files, const Pin& pin);
// Includes expired pins.
[[nodiscard]] base::Result<std::vector<Pin>> read_pins(port::FileSystem& files);
[[nodiscard]] base::Status remove_pins(port::FileSystem& files,
                                       const std::function<bool(const Pin&)>& matches);

}  // namespace ostraka::backup
