#include "sim/shared_storage/store_faults.h"

#include <array>

namespace ostraka::sim::internal {

bool inject_store_fault(World& world, const std::string& kind) {
  using Request = SimulatedStore::Request;
  SimulatedStore& store = world.object_store();
  base::Prng& prng = world.prng();
  if (kind == "store_crash") {
    // After an upload, the commit is proposed, replicated and applied within about 100 events.
    constexpr std::array kRequests{Request::put, Request::put,  Request::put,
                                   Request::get, Request::list, Request::remove};
    const Request request = kRequests.at(prng.below(kRequests.size()));
    store.crash_after(request, 1 + prng.below(prng.chance(1, 3) ? 3 : 100));
    return true;
  }
  if (kind == "store_errors") {
    store.set_errors_per_thousand(200);
  } else if (kind == "store_outage" || kind == "store_cut") {
    store.begin_outage(kind == "store_cut" ? world.names()[prng.below(world.names().size())] : "");
  } else {
    return false;
  }
  world.scheduler().schedule(world.now() + base::Duration::milliseconds(prng.between(50, 2500)),
                             sim_ports::OwnerId{}, [&store] { store.end_faults(); });
  return true;
}

}  // namespace ostraka::sim::internal
