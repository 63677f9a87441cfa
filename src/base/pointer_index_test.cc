// Compares PointerIndex with std::map under random insertions and removals.
#include "base/pointer_index.h"

#include "base/prng.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <map>
#include <vector>

namespace ostraka::base {
namespace {

TEST(PointerIndex, AgreesWithAMap) {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    Prng prng(seed);
    // Random identifiers collide; consecutive identifiers hardly would.
    std::vector<std::uint64_t> ids = {0, UINT64_MAX};
    while (ids.size() < 4 + seed * 3) {
      ids.push_back(prng.next());
    }
    std::array<int, 4> objects = {};
    PointerIndex<int> index;
    std::map<std::uint64_t, int*> model;
    for (int step = 0; step < 300; ++step) {
      const std::uint64_t id = ids[prng.below(ids.size())];
      if (prng.chance(1, 2)) {
        model[id] = &objects[prng.below(objects.size())];
        index.insert(id, *model[id]);
      } else {
        model[id] = nullptr;
        index.erase(id);
      }
      for (const std::uint64_t each : ids) {
        ASSERT_EQ(index.find(each), model[each]) << "seed " << seed << ", step " << step;
      }
    }
  }
}

}  // namespace
}  // namespace ostraka::base
