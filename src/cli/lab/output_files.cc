#include "cli/lab/output_files.h"

#include "cli/commands.h"
#include "lab/web/api.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <system_error>

namespace ostraka::cli {

int write_record(const lab::Record& record, const std::string& path, std::string_view option) {
  const std::size_t dot = path.rfind('.');
  const std::string ending = dot == std::string::npos ? "" : path.substr(dot + 1);
  const auto rendered = lab::render_as(record, ending);
  if (!rendered.has_value()) {
    print_error(fmt::format("{} {}: {}", option, path, rendered.error().context));
    return kExitUsage;
  }
  return write_text(rendered->text, path, option);
}

int write_text(std::string_view text, const std::string& path, std::string_view option) {
  std::FILE* file = std::fopen(path.c_str(), "wb");
  const bool is_written =
      file != nullptr && std::fwrite(text.data(), 1, text.size(), file) == text.size();
  const bool is_closed = file != nullptr && std::fclose(file) == 0;
  if (!is_written || !is_closed) {
    print_error(fmt::format("{} {}: {}", option, path, std::strerror(errno)));
    return kExitFailed;
  }
  return kExitOk;
}

int write_site(std::span<const lab::SiteFile> files, const std::string& folder,
               std::string_view option) {
  const std::filesystem::path root(folder);
  std::error_code error;
  for (const lab::SiteFile& file : files) {
    const std::string top = file.path.substr(0, file.path.find('/'));
    if (std::filesystem::exists(std::filesystem::symlink_status(root / top, error))) {
      print_error(
          fmt::format("{} {}: '{}' already exists and is not overwritten; choose another "
                      "directory, or remove index.html, static and data from this directory",
                      option, folder, top));
      return kExitFailed;
    }
  }
  for (const lab::SiteFile& file : files) {
    const std::filesystem::path path = root / file.path;
    std::filesystem::create_directories(path.parent_path(), error);
    if (error) {
      print_error(fmt::format("{} {}: {}", option, folder, error.message()));
      return kExitFailed;
    }
    if (const int code = write_text(file.text, path.string(), option); code != kExitOk) {
      return code;
    }
  }
  return kExitOk;
}

}  // namespace ostraka::cli
