// Operations that compare or hash a whole string: SET with IFEQ and its variants, DELEX, DELIFEQ
// and DIGEST.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

namespace ostraka::kv {

[[nodiscard]] constexpr bool is_comparison_operation(codec::OpCode code) {
  return code == codec::OpCode::string_digest || code == codec::OpCode::set_if ||
         code == codec::OpCode::remove_if;
}

[[nodiscard]] base::Status perform_comparison_operation(LiveKeys& keys,
                                                        const codec::Operation& operation,
                                                        model::LogIndex index,
                                                        codec::ResultWriter& out);

}  // namespace ostraka::kv
