// The handlers of the standby's data requests. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/standby/source/messages.h"
#include "cluster/standby/source/pull_cache.h"
#include "cluster/standby/source/source.h"
#include "model/directory.h"
#include "port/task/task.h"

#include <string>

namespace ostraka::standby {

// Errors: identity_mismatch; database_moves (a resharding has not ended); those of
// decode_pairing().
[[nodiscard]] base::Result<Pairing> pairing_for_standby(const model::Directory& directory,
                                                        PairId pair);
// Errors: not_found (it was dropped); stale_epoch (the map is too old); invalid_argument.
[[nodiscard]] base::Status check_part_exists(const router::ShardMap& map, model::KeyspaceId part);
// Whether the keyspace with this lineage was dropped or replaced.
[[nodiscard]] bool is_part_gone(const model::Directory& directory, model::KeyspaceId part);

// Each returns the encoded reply. The caller limits their time; `blocker` then says what the
// handler was waiting for, and may be empty.
port::Task<base::Result<std::string>> answer_pull(const Source::Dependencies* dependencies,
                                                  PullCache* cache, PairId pair,
                                                  PullRequest request, std::string* blocker);
port::Task<base::Result<std::string>> begin_copy(const Source::Dependencies* dependencies,
                                                 BeginCopyRequest request, std::string* blocker);
port::Task<base::Result<std::string>> continue_copy(const Source::Dependencies* dependencies,
                                                    CopyRequest request);
port::Task<base::Result<std::string>> store_confirmation(const Source::Dependencies* dependencies,
                                                         PairId pair, ConfirmRequest request);

}  // namespace ostraka::standby
