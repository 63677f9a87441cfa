// Lists and verifies the restore points in a backup directory.
//
// Finished restore points never change, so reading needs no lock. Threads: one.
#pragma once

#include "port/file_system.h"
#include "storage/backup/manifest.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace ostraka::backup {

// The maximum length of a chain, including its full backup. Bounds the memory of a reader and the
// number of restore points that one damaged file can affect.
inline constexpr std::size_t kChainMax = 100;

// Whether a read has failed for a reason that says nothing about the file's integrity.
[[nodiscard]] inline bool is_inaccessible(const base::Error& error) {
  return error.code == base::ErrorCode::deadline_exceeded ||
         error.code == base::ErrorCode::permission_denied;
}

struct Folder {
  std::map<std::uint32_t, Manifest> points = {};
  // Finished points without a readable manifest, each with a description of the problem.
  std::map<std::uint32_t, std::string> damaged = {};
  std::set<std::uint32_t> inaccessible = {};  // those in `damaged` that may be intact
  // The unfinished point after all finished points. `unfinished` is empty if its checkpoint cannot
  // be read.
  std::optional<std::uint32_t> begun = {};
  std::optional<Manifest> unfinished = {};

  // The highest number of a finished point, damaged or not; 0 if there is none.
  [[nodiscard]] std::uint32_t latest() const;
  // The point and the points that it builds on, newest first. Errors: not_found; corruption, which
  // names the missing point; permission_denied.
  [[nodiscard]] base::Result<std::vector<Manifest>> chain(std::uint32_t point) const;
};

// Reads the manifests. Fails only if a directory cannot be listed, or its store is unavailable.
[[nodiscard]] base::Result<Folder> read_folder(port::FileSystem& files);

// Reads all files of the point (not of its chain) and returns an error for each that is damaged or
// inaccessible. `on_read` reports the progress in bytes.
[[nodiscard]] std::vector<base::Error> verify_files(
    port::FileSystem& files, const Manifest& point,
    const std::function<void(std::uint64_t)>& on_read);

// Checks that the part's files in all points of `chain` exist and have their sizes, without reading
// them. Errors: corruption.
[[nodiscard]] base::Status check_file_sizes(port::FileSystem& files,
                                            std::span<const Manifest> chain,
                                            model::KeyspaceId keyspace);

}  // namespace ostraka::backup
