#include "node/server/security/audit_directory.h"

#include "platform/file/posix_file_system.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

namespace ostraka::server {
namespace {

namespace fs = std::filesystem;

// The names of docs/formats/data_directory.md, without suffixes such as ".new". The node would
// delete an audit log there, or take it for its own data.
constexpr std::string_view kNamesOfNode[] = {
    "BARRED",       "CONTRIBUTES", "DISCOVERY",   "FORK",     "IDENTITY", "KEYRING",    "LINEAGE",
    "LOCK",         "access",      "engine",      "lost",     "origin",   "quarantine", "snapshots",
    "standby_sync", "start_room",  "table-cache", "timeouts", "wal"};

std::unexpected<base::Error> refuse_audit_directory(const Settings& settings,
                                                    const std::string& why) {
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("--audit-dir {}: {}", settings.audit_dir, why));
}

bool has_only(const fs::path& folder, const fs::path& name) {
  std::error_code error;
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    if (at->path().filename() != name) {
      return false;
    }
  }
  return true;
}

struct Entry {
  std::string name = {};
  bool has_other_files = false;  // beside the way to the audit directory
};

Entry entry_leading_to(fs::path path, const fs::path& data_dir) {
  bool has_other_files = false;
  for (; path.has_relative_path(); path = path.parent_path()) {
    if (!path.has_filename()) {  // it ends with a slash
      continue;
    }
    if (std::error_code missing; fs::equivalent(path.parent_path(), data_dir, missing)) {
      return {.name = path.filename(), .has_other_files = has_other_files};
    }
    has_other_files = has_other_files || !has_only(path.parent_path(), path.filename());
  }
  return {};
}

}  // namespace

base::Result<std::string> find_audit_entry(const Settings& settings) {
  if (settings.audit_dir.empty()) {
    return std::string();
  }
  // A symbolic link may lead out of the data directory, or into it.
  std::error_code unused;  // opening the directory reports the cause
  const fs::path given = fs::absolute(settings.audit_dir, unused);
  Entry entry = entry_leading_to(fs::weakly_canonical(given, unused), settings.data_dir);
  if (entry.name.empty()) {
    entry = entry_leading_to(given.lexically_normal(), settings.data_dir);
  }
  if (std::ranges::count(kNamesOfNode, entry.name.substr(0, entry.name.find('.'))) != 0) {
    return refuse_audit_directory(
        settings, fmt::format("the node uses '{}' in its data directory; choose another name, "
                              "such as 'audit'",
                              entry.name));
  }
  return entry.has_other_files ? std::string() : std::move(entry.name);
}

base::Result<std::unique_ptr<port::FileSystem>> open_audit_directory(const Settings& settings) {
  if (settings.audit_dir.empty()) {
    return nullptr;
  }
  auto opened = file::open_file_system(settings.audit_dir);
  // The lock shows that the directory is writable, and keeps out other nodes and the data
  // directory.
  const base::Status locked =
      opened.has_value() ? (*opened)->lock() : std::unexpected(opened.error());
  if (!locked.has_value()) {
    return refuse_audit_directory(
        settings, locked.error().context + "; each node needs a writable directory of its own");
  }
  return opened;
}

}  // namespace ostraka::server
