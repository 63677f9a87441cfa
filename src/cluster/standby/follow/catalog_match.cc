#include "cluster/standby/follow/catalog_match.h"

#include <string>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kLocalSettingsDeadline = base::Duration::seconds(2);

}  // namespace

CatalogMatch::CatalogMatch(const FollowerDependencies& dependencies, std::optional<Catalog> catalog,
                           OnMatched on_matched, OnDone done)
    : FollowerTask(dependencies, std::move(done)),
      catalog_(std::move(catalog)),
      on_matched_(std::move(on_matched)),
      client_(dependencies.executor, dependencies.router) {}

void CatalogMatch::start(bool ends_drops) {
  dependencies().directory.read(
      while_running([this, ends_drops](base::Result<cluster::ReadDirectory> now) {
        const base::Status status =
            now.has_value() ? plan(*std::move(now), ends_drops) : std::unexpected(now.error());
        if (!status.has_value()) {
          finish(status);
        }
      }));
}

base::Status CatalogMatch::plan(cluster::ReadDirectory now, bool ends_drops) {
  OSTRAKA_ASSIGN(pairing_, decode_pairing(now.directory.standby.pairing));
  if (!catalog_.has_value()) {
    end_unchanged();
    return {};
  }
  const UnshardedSettingsQuery query(now.directory);
  OSTRAKA_ASSIGN(std::optional<KeyspaceStep> step,
                 next_keyspace_step(dependencies(), std::move(now), *catalog_, ends_drops));
  step.has_value() ? write_step(*std::move(step)) : match_settings(query);
  return {};
}

void CatalogMatch::write_step(KeyspaceStep step) {
  auto update = [parts = std::move(step.parts), retired = std::move(step.retired),
                 next = step.source_next_keyspace](Progress& record) {
    record.parts = parts;
    record.retired = retired;
    record.source_next_keyspace = next;
    record.discarded.clear();
  };
  write(std::move(update), std::move(step.command), [this, done = std::move(step.description)] {
    if (!done.empty()) {
      dependencies().log.write(cluster::LogLevel::info, "standby: " + done);
    }
    finish({});
  });
}

void CatalogMatch::match_settings(const UnshardedSettingsQuery& query) {
  client_.ask(query.command(), dependencies().executor.now() + kLocalSettingsDeadline,
              while_running([this, query](const base::Result<std::string>& results) {
                const base::Result<UnshardedSettings> current = query.parse(results);
                if (!current.has_value()) {
                  finish(std::unexpected(current.error()));
                  return;
                }
                std::string command = settings_command(*current, catalog_->unsharded);
                command.empty() ? end_unchanged()
                                : write([](Progress& /*unchanged*/) {}, std::move(command));
              }));
}

void CatalogMatch::end_unchanged() {
  on_matched_(std::move(pairing_));
  finish({});
}

}  // namespace ostraka::standby
