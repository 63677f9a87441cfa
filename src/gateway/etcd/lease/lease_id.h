// Chooses the ID of a lease for which the client named none.
#pragma once

#include "base/bytes.h"
#include "gateway/etcd/host.h"

#include <algorithm>
#include <cstdint>
#include <string>

namespace ostraka::gateway::etcd_api {

// Positive, as in etcd. With 63 random bits, a collision is too rare to need a retry; the grant
// would fail with "lease already exists".
[[nodiscard]] inline std::int64_t new_lease_id(Host& host) {
  const std::string bytes = host.random_bytes(sizeof(std::uint64_t));
  return std::max<std::int64_t>(static_cast<std::int64_t>(base::Reader(bytes).u64() >> 1U), 1);
}

}  // namespace ostraka::gateway::etcd_api
