// The operator has one of databases 0 to 15 cut or put back, and waits until that is done. Marks:
// move_begun, move_ended, database_cut, database_whole, and move_taken_back.
#pragma once

#include "base/result.h"
#include "sim/world.h"

#include <string>
#include <vector>

namespace ostraka::sim::internal {

// `place DATABASE range|slots|whole`; `shuttle DATABASE MS`: one after the other, for so long, and
// now and then an order is taken back. Errors: invalid_argument.
[[nodiscard]] base::Status migrate_database(World& world, const std::vector<std::string>& words);

// Whether every move that was ordered has come to its end.
[[nodiscard]] bool have_migrations_ended(const World& world);

}  // namespace ostraka::sim::internal
