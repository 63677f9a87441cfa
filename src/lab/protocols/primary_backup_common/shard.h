// The processes, parameters, properties and checker shared by primary-backup and chain replication,
// which are one engine in the product (protocol/primary_backup).
//
// Threads: pure functions.
#pragma once

#include "base/planted_bug.h"
#include "lab/core/declaration.h"
#include "lab/protocols/engine/spec.h"
#include "model/replication.h"

#include <cstdint>
#include <string_view>
#include <vector>

namespace ostraka::lab::primary_backup_common {

// The steps on both pages.
enum Step : int { records = 1, replicates, answers, reads, counts, takes_over, reports };

// `bugs`: in the order of the choices of the parameter `bug`, none first.
[[nodiscard]] engine::Spec spec_with(std::vector<base::PlantedBug> bugs);

// nodes (n1, n2, …), `own`, clients (c1, …), heartbeat, silence, lease, patience, and `bug`, whose
// choices are "none" followed by `bugs`.
[[nodiscard]] std::vector<Parameter> shard_parameters(std::int64_t nodes,
                                                      std::vector<Parameter> own,
                                                      std::vector<std::string_view> bugs);
// The nodes, with n1 as the initial primary, the process `directory`, and the clients.
[[nodiscard]] Setup make_shard(const RunContext& context, const engine::Spec& spec,
                               const model::Replication& rules);
// Completes `shard` with the family, assumptions, defaults, checker, and the properties invariants,
// one_leader, fresh_reads, no_lost_write and progress.
[[nodiscard]] Declaration declare(Declaration shard);

}  // namespace ostraka::lab::primary_backup_common
