#include "cluster/standby/follow/catalog_match.h"

#include "cluster/standby/follow/keyspace_plan.h"
#include "routing/router/shard_client.h"

#include <optional>
#include <string>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kLocalSettingsDeadline = base::Duration::seconds(2);

port::Task<base::Status> write_keyspace_step(const FollowerDependencies* dependencies,
                                             KeyspaceStep step) {
  auto update = [parts = std::move(step.parts), retired = std::move(step.retired),
                 next = step.source_next_keyspace](Progress& record) {
    record.parts = parts;
    record.retired = retired;
    record.source_next_keyspace = next;
    record.discarded.clear();
  };
  OSTRAKA_CO_TRY(co_await dependencies->store.write(std::move(update), std::move(step.command)));
  if (!step.description.empty()) {
    dependencies->log.write(cluster::LogLevel::info, "standby: " + step.description);
  }
  co_return {};
}

}  // namespace

port::Task<base::Result<bool>> step_towards_catalog(const FollowerDependencies* dependencies,
                                                    cluster::ReadDirectory now,
                                                    const Catalog* catalog, bool ends_drops) {
  const UnshardedSettingsQuery query(now.directory);
  OSTRAKA_CO_ASSIGN(std::optional<KeyspaceStep> step,
                    next_keyspace_step(*dependencies, std::move(now), *catalog, ends_drops));
  if (step.has_value()) {
    OSTRAKA_CO_TRY(co_await write_keyspace_step(dependencies, *std::move(step)));
    co_return true;
  }
  const router::ShardClient client(dependencies->router);
  const base::Instant deadline = dependencies->executor.now() + kLocalSettingsDeadline;
  OSTRAKA_CO_ASSIGN(const UnshardedSettings current,
                    query.parse(co_await client.call(query.command(), deadline)));
  const std::string command = settings_command(current, catalog->unsharded);
  if (command.empty()) {
    co_return false;
  }
  OSTRAKA_CO_TRY(co_await dependencies->store.write([](Progress& /*unchanged*/) {}, command));
  co_return true;
}

}  // namespace ostraka::standby
