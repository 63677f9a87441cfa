// Resharding as a fault: the operator shards or unshards one of databases 0 to 15 and waits for the
// migration. Marks: move_begun, move_ended, database_cut, database_whole, move_taken_back.
#pragma once

#include "base/result.h"
#include "sim/world.h"

#include <string>
#include <vector>

namespace ostraka::sim::internal {

// `place DATABASE range|slots|whole` runs one migration. `shuttle DATABASE MS` runs migrations back
// to back for MS milliseconds and cancels some of them. Errors: invalid_argument.
[[nodiscard]] base::Status migrate_database(World& world, const std::vector<std::string>& words);

// Whether every requested migration has finished.
[[nodiscard]] bool have_migrations_ended(const World& world);

}  // namespace ostraka::sim::internal
