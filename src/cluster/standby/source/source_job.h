// The work for one request of the standby.
//
// Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/standby/source/messages.h"
#include "cluster/standby/source/pull_cache.h"
#include "cluster/standby/source/source.h"
#include "model/directory.h"

#include <functional>
#include <memory>
#include <string>

namespace ostraka::standby {

class SourceJob {
 public:
  // Is called at most once, in a later turn, and may destroy the job.
  using OnDone = std::move_only_function<void(base::Result<std::string>)>;

  SourceJob() = default;
  SourceJob(const SourceJob&) = delete;
  SourceJob& operator=(const SourceJob&) = delete;
  virtual ~SourceJob() = default;

  // What the job is waiting for; may be empty.
  [[nodiscard]] virtual std::string holdup() const { return {}; }
};

// Errors: identity_mismatch; database_moves (a resharding has not ended); those of
// decode_pairing().
[[nodiscard]] base::Result<Pairing> pairing_for_standby(const model::Directory& directory,
                                                        PairId pair);
// Errors: not_found (it was dropped); stale_epoch (the map is too old); invalid_argument.
[[nodiscard]] base::Status check_part_exists(const router::ShardMap& map, model::KeyspaceId part);

[[nodiscard]] std::unique_ptr<SourceJob> start_pull(const Source::Dependencies& dependencies,
                                                    PullCache& cache, PairId pair,
                                                    PullRequest request, SourceJob::OnDone done);
[[nodiscard]] std::unique_ptr<SourceJob> start_copy(const Source::Dependencies& dependencies,
                                                    const BeginCopyRequest& request,
                                                    SourceJob::OnDone done);
[[nodiscard]] std::unique_ptr<SourceJob> continue_copy(const Source::Dependencies& dependencies,
                                                       CopyRequest request, SourceJob::OnDone done);
[[nodiscard]] std::unique_ptr<SourceJob> store_confirmation(
    const Source::Dependencies& dependencies, PairId pair, ConfirmRequest request,
    SourceJob::OnDone done);

}  // namespace ostraka::standby
