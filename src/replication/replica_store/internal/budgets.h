// The budgets that a node's shards share, built from SharedBytes. Must outlive every share.
#pragma once

#include "base/budget.h"
#include "replication/replica_store/store.h"

namespace ostraka::store {

struct Budgets {
  explicit Budgets(const SharedBytes& limits)
      : proposals(limits.proposals),
        log_cache(limits.log_cache),
        records(limits.records),
        kept_log(limits.kept_log),
        write_behind(limits.write_behind) {}

  [[nodiscard]] SharedBytes used() const {
    return {.proposals = proposals.used(),
            .log_cache = log_cache.used(),
            .records = records.used(),
            .kept_log = kept_log.used(),
            .write_behind = write_behind.used()};
  }

  base::Budget proposals;
  base::Budget log_cache;
  base::Budget records;
  base::Budget kept_log;
  base::Budget write_behind;
};

}  // namespace ostraka::store
