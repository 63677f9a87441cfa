#include "storage/backup/settings.h"

#include "base/hash.h"
#include "storage/backup/directory.h"
#include "storage/backup/format/file_names.h"
#include "storage/backup/format/second_read.h"

#include <fmt/format.h>

namespace ostraka::backup {
namespace {

constexpr std::uint8_t kSettingsFormat = 1;
constexpr std::uint64_t kSettingsBytesMax = 4096;

// For a point that has started again: a copy of the backup may keep the first attempt's file.
std::string later_settings_path(const Manifest& point) {
  return fmt::format("{}.{}", settings_path(point.number), point.timestamp);
}

}  // namespace

std::string encode(const Settings& settings, codec::Timestamp timestamp) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kSettingsFormat);
  for (const std::uint64_t ms : settings.changes_ms) {
    out.varint(ms);
  }
  out.u64(base::hash64(encoded, static_cast<std::uint64_t>(timestamp)));
  return encoded;
}

std::optional<Settings> decode_settings(base::ByteView encoded, codec::Timestamp timestamp) {
  Settings settings;
  base::Reader in(encoded);
  in.u8();
  for (std::uint64_t& ms : settings.changes_ms) {
    ms = in.varint();
  }
  // This also checks the format and the checksum.
  return encode(settings, timestamp) == encoded ? std::optional(settings) : std::nullopt;
}

base::Status write_settings(port::FileSystem& files, const Manifest& point,
                            const Settings& settings) {
  const std::string first = settings_path(point.number);
  const std::string encoded = encode(settings, point.timestamp);
  OSTRAKA_ASSIGN(const bool is_taken, files.exists(first));
  if (is_taken ? port::read_whole_file(files, first, kSettingsBytesMax) == encoded
               : settings == Settings()) {
    return {};
  }
  if (is_taken) {
    OSTRAKA_TRY(port::replace_file(files, later_settings_path(point), encoded));
  }
  return port::replace_file(files, first, encoded);  // earlier releases read only this name
}

base::Result<Settings> read_settings(port::FileSystem& files, const Manifest& point) {
  OSTRAKA_ASSIGN(const bool is_later, files.exists(later_settings_path(point)));
  const std::string path = is_later ? later_settings_path(point) : settings_path(point.number);
  return with_second_read(files, path, [&]() -> base::Result<Settings> {
    const auto encoded = port::read_whole_file(files, path, kSettingsBytesMax);
    if (!encoded.has_value() && encoded.error().code == base::ErrorCode::not_found) {
      return Settings();
    }
    if (!encoded.has_value() && is_inaccessible(encoded.error())) {
      return std::unexpected(encoded.error());
    }
    const auto settings = decode_settings(encoded.value_or(""), point.timestamp);
    if (!settings.has_value()) {
      return base::fail(base::ErrorCode::corruption,
                        fmt::format("{} is damaged or unreadable (delete it to restore without the "
                                    "change stream settings of databases 0 to 15)",
                                    path));
    }
    return *settings;
  });
}

}  // namespace ostraka::backup
