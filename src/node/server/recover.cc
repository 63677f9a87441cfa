#include "node/server/recover.h"

#include "node/server/process/linux_process.h"
#include "platform/encryption/directory.h"
#include "platform/engine_rocksdb/engine_rocksdb.h"
#include "platform/file/posix_file_system.h"
#include "platform/net/reactor.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <memory>
#include <optional>
#include <utility>

namespace ostraka::server {

namespace {

bool is_folder(const std::string& path) {
  struct stat found{};
  return ::stat(path.c_str(), &found) == 0 && S_ISDIR(found.st_mode);
}

base::Error explained(const std::string& data_dir, base::Error error) {
  const char* advice = "";
  if (error.code == base::ErrorCode::busy) {
    error.context = "another process is using the directory";
    advice = ": stop it first; a running member needs no recovery while its majority can return";
  } else if (error.code == base::ErrorCode::corruption) {
    advice = ": restore the directory, or recover another member";
  } else if (error.code == base::ErrorCode::not_found) {
    advice = ": specify the --data-dir of a stopped member";
  } else if (error.code == base::ErrorCode::disk_full) {
    advice = ": free space on the file system and run this command again";
  }
  error.context = fmt::format("--data-dir {}: {}{}", data_dir,
                              error.context.empty() ? error.to_string() : error.context, advice);
  return error;
}

}  // namespace

base::Result<std::optional<store::SalvageGaps>> recover(
    const RecoverOptions& options,
    const std::function<bool(const node::SurvivorReport&)>& confirm) {
  if (!is_folder(options.data_dir)) {  // opening would create it
    return std::unexpected(
        explained(options.data_dir, {base::ErrorCode::not_found, "no such directory"}));
  }
  OSTRAKA_ASSIGN(const auto masters,
                 encryption::read_master_keys(options.encryption_key_file, options.data_dir));
  net::Reactor reactor;
  auto files = file::open_file_system(options.data_dir);
  if (!files.has_value()) {
    return std::unexpected(explained(options.data_dir, std::move(files).error()));
  }
  auto directory = encryption::open_directory(*std::move(files), masters, encryption::Content::node,
                                              encryption::Access::write);
  if (!directory.has_value()) {
    return std::unexpected(directory.error().code == base::ErrorCode::busy
                               ? explained(options.data_dir, directory.error())
                               : directory.error());
  }
  auto survivor = node::Survivor::open(
      reactor, *directory->files,
      [](port::FileSystem& fs, port::Executor& executor) {
        return engine_rocksdb::open(fs, executor, {});
      },
      options.engine, random_seed());
  if (!survivor.has_value()) {
    return std::unexpected(explained(options.data_dir, std::move(survivor).error()));
  }
  (*survivor)->set_stores(options.open_store);
  if (!confirm((*survivor)->report())) {
    return std::nullopt;
  }
  std::optional<base::Status> done;
  const auto on_done = [&](base::Status status) {
    done = std::move(status);
    reactor.stop();
  };
  if (options.contribute) {
    (*survivor)->contribute(on_done);
  } else {
    (*survivor)->recover(on_done);
  }
  while (!done.has_value()) {
    reactor.run();
  }
  if (!done->has_value()) {
    return std::unexpected(explained(options.data_dir, std::move(*done).error()));
  }
  return (*survivor)->gaps();
}

}  // namespace ostraka::server
