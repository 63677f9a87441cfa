// PSYNC: decides what a Redis replica follows and where it starts, and hands its connection to a
// ReplicaFeed.
//
// The replica logs a refusal, of which it reads at most 255 bytes. It tries again every second.
#include "codec/command/result_value.h"
#include "codec/resp/resp_number.h"
#include "codec/txn/mvcc.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/psync/replica_feed.h"
#include "gateway/resp/psync/replicas.h"
#include "model/cluster_version.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr std::string_view kPsyncRefused = "ERR 'psync' is refused: ";
// After any other prefix, the replica also tries SYNC.
constexpr std::string_view kPsyncLater = "LOADING ";

std::string refusal_of_psync(ServerContext& server, const ClientState& client) {
  const auto refused = [](std::string_view why) { return fmt::format("{}{}", kPsyncRefused, why); };
  if (server.options.cluster != nullptr) {
    return refused("follow a node's --redis address, not its Redis Cluster address");
  }
  if (server.options.keyspace.has_value()) {
    return refused("follow a node's --redis address, not a --redis-keyspace address");
  }
  if (server.options.changes == nullptr) {
    return refused("this server has no change streams");
  }
  if (server.info.cluster_version() < model::kClusterVersionStandby) {
    return std::string(version_error(
        server, refused("Redis replicas need cluster version 5: upgrade every node")));
  }
  if (!client.sync.uses_eof_mark) {
    return refused("the replica must send REPLCONF capa eof");
  }
  if (server.replicas->is_full()) {
    return fmt::format("{}this node has {} replicas already: follow another node", kPsyncLater,
                       Replicas::kMax);
  }
  return replica_permission_error(server, client, {});
}

port::Task<base::Result<std::string>> submit_for_psync(JobContext* job,
                                                       codec::CommandBuilder command) {
  job->call = std::move(command);
  const base::ByteView results = co_await job->submit();
  co_return std::string(results);
}

// The replica asks for the byte after its offset. Only with psync2 can it take a new ID.
std::optional<ReplicaHistory::Point> known_point(const JobContext* job, Arguments args,
                                                 const FollowedDatabases& databases) {
  const std::uint64_t wanted_offset = codec::parse_resp_unsigned(args[2]).value_or(0);
  const ReplicaHistory* const history = job->server.replicas->history(args[1]);
  return history != nullptr && job->client.sync.takes_new_id && wanted_offset > 0 &&
                 history->databases() == databases
             ? history->find(wanted_offset - 1)
             : std::nullopt;
}

}  // namespace

JobTask<> run_psync(JobContext* job, Arguments args) {
  job->needs_latest = true;
  OSTRAKA_CO_TRY(reject_if(refusal_of_psync(job->server, job->client)));
  const base::Result<FollowedDatabases> databases = co_await find_followed_databases(
      &job->server, job->client.sync.selection, std::bind_front(submit_for_psync, job));
  if (!databases.has_value()) {
    const base::Error& error = databases.error();
    co_return reject(base::is_retryable(error.code)
                         ? fmt::format("{}{}", kPsyncLater, error.to_string())
                         : fmt::format("{}{}", kPsyncRefused, error.context));
  }
  ReplicaStart start;
  start.id = draw_replication_secret(job->server);
  start.source = {.databases = *databases, .lease_owner = "replica " + start.id};
  OSTRAKA_CO_TRY(reject_if(replica_permission_error(job->server, job->client, *databases)));
  if (const std::optional<ReplicaHistory::Point> point = known_point(job, args, *databases)) {
    start.source.timestamp = point->timestamp;
    start.continued_offset = point->offset;
  } else {
    job->call = start.source.lease(kReplicaLeaseMs);
    base::ByteView results = co_await job->submit();
    const auto chosen = codec::read_snapshot_timestamp(codec::take_value(results).value_or(""));
    if (!chosen.has_value() || chosen->timestamp <= 0) {
      co_return reject(fmt::format("{}the shards could not agree on a timestamp", kPsyncLater));
    }
    start.source.timestamp = chosen->timestamp;
  }
  // Other replicas may have come meanwhile. An unused lease ends by itself.
  OSTRAKA_CO_TRY(reject_if(refusal_of_psync(job->server, job->client)));
  job->reply.simple(start.continued_offset.has_value() ? "CONTINUE " + start.id
                                                       : fmt::format("FULLRESYNC {} 0", start.id));
  job->server.replicas->add(job->client, std::move(start));
  co_return {};
}

}  // namespace ostraka::gateway::resp
