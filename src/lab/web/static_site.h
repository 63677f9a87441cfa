// Exports the viewer and selected runs as a static site that works under any path:
//
//   index.html, static/FILE     the viewer, in serverless mode
//   data/site.json              the index: {"protocols": [...], "runs": [...]}
//   data/PROTOCOL.json, .svg    a protocol's declaration and thumbnail
//   data/PROTOCOL-HASH.json     a run, named by its content so that caches are never stale
//
// Caller-supplied text appears only inside JSON, never in a file name. Threads: pure functions.
// Errors: invalid_argument with a user-facing message.
#pragma once

#include "base/result.h"
#include "lab/core/catalogue.h"

#include <cstddef>
#include <span>
#include <string>
#include <vector>

namespace ostraka::lab {

struct SiteFile {
  std::string path;  // within the site
  std::string text;
};

// Resolves `choices`. Each is PROTOCOL (all its scenarios), PROTOCOL/SCENARIO, or a viewer link. No
// choices select every scenario of every protocol.
[[nodiscard]] base::Result<std::vector<RunRequest>> chosen_runs(
    const Catalogue& catalogue, std::span<const std::string> choices);

inline constexpr std::size_t kSiteBytesMax = 256U << 20;

// index.html comes last, so writing the files in order never publishes a page before its data.
[[nodiscard]] base::Result<std::vector<SiteFile>> site_of(const Catalogue& catalogue,
                                                          std::span<const RunRequest> runs,
                                                          std::size_t bytes_max = kSiteBytesMax);

}  // namespace ostraka::lab
