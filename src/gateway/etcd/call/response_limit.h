// The limits on a response that is built from several steps. Threads: one reactor.
#pragma once

#include "base/budget.h"
#include "codec/etcd/error.h"
#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/grpc/call.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>

namespace ostraka::gateway::etcd_api {

// Charges a response of `bytes` to `share`, a share of Options::response_budget, or returns the
// refusal. Small responses are free, so that large lists cannot make other reads fail.
[[nodiscard]] inline std::optional<grpc::Status> hold_response(Context& context,
                                                               base::BudgetShare& share,
                                                               std::size_t bytes) {
  constexpr std::size_t kFreeBytes = std::size_t{64} << 10;
  const base::Budget* budget = context.options.response_budget;
  const std::size_t bytes_max = budget == nullptr
                                    ? context.options.response_bytes_max
                                    : std::min(context.options.response_bytes_max, budget->limit());
  if (bytes > bytes_max) {
    ++context.stats.refused;
    return grpc::Status{.code = grpc::Code::resource_exhausted,
                        .message = "ostraka: the response would exceed " +
                                   std::to_string(bytes_max) +
                                   " bytes; read a range in pages by setting a limit"};
  }
  const std::size_t charged = bytes > kFreeBytes ? bytes : 0;
  if (charged > share.free()) {
    ++context.stats.refused;
    return status_of(etcd::Error::too_many_requests);
  }
  share.hold(charged);
  return std::nullopt;
}

}  // namespace ostraka::gateway::etcd_api
