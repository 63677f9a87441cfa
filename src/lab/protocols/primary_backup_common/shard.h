// What primary–backup and chain replication share, as they are one engine of the product
// (protocol/primary_backup): the cast, parameters, properties and checker of one shard.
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

// nodes (n1, n2, …), `own`, clients (c1, …), heartbeat, silence, lease, patience, and `bug` with
// `bugs` behind "none" as its choices.
[[nodiscard]] std::vector<Parameter> shard_parameters(std::int64_t nodes,
                                                      std::vector<Parameter> own,
                                                      std::vector<std::string_view> bugs);
// The nodes, of which n1 leads at first, the process `directory`, and the clients.
[[nodiscard]] Setup make_shard(const RunContext& context, const engine::Spec& spec,
                               const model::Replication& rules);
// `shard` with family, assumptions, defaults, checker, and the properties invariants, one_leader,
// fresh_reads, no_lost_write, progress.
[[nodiscard]] Declaration declare(Declaration shard);

}  // namespace ostraka::lab::primary_backup_common
