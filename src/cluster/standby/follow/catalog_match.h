// Reads the local directory. With a catalog of the primary, it then makes one change towards that
// catalog: to a keyspace, to the pairing, or to the settings of the unsharded databases.
//
// Threads: one reactor.
#pragma once

#include "cluster/directory/directory_access.h"
#include "cluster/standby/follow/follower_task.h"
#include "cluster/standby/follow/keyspace_plan.h"
#include "cluster/standby/pairing.h"
#include "cluster/standby/source/messages.h"
#include "routing/router/callback_client.h"

#include <functional>
#include <optional>

namespace ostraka::standby {

class CatalogMatch final : public FollowerTask {
 public:
  // Is called before the task succeeds without a change, with the local pairing.
  using OnMatched = std::move_only_function<void(Pairing)>;

  CatalogMatch(const FollowerDependencies& dependencies, std::optional<Catalog> catalog,
               OnMatched on_matched, OnDone done);

  // `ends_drops`: as for next_keyspace_step().
  void start(bool ends_drops);

 private:
  [[nodiscard]] base::Status plan(cluster::ReadDirectory now, bool ends_drops);
  void write_step(KeyspaceStep step);
  void match_settings(const UnshardedSettingsQuery& query);
  void end_unchanged();

  const std::optional<Catalog> catalog_;
  OnMatched on_matched_;
  Pairing pairing_;
  router::CallbackClient client_;
};

}  // namespace ostraka::standby
