// Files that several commands write.
//
// Threads: none. Errors: told on stderr, named by the option that asked for the file; the exit code
// of the command is returned.
#pragma once

#include "lab/core/record.h"
#include "lab/web/static_site.h"

#include <span>
#include <string>
#include <string_view>

namespace ostraka::cli {

// In the form that the ending of `path` names: .html, .json, .ndjson, .svg, .txt.
[[nodiscard]] int write_record(const lab::Record& record, const std::string& path,
                               std::string_view option);
[[nodiscard]] int write_text(std::string_view text, const std::string& path,
                             std::string_view option);
// Makes the folder if need be. Writes nothing when it has a file or folder that the site has too.
[[nodiscard]] int write_site(std::span<const lab::SiteFile> files, const std::string& folder,
                             std::string_view option);

}  // namespace ostraka::cli
