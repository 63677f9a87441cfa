// Decides by a request's headers whether it is a gRPC call, a JSON call or a page.
#pragma once

#include "gateway/grpc/internal/exchange.h"

#include <memory>

namespace ostraka::gateway::grpc {

// Returns null if it has refused the request, and the response is complete.
[[nodiscard]] std::unique_ptr<ExchangeHandler> dispatch(Exchange& exchange);

}  // namespace ostraka::gateway::grpc
