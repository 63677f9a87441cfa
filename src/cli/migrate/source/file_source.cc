#include "cli/migrate/source/file_source.h"

#include "cli/terminal/report.h"
#include "codec/rdb/aof.h"
#include "codec/resp/resp_number.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::migrate {
namespace {

constexpr std::string_view kManifestSuffix = ".manifest";

base::Result<SourcePart> open_source_file(const std::string& path) {
  SourcePart part{.name = path, .file = {}};
  OSTRAKA_ASSIGN(part.file, DumpFile::open(path));
  OSTRAKA_ASSIGN(part.bytes, part.file.map());
  part.has_snapshot = !rdb::begins_with_commands(part.bytes);
  return part;
}

// Redis lists an incremental file in the manifest before writing to it. A later, unlisted file with
// data therefore shows that the manifest is truncated or stale.
base::Status check_none_is_newer(const std::filesystem::path& manifest,
                                 const std::vector<std::string>& names) {
  constexpr std::string_view kSuffix = ".incr.aof";
  const std::string prefix = manifest.stem().string() + ".";
  std::string_view last = names.back();
  std::uint64_t sequence = 0;
  if (last.starts_with(prefix) && last.substr(prefix.size()).ends_with(kSuffix)) {
    last = last.substr(prefix.size(), last.size() - prefix.size() - kSuffix.size());
    sequence = codec::parse_resp_unsigned(last).value_or(0);
  }
  const std::filesystem::path next =
      manifest.parent_path() / fmt::format("{}{}{}", prefix, sequence + 1, kSuffix);
  std::error_code is_absent;
  if (std::filesystem::file_size(next, is_absent) == 0 || is_absent) {
    return {};
  }
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("{} does not list the later file {}: copy the whole directory "
                                "again while Redis is not rewriting it",
                                manifest.string(), next.filename().string()));
}

base::Result<SourceParts> open_manifest(const std::filesystem::path& path) {
  OSTRAKA_ASSIGN(const SourcePart manifest, open_source_file(path));
  const auto names = rdb::parse_aof_manifest(manifest.bytes);
  if (!names.has_value()) {
    return base::fail(names.error().code, manifest.name + ": " + names.error().context);
  }
  OSTRAKA_TRY(check_none_is_newer(path, *names));
  SourceParts parts;
  for (const std::string& name : *names) {
    auto part = open_source_file(path.parent_path() / name);
    if (!part.has_value()) {
      return base::fail(
          part.error().code,
          fmt::format("{}; {} lists it: copy the whole directory while Redis is not rewriting it",
                      part.error().context, manifest.name));
    }
    part->has_snapshot = part->has_snapshot && parts.empty() && !part->bytes.empty();
    parts.push_back(*std::move(part));
  }
  return parts;
}

base::Result<std::filesystem::path> manifest_in(const std::string& folder) {
  std::vector<std::filesystem::path> found;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    // Redis writes the next manifest under this prefix and then renames it.
    const std::string name = at->path().filename();
    if (name.ends_with(kManifestSuffix) && !name.starts_with("temp-")) {
      found.push_back(at->path());
    }
  }
  if (error) {
    return base::fail(base::ErrorCode::io_error, folder + ": cannot be read: " + error.message());
  }
  if (found.size() != 1) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("{} is a directory with {} *.manifest files: specify the RDB file, the "
                    "append-only file, or its manifest (usually in appendonlydir)",
                    folder, found.size()));
  }
  return found.front();
}

// The parts of "NAME.manifest" are "NAME.1.base.rdb", "NAME.1.base.aof" and "NAME.1.incr.aof".
std::optional<std::filesystem::path> manifest_of_part(std::filesystem::path path) {
  const std::string name = path.filename();
  if (!name.ends_with(".base.rdb") && !name.ends_with(".base.aof") &&
      !name.ends_with(".incr.aof")) {
    return std::nullopt;
  }
  path.replace_extension().replace_extension().replace_extension();
  return path += kManifestSuffix;
}

}  // namespace

base::Result<SourceParts> open_source_files(const std::string& path) {
  std::error_code unused;
  if (std::filesystem::is_directory(path, unused)) {
    OSTRAKA_ASSIGN(const std::filesystem::path manifest, manifest_in(path));
    return open_manifest(manifest);
  }
  if (path.ends_with(kManifestSuffix)) {
    return open_manifest(path);
  }
  OSTRAKA_ASSIGN(SourcePart part, open_source_file(path));
  const std::optional<std::filesystem::path> named = manifest_of_part(path);
  // An upgrade to Redis 7 moves the old single file into the folder and keeps its name.
  const std::filesystem::path manifest = named.value_or(path + std::string(kManifestSuffix));
  SourceParts parts;
  if (std::filesystem::exists(manifest, unused)) {
    OSTRAKA_ASSIGN(parts, open_manifest(manifest));
  } else if (!named.has_value()) {
    parts.push_back(std::move(part));
    return parts;
  }
  if (std::ranges::none_of(parts, [&](const SourcePart& each) {
        return std::filesystem::equivalent(each.name, path, unused);
      })) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("{} is one part of an append-only file, and {} {}: specify the complete "
                    "directory, or rename the file to import it alone",
                    path, manifest.string(), parts.empty() ? "is missing" : "does not list it"));
  }
  console::print_error(fmt::format(
      "{} is one part of an append-only file: importing all files of {}", path, manifest.string()));
  return parts;
}

}  // namespace ostraka::migrate
