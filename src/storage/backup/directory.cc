#include "storage/backup/directory.h"

#include "base/hash.h"
#include "storage/backup/format/file_names.h"
#include "storage/backup/format/second_read.h"
#include "storage/backup/format/sorted_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::backup {
namespace {

constexpr std::uint64_t kManifestBytesMax = std::uint64_t{1} << 30;
constexpr std::size_t kVerifiedAtOnce = std::size_t{1} << 20;

std::string problem_with(const std::string& path, const base::Error& error) {
  return error.code == base::ErrorCode::not_found
             ? path + " is missing"
             : fmt::format("{} cannot be read: {}", path, error.context);
}

base::Result<Manifest> read_manifest_at(port::FileSystem& files, const std::string& path) {
  const auto encoded = port::read_whole_file(files, path, kManifestBytesMax);
  if (!encoded.has_value()) {
    return base::fail(encoded.error().code, problem_with(path, encoded.error()));
  }
  base::Result<Manifest> manifest = decode_manifest(*encoded);
  if (!manifest.has_value()) {
    return base::fail(manifest.error().code, path + " " + manifest.error().context);
  }
  return manifest;
}

base::Result<Manifest> read_manifest(port::FileSystem& files, std::uint32_t point,
                                     bool is_finished) {
  const std::string path = is_finished ? manifest_path(point) : unfinished_path(point);
  OSTRAKA_ASSIGN(Manifest manifest,
                 with_second_read(files, path, [&] { return read_manifest_at(files, path); }));
  if (manifest.number != point || manifest.unfinished.has_value() == is_finished) {
    return base::fail(base::ErrorCode::corruption, path + " does not match its file name");
  }
  return manifest;
}

// Row files are written only while `unfinished` exists, and it is removed after the manifest is
// written. So row files without either file mean a finished point that lost its manifest.
base::Result<bool> was_finished(port::FileSystem& files, std::uint32_t point) {
  OSTRAKA_ASSIGN(const auto names, files.list(point_path(point)));
  const auto has = [&](const std::string& path) {
    return std::ranges::find(names, path.substr(path.find('/') + 1)) != names.end();
  };
  const auto is_of_rows = [](const std::string& name) { return name.ends_with(kRowsSuffix); };
  return has(manifest_path(point)) ||
         (!has(unfinished_path(point)) && std::ranges::any_of(names, is_of_rows));
}

// Returns a description of the mismatch, or an empty string.
base::Result<std::string> compare_file(port::FileSystem& files, const std::string& path,
                                       const RowsFile& expected,
                                       const std::function<void(std::uint64_t)>& on_read) {
  OSTRAKA_ASSIGN(const auto file, files.open(path, port::OpenMode::read_only));
  OSTRAKA_ASSIGN(const std::uint64_t size, file->size());
  if (size != expected.bytes) {
    return fmt::format("{} has {} bytes instead of {}", path, size, expected.bytes);
  }
  base::Hasher hasher;
  hasher.reset(0);
  std::string piece(std::min<std::uint64_t>(size, kVerifiedAtOnce), '\0');
  for (std::uint64_t offset = 0; offset < size; offset += piece.size()) {
    OSTRAKA_ASSIGN(const std::size_t count, file->read_at(offset, piece));
    hasher.update(base::ByteView(piece).substr(0, count));
    on_read(count);
  }
  return hasher.digest() == expected.checksum ? std::string()
                                              : path + " is damaged: checksum mismatch";
}

}  // namespace

std::uint32_t Folder::latest() const {
  return std::max(points.empty() ? 0 : points.rbegin()->first,
                  damaged.empty() ? 0 : damaged.rbegin()->first);
}

base::Result<std::vector<Manifest>> Folder::chain(std::uint32_t point) const {
  std::vector<Manifest> found;
  do {
    if (const auto wrong = damaged.find(point); wrong != damaged.end()) {
      return base::fail(inaccessible.contains(point) ? base::ErrorCode::permission_denied
                                                     : base::ErrorCode::corruption,
                        wrong->second);
    }
    const auto at = points.find(point);
    if (at == points.end()) {
      return found.empty()
                 ? base::fail(base::ErrorCode::not_found,
                              fmt::format("restore point {} does not exist", point))
                 : base::fail(base::ErrorCode::corruption, point_path(point) + " is missing");
    }
    if (!found.empty() && (found.back().base_timestamp != at->second.timestamp ||
                           found.back().cluster != at->second.cluster)) {
      return base::fail(
          base::ErrorCode::corruption,
          fmt::format("{} is not the base of point {}", point_path(point), found.back().number));
    }
    found.push_back(at->second);
    point = at->second.base;
  } while (point != 0);
  return found;
}

base::Result<Folder> read_folder(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const auto names, files.list("."));
  Folder folder;
  const auto note_problem = [&folder](std::uint32_t point, const base::Error& error) {
    folder.damaged[point] = error.context;
    if (is_inaccessible(error)) {
      folder.inaccessible.insert(point);
    }
  };
  std::uint32_t begun = 0;
  for (const std::string& name : names) {
    const std::uint32_t point = point_named(name);
    if (point == 0) {
      continue;
    }
    const base::Result<bool> is_finished = was_finished(files, point);
    if (!is_finished.has_value()) {
      note_problem(point, {is_finished.error().code, problem_with(name, is_finished.error())});
    } else if (!*is_finished) {
      begun = std::max(begun, point);
    } else if (auto manifest = read_manifest(files, point, true); manifest.has_value()) {
      folder.points[point] = *std::move(manifest);
    } else if (manifest.error().code == base::ErrorCode::deadline_exceeded) {
      return std::unexpected(manifest.error());  // an outage of an object store is not damage
    } else {
      note_problem(point, manifest.error());
    }
  }
  if (begun > folder.latest()) {
    folder.begun = begun;
    if (auto manifest = read_manifest(files, begun, false); manifest.has_value()) {
      folder.unfinished = *std::move(manifest);
    }
  }
  return folder;
}

std::vector<base::Error> verify_files(port::FileSystem& files, const Manifest& point,
                                      const std::function<void(std::uint64_t)>& on_read) {
  std::vector<base::Error> troubles;
  for (const Part& part : point.parts) {
    for (const RowsFile& file : part.files) {
      const std::string path = rows_path(point.number, file.number);
      const base::Status intact = with_second_read(files, path, [&]() -> base::Status {
        const base::Result<std::string> trouble = compare_file(files, path, file, on_read);
        if (!trouble.has_value()) {
          return base::fail(trouble.error().code, problem_with(path, trouble.error()));
        }
        return trouble->empty() ? base::Status()
                                : base::fail(base::ErrorCode::corruption, *trouble);
      });
      if (!intact.has_value()) {
        troubles.push_back(intact.error());
      }
    }
  }
  return troubles;
}

base::Status check_file_sizes(port::FileSystem& files, std::span<const Manifest> chain,
                              model::KeyspaceId keyspace) {
  for (const codec::RowKind kind : {codec::RowKind::record, codec::RowKind::element}) {
    for (const Run& run : runs_of(chain, keyspace, kind)) {
      for (const RowsFile& file : run.files) {
        const std::string path = rows_path(run.point, file.number);
        const auto opened = files.open(path, port::OpenMode::read_only);
        const auto size = opened.has_value() ? (*opened)->size() : std::unexpected(opened.error());
        if (size != file.bytes) {
          return base::fail(base::ErrorCode::corruption, size.has_value()
                                                             ? path + " is damaged"
                                                             : problem_with(path, size.error()));
        }
      }
    }
  }
  return {};
}

}  // namespace ostraka::backup
