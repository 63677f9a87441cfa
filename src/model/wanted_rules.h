// How a change of a keyspace's primary-backup rules reaches its shards. The keyspace's record has
// the wanted rules. A shard's PrimaryConfig has the rules in force, which only its primary changes.
// Values only. Design: docs/design/0021.
#pragma once

#include "model/primary_config.h"
#include "model/replication.h"

#include <cstddef>

namespace ostraka::model {

// Tells a primary the wanted rules, by the same path as a recorded configuration. No recorded
// configuration has the serial 0.
[[nodiscard]] inline PrimaryConfig offer_of(const Replication& wanted) {
  return {.serial = 0, .primary = {}, .rules = wanted};
}
[[nodiscard]] inline bool is_offer(const PrimaryConfig& primary_config) {
  return primary_config.serial == 0;
}

// Whether `next` promises more than `rules` do, in a shard with this many voters.
[[nodiscard]] constexpr bool is_stronger(const Replication& next, const Replication& rules,
                                         std::size_t voters) {
  return next.mode != rules.mode ? next.mode < rules.mode
                                 : backups_wanted(next, voters) > backups_wanted(rules, voters);
}

// What the directory records for the request that follows `recorded`. A request for rules that are
// no longer wanted must not undo a later order. Its primary cannot withdraw it, so it is ended by a
// serial that changes nothing.
[[nodiscard]] inline PrimaryConfig config_to_record(const PrimaryConfig& recorded,
                                                    const PrimaryConfig& requested,
                                                    const Replication& wanted) {
  PrimaryConfig next =
      requested.rules == recorded.rules || requested.rules == wanted ? requested : recorded;
  next.serial = requested.serial;
  return next;
}

}  // namespace ostraka::model
