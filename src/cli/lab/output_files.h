// Output files shared by the laboratory's subcommands.
//
// Errors are printed to stderr with the option that requested the file, and the exit code is
// returned. Threads: none.
#pragma once

#include "lab/core/record.h"
#include "lab/web/static_site.h"

#include <span>
#include <string>
#include <string_view>

namespace ostraka::cli {

// The extension of `path` selects the format: .html, .json, .ndjson, .svg or .txt.
[[nodiscard]] int write_record(const lab::Record& record, const std::string& path,
                               std::string_view option);
[[nodiscard]] int write_text(std::string_view text, const std::string& path,
                             std::string_view option);
// Creates the directory if necessary. Writes nothing if any of the site's files or directories
// already exists there.
[[nodiscard]] int write_site(std::span<const lab::SiteFile> files, const std::string& folder,
                             std::string_view option);

}  // namespace ostraka::cli
