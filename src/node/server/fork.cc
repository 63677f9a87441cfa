#include "node/server/fork.h"

#include "platform/encryption/directory.h"
#include "platform/file/posix_file_system.h"

#include <filesystem>
#include <system_error>
#include <utility>

namespace ostraka::server {

base::Result<node::ForkReport> fork_data_directory(const ForkOptions& options) {
  // Opening would create the directory, and files in it.
  if (std::error_code error; !std::filesystem::exists(options.data_dir + "/IDENTITY", error)) {
    return base::fail(base::ErrorCode::not_found,
                      error ? error.message() : "the directory holds no member's data");
  }
  OSTRAKA_ASSIGN(const auto masters,
                 encryption::read_master_keys(options.encryption_key_file, options.data_dir));
  OSTRAKA_ASSIGN(auto files, file::open_file_system(options.data_dir));
  OSTRAKA_ASSIGN(const auto directory,
                 encryption::open_directory(std::move(files), masters, encryption::Content::node,
                                            encryption::Access::write));
  return node::fork_directory(*directory.files, options.cluster_name);
}

}  // namespace ostraka::server
