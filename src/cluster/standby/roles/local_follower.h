// The follower of a run, with its link to the primary. Threads: one reactor.
#pragma once

#include "cluster/standby/follow/follower.h"
#include "cluster/standby/link/link.h"
#include "cluster/standby/roles/duty.h"

#include <memory>

namespace ostraka::standby {

struct LocalFollower {
  explicit LocalFollower(Run& run)
      : link(run.host.make_link()),
        follower({.executor = run.host.executor,
                  .router = run.host.router,
                  .directory = run.host.directory,
                  .store = run.store,
                  .link = *link,
                  .log = run.host.log,
                  .cluster_version = run.host.cluster_version,
                  .member_count = [&host = run.host] { return host.members().size(); },
                  .choose_initial_members = run.host.choose_initial_members}) {
    link->set_addresses(run.record.pairing.peer_addresses);
  }

  std::unique_ptr<Link> link;
  Follower follower;
};

}  // namespace ostraka::standby
