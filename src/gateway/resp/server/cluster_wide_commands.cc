#include "gateway/resp/server/cluster_wide_commands.h"

#include "codec/resp/resp_number.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/server/cache_commands.h"
#include "gateway/resp/txn/interactive_transaction.h"

#include <limits>
#include <utility>

namespace ostraka::gateway::resp {

bool spans_cluster(const ServerContext& server, CommandId id, Arguments args) {
  if (id != CommandId::config_set) {
    return handler_of(id).job == run_client_control && !is_client_control_local(server, args);
  }
  bool is_stored = false;
  for (std::size_t i = 2; i < args.size(); i += 2) {
    if (is_cache_setting(args[i])) {
      return false;  // EXEC does not change a size limit
    }
    is_stored = is_stored || is_stored_setting(server, args[i]);
  }
  return is_stored;
}

port::Task<std::string> answer_across_cluster(JobContext* job, CommandId id, Arguments args) {
  const std::size_t start = job->reply.out().size();
  const JobResult<> result = co_await handler_of(id).job(job, args);
  if (!result.has_value()) {
    job->reply.error(result.error());
  }
  std::string reply = job->reply.out().substr(start);
  job->reply.out().resize(start);
  co_return reply;
}

bool is_select_local(const ServerContext& server, Arguments args) {
  const std::int64_t number = codec::parse_resp_integer(args[1]).value_or(0);
  if (server.cluster_link == nullptr || server.options.cluster != nullptr ||
      server.options.keyspace.has_value() || std::cmp_less(number, kDatabases) ||
      std::cmp_greater(number, std::numeric_limits<std::uint16_t>::max())) {
    return true;
  }
  const DatabaseChoice choice = choose_database(server, args[1]);
  return choice.has_value() || is_transient(choice);
}

JobTask<> run_select(JobContext* job, Arguments args) {
  port::Completion<bool> learned;
  job->server.cluster_link->learn_databases(learned.callback());
  const bool knows_all = co_await job->wait_for(std::move(learned));
  if (knows_all || is_select_local(job->server, args)) {
    LocalContext local{.server = job->server, .client = job->client};
    answer_select(local, args, job->reply);
    co_return {};
  }
  if (job->client.open != nullptr) {
    job->client.open->fail(text::kDatabaseEarly);
  }
  select(std::unexpected(text::kDatabaseEarly), job->client, job->reply);
  co_return {};
}

}  // namespace ostraka::gateway::resp
