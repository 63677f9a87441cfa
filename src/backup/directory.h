// The points in a folder of backups, and whether they are whole.
//
// Finished points never change, so reading needs no lock. Threads: one.
#pragma once

#include "backup/manifest.h"
#include "port/file_system.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::backup {

// Points that stand on each other, with the one that has everything. Bounds the memory of whoever
// reads them, and what one damaged file costs.
inline constexpr std::size_t kChainMax = 100;

struct Folder {
  std::map<std::uint32_t, Manifest> points = {};
  // Finished, but without a manifest that can be read: what is wrong.
  std::map<std::uint32_t, std::string> damaged = {};
  // Behind all of these: one that was begun. Its manifest is missing when none can be read.
  std::optional<std::uint32_t> begun = {};
  std::optional<Manifest> unfinished = {};

  // The highest number of a finished point, whole or not; 0: there is none.
  [[nodiscard]] std::uint32_t latest() const;
  // The point and those that it stands on, the latest first. Errors: not_found; corruption, with
  // what is missing.
  [[nodiscard]] base::Result<std::vector<Manifest>> chain(std::uint32_t point) const;
};

// Reads the manifests. Errors: those of listing.
[[nodiscard]] base::Result<Folder> read_folder(port::FileSystem& files);

// Reads all of the point's own files; a line for each that is not as it was written. `on_read`
// gets the bytes, piece by piece.
[[nodiscard]] std::vector<std::string> verify_files(
    port::FileSystem& files, const Manifest& point,
    const std::function<void(std::uint64_t)>& on_read);

}  // namespace ostraka::backup
