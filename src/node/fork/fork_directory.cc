#include "node/fork/fork_directory.h"

#include "base/hash.h"
#include "cluster/membership/fork_file.h"
#include "cluster/membership/members.h"
#include "cluster/membership/origin.h"
#include "storage/wal/data_directory.h"

#include <optional>

namespace ostraka::node {

base::Result<ForkReport> fork_directory(port::FileSystem& files, const std::string& name) {
  if (!cluster::is_valid_name(name)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "the cluster's name must be 1 to 64 letters, digits, '.', '_' or '-'");
  }
  OSTRAKA_ASSIGN(const std::optional<wal::DirectoryState> state,
                 wal::examine_data_directory(files));
  if (!state.has_value()) {
    return base::fail(base::ErrorCode::not_found, "the directory holds no member's data");
  }
  OSTRAKA_ASSIGN(const cluster::Origin origin, cluster::read_origin(files));
  OSTRAKA_ASSIGN(cluster::Fork fork, cluster::read_fork(files));
  wal::Identity identity = state->identity;
  const std::string& barred = state->disabled_reason;
  if (fork.name == name && barred.empty()) {
    return ForkReport{.node = origin.name, .cluster = identity.cluster, .was_forked = true};
  }
  const std::string interrupted =
      "--data-dir was being forked: run 'ostraka fork --cluster-name " + name + "' on it again";
  const bool is_refused_copy = barred.starts_with(kBarredCopy) && fork.name != name;
  if (!barred.empty() && barred != interrupted && !is_refused_copy) {
    return base::fail(base::ErrorCode::invalid_argument, "the directory is barred: " + barred);
  }
  OSTRAKA_TRY(wal::disable_data_directory(files, interrupted));
  if (fork.name != name) {
    fork = {.id = base::hash64(name, identity.cluster.value()) | 1U, .name = name};
  }
  OSTRAKA_TRY(port::replace_file(files, cluster::kForkFile, cluster::encode_fork(fork)));
  identity.cluster = model::ClusterId(fork.id);
  OSTRAKA_TRY(wal::replace_identity(files, identity));
  return ForkReport{.node = origin.name, .cluster = identity.cluster};
}

base::Status inherit_fork(port::FileSystem& files, base::ByteView contents) {
  if (!contents.empty()) {
    OSTRAKA_ASSIGN(const cluster::Fork fork, cluster::decode_fork(contents));
    return port::replace_file(files, cluster::kForkFile, cluster::encode_fork(fork));
  }
  OSTRAKA_ASSIGN(const bool exists, files.exists(cluster::kForkFile));
  return exists ? files.remove(cluster::kForkFile) : base::Status();
}

}  // namespace ostraka::node
