#include "node/redis/closed_databases.h"

#include "cluster/membership/members.h"
#include "codec/resp/resp_number.h"
#include "gateway/resp/backup/backup_keys.h"
#include "node/lifecycle/node_context.h"
#include "port/chunk_store_keys.h"
#include "port/task/wait.h"
#include "routing/changes/id_tag.h"

#include <string>

namespace ostraka::node {
namespace {

constexpr base::Duration kClosingWaitMax = base::Duration::seconds(3);
constexpr base::Duration kClosingPollPause = base::Duration::milliseconds(10);

// A member that is not connected reads the directory when it returns.
port::Task<bool> lags_behind_directory(NodeContext* node, model::NodeId member,
                                       std::uint64_t version) {
  if (member == node->identity.node || !node->serving ||
      !node->parts.agent->reports().is_connected(member)) {
    co_return false;
  }
  const port::Completion<base::Result<std::string>> answered;
  node->parts.admin->request_status(member, kClosedDatabasesReport, answered.callback());
  const base::Result<std::string> answer = co_await answered;
  co_return codec::parse_resp_unsigned(answer.value_or("")).value_or(0) < version;
}

}  // namespace

bool ClosedDatabases::is_whole_cluster() const {
  return !numbers_.empty() && numbers_.back() == gateway::resp::kWholeClusterIsClosed;
}

port::Task<base::Status> set_closed_databases(NodeContext* node,
                                              std::vector<std::uint32_t> numbers) {
  const std::uint64_t seed = node->identity.cluster.value();
  cluster::DirectoryAccess::Edit edit =
      [&numbers, seed](cluster::ReadDirectory& now) -> base::Result<cluster::DirectoryChange> {
    cluster::DirectoryChange change;
    if (now.directory.settings.restoring != numbers) {
      // The cluster that was backed up may still run, and issue IDs later than the restore.
      if (!numbers.empty() && numbers.back() >= chunk_store::kServesStoreKeys) {  // a whole restore
        changes::renew_id_tag(now.directory.settings, seed);
      }
      now.directory.settings.restoring = numbers;
      change.put(now.directory.settings);
      change.set_frees_space();  // a restore that has filled the disks must be able to end
    }
    return change;
  };
  OSTRAKA_CO_TRY(co_await node->parts.agent->directory().update(std::move(edit)));
  OSTRAKA_CO_ASSIGN(const cluster::ReadDirectory read,
                    co_await node->parts.agent->directory().read());
  node->closed.observe(read);
  const base::Instant deadline = node->now() + kClosingWaitMax;
  const std::vector<model::Member> members = cluster::all_members(node->members());
  for (const model::Member& member : members) {
    while (co_await lags_behind_directory(node, member.id, read.version)) {
      if (node->now() >= deadline) {
        // A member that opens late only refuses clients for longer.
        co_return numbers.empty()
            ? base::Status()
            : base::fail(base::ErrorCode::busy,
                         member.name + " has not closed the databases yet: wait, or stop it");
      }
      co_await port::delay_until(node->now() + kClosingPollPause);
    }
  }
  co_return {};
}

}  // namespace ostraka::node
