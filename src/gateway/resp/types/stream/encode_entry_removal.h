// XDELEX and XACKDEL, and the option that they share with XADD and XTRIM.
#pragma once

#include "base/bytes.h"
#include "gateway/resp/command/plan.h"

#include <cstdint>
#include <optional>

namespace ostraka::gateway::resp {

// The flags (codec/types/stream_options.h) for KEEPREF, DELREF or ACKED.
[[nodiscard]] std::optional<std::uint32_t> reference_flags_named(base::ByteView option);

bool encode_entry_removal(const EncodeContext& context, Arguments args, Plan& plan);

}  // namespace ostraka::gateway::resp
