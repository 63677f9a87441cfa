// The viewer and chosen runs as files that any web server can hand out, under any path:
//
//   index.html, static/FILE     the viewer, told that no program stands behind it
//   data/site.json              {"protocols": [...], "runs": [...]}: what there is
//   data/PROTOCOL.json, .svg    what is declared of a protocol; its picture
//   data/PROTOCOL-HASH.json     a run, named by its content: no cache gives another one
//
// No name of a file holds a text of the caller's, and such texts stand in JSON only.
// Threads: pure functions. Errors: invalid_argument with a text for people.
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

// What `choices` name. Each is PROTOCOL (all its scenarios), PROTOCOL/SCENARIO, or a link of the
// viewer; none is every scenario of every protocol.
[[nodiscard]] base::Result<std::vector<RunRequest>> chosen_runs(
    const Catalogue& catalogue, std::span<const std::string> choices);

inline constexpr std::size_t kSiteBytesMax = 256U << 20;

// index.html is the last: who writes them in order has no page before its data.
[[nodiscard]] base::Result<std::vector<SiteFile>> site_of(const Catalogue& catalogue,
                                                          std::span<const RunRequest> runs,
                                                          std::size_t bytes_max = kSiteBytesMax);

}  // namespace ostraka::lab
