#include "platform/engine_rocksdb/integrity/replace.h"

#include "platform/engine_rocksdb/internal/batch.h"
#include "platform/engine_rocksdb/internal/status.h"
#include "platform/engine_rocksdb/internal/tables.h"

#include <rocksdb/env.h>

#include <algorithm>
#include <memory>
#include <tuple>

namespace ostraka::engine_rocksdb {
namespace {

constexpr const char* kNext = ".next";
constexpr const char* kOld = ".old";

// A missing folder is not an error.
base::Status remove_folder(const Location& location, const std::string& folder) {
  const std::string path = location.root + "/" + folder;
  std::vector<std::string> names;
  if (!location.env->GetChildren(path, &names).ok()) {
    return {};
  }
  // CURRENT goes first, because it protects the manifest that it names (environment.cc).
  std::ranges::partition(names, [](const std::string& name) { return name == "CURRENT"; });
  for (const std::string& name : names) {
    if (name != "." && name != "..") {
      OSTRAKA_TRY(to_status(location.env->DeleteFile(path + "/" + name)));
    }
  }
  std::ignore = location.env->DeleteDir(path);  // an empty folder is harmless
  return {};
}

base::Status move_folder(const Location& location, const std::string& from, const std::string& to) {
  OSTRAKA_TRY(
      to_status(location.env->RenameFile(location.root + "/" + from, location.root + "/" + to)));
  std::unique_ptr<rocksdb::Directory> root;
  OSTRAKA_TRY(to_status(location.env->NewDirectory(location.root, &root)));
  return to_status(root->Fsync());
}

bool holds_database(const Location& location, const std::string& folder) {
  return location.env->FileExists(location.root + "/" + folder + "/CURRENT").ok();
}

base::Status build(const Location& location, const Options& options,
                   const std::vector<port::FamilyRange>& ranges,
                   const std::vector<port::TableFile>& tables) {
  OSTRAKA_ASSIGN(const std::shared_ptr<Database> next,
                 Database::open(location, options, [] {}, std::make_shared<Damage>(), 0));
  Batch nothing(0);
  return ingest_tables(*next, ranges, tables, nothing);
}

}  // namespace

base::Status build_replacement(const Location& location, const Options& options,
                               const std::vector<port::FamilyRange>& ranges,
                               const std::vector<port::TableFile>& tables) {
  Options beside = options;
  beside.folder += kNext;
  OSTRAKA_TRY(remove_folder(location, beside.folder));
  base::Status built = build(location, beside, ranges, tables);
  if (!built.has_value()) {
    // If this fails, the next opening removes it.
    std::ignore = remove_folder(location, beside.folder);
  }
  return built;
}

base::Status begin_replacement(const Location& location, const std::string& folder) {
  OSTRAKA_TRY(remove_folder(location, folder + kOld));
  return move_folder(location, folder, folder + kOld);
}

base::Status finish_replacement(const Location& location, const std::string& folder) {
  if (!holds_database(location, folder) && holds_database(location, folder + kNext)) {
    OSTRAKA_TRY(remove_folder(location, folder));
    OSTRAKA_TRY(move_folder(location, folder + kNext, folder));
  }
  if (holds_database(location, folder)) {
    OSTRAKA_TRY(remove_folder(location, folder + kNext));
    OSTRAKA_TRY(remove_folder(location, folder + kOld));
  }
  return {};
}

}  // namespace ostraka::engine_rocksdb
