// Lists and verifies the restore points in a backup directory.
//
// Finished restore points never change, so reading needs no lock. Threads: one.
#pragma once

#include "backup/manifest.h"
#include "port/file_system.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::backup {

// The maximum length of a chain, including its full backup. Bounds the memory of a reader and the
// number of restore points that one damaged file can affect.
inline constexpr std::size_t kChainMax = 100;

struct Folder {
  std::map<std::uint32_t, Manifest> points = {};
  // Finished points without a readable manifest, each with a description of the problem.
  std::map<std::uint32_t, std::string> damaged = {};
  // The unfinished point after all finished points. `unfinished` is empty if its checkpoint cannot
  // be read.
  std::optional<std::uint32_t> begun = {};
  std::optional<Manifest> unfinished = {};

  // The highest number of a finished point, damaged or not; 0 if there is none.
  [[nodiscard]] std::uint32_t latest() const;
  // The point and the points that it builds on, newest first. Errors: not_found; corruption, which
  // names the missing point.
  [[nodiscard]] base::Result<std::vector<Manifest>> chain(std::uint32_t point) const;
};

// Reads the manifests. Fails only if a directory cannot be listed, or its store is unavailable.
[[nodiscard]] base::Result<Folder> read_folder(port::FileSystem& files);

// Reads all files of the point (not of its chain) and returns a line for each damaged file.
// `on_read` reports the progress in bytes.
[[nodiscard]] std::vector<std::string> verify_files(
    port::FileSystem& files, const Manifest& point,
    const std::function<void(std::uint64_t)>& on_read);

// Checks that the part's files in all points of `chain` exist and have their sizes, without reading
// them. Errors: corruption.
[[nodiscard]] base::Status check_file_sizes(port::FileSystem& files,
                                            std::span<const Manifest> chain,
                                            model::KeyspaceId keyspace);

}  // namespace ostraka::backup
