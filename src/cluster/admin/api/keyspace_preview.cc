#include "cluster/admin/api/keyspace_preview.h"

#include "base/assert.h"
#include "cluster/admin/views/keyspace_view.h"
#include "cluster/admin/views/replication_guarantees.h"
#include "cluster/keyspace_settings/settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

const model::KeyspaceRecord& before_of(const KeyspacePlan& plan) {
  OSTRAKA_ASSERT(plan.before.has_value(), "the plan changes an existing keyspace");
  return *plan.before;
}

const model::KeyspaceRecord& after_of(const KeyspacePlan& plan) {
  return plan.after.has_value() ? *plan.after : plan.record;
}

bool is_unsharded(const model::KeyspaceRecord& record) {
  return record.partition == model::Partition::unsharded;
}

std::vector<std::string> weakenings_of(const KeyspacePlan& plan) {
  std::vector<std::string> all = weakened_guarantees(before_of(plan), after_of(plan));
  if (!plan.loss.empty()) {
    all.push_back(plan.loss);
  }
  return all;
}

// Scripts for earlier releases change the replication factor and reshard databases 0 to 15, and
// confirm nothing.
bool needs_confirmation(const KeyspacePlan& plan) {
  const model::KeyspaceRecord& before = before_of(plan);
  const model::KeyspaceRecord& after = after_of(plan);
  const bool is_exempt = is_unsharded(before) || is_unsharded(after) ||
                         (before.id == after.id && before.replication == after.replication &&
                          (before.lease_reads || !after.lease_reads));
  return !plan.loss.empty() || (!is_exempt && !weakened_guarantees(before, after).empty());
}

Json settings_and_guarantees(const model::KeyspaceRecord& record, std::size_t voters) {
  Json view = is_unsharded(record) ? view_of_unsharded(record.database)
                                   : cluster::keyspace_settings::view_of(record);
  view["promises"] =
      view_of_guarantees(record, static_cast<int>(std::min(voters, model::voter_count_of(record))));
  return view;
}

}  // namespace

Json preview_of(const KeyspacePlan& plan) {
  Json view = plan.view;
  view["dry_run"] = true;
  view["before"] = settings_and_guarantees(before_of(plan), plan.voters_before);
  view["after"] = settings_and_guarantees(after_of(plan), plan.voters_after);
  view["weakens"] = weakenings_of(plan);
  view["needs_confirmation"] = needs_confirmation(plan);
  return view;
}

base::Status check_confirmed(const KeyspaceRequest& request, const KeyspacePlan& plan) {
  if (request.is_confirmed || !needs_confirmation(plan)) {
    return {};
  }
  return base::fail(
      base::ErrorCode::invalid_argument,
      fmt::format("the change weakens a guarantee: {}; to accept that, set 'confirm' to true",
                  fmt::join(weakenings_of(plan), "; ")));
}

}  // namespace ostraka::admin
