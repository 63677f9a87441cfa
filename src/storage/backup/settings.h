// The settings of a restore point that have no place in its manifest. They are in a separate file,
// which earlier releases ignore. Format: docs/formats/backup.md.
//
// Threads: one.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "port/file_system.h"
#include "storage/backup/manifest.h"

#include <array>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::backup {

struct Settings {
  // The retention of each unsharded database's change stream; 0: none.
  std::array<std::uint64_t, kMetaShardDatabases> changes_ms = {};
  friend bool operator==(const Settings&, const Settings&) = default;
};

// The timestamp is that of the point, so that the file of another point fails its checksum.
[[nodiscard]] std::string encode(const Settings& settings, codec::Timestamp timestamp);
[[nodiscard]] std::optional<Settings> decode_settings(base::ByteView encoded,
                                                      codec::Timestamp timestamp);

// Default settings have no file. The caller syncs the point's directory.
[[nodiscard]] base::Status write_settings(port::FileSystem& files, const Manifest& point,
                                          const Settings& settings);
// Errors: corruption, which names the file; those of is_inaccessible().
[[nodiscard]] base::Result<Settings> read_settings(port::FileSystem& files, const Manifest& point);

}  // namespace ostraka::backup
