// A transaction whose client thinks between its commands (router::Transaction).
//
// Threads: one reactor.
#pragma once

#include "router/internal/coordinator.h"
#include "router/internal/snapshot.h"
#include "router/router.h"

#include <memory>

namespace ostraka::router {

[[nodiscard]] std::unique_ptr<Transaction> open_transaction(
    Coordinator& coordinator, std::shared_ptr<Snapshot> snapshot = nullptr);
[[nodiscard]] std::unique_ptr<Transaction> open_locking(Coordinator& coordinator,
                                                        std::shared_ptr<Seniority> seniority);

}  // namespace ostraka::router
