// String commands of Redis 8 and Valkey 9: DELEX, DELIFEQ, DIGEST, MSETEX and INCREX, and the
// comparisons of SET.
#pragma once

#include "base/bytes.h"
#include "codec/types/comparison.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/command/plan.h"

#include <optional>

namespace ostraka::gateway::resp {

// IFEQ, IFNE, IFDEQ or IFDNE.
[[nodiscard]] std::optional<codec::Comparison> comparison_named(base::ByteView option);

bool encode_delex(const EncodeContext& context, Arguments args, Plan& plan);  // and DELIFEQ
bool encode_digest(const EncodeContext& context, Arguments args, Plan& plan);
// Without NX and XX, which types/key/key_condition.h evaluates.
bool encode_msetex(const EncodeContext& context, Arguments args, Plan& plan);

// Reads and then writes, so it must run on the shard's leader.
JobTask<> run_increx(JobContext* job, Arguments args);

}  // namespace ostraka::gateway::resp
