#include "gateway/resp/psync/followed_databases.h"

#include "codec/changes/change_log.h"
#include "codec/command/result_value.h"
#include "gateway/resp/psync/replica_selection.h"
#include "gateway/resp/server/server_context.h"
#include "model/shard.h"
#include "routing/changes/streams.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>

namespace ostraka::gateway::resp {
namespace {

constexpr std::int64_t kCheckedKeysPerCall = 1'000;
constexpr std::size_t kQuotedNameBytesMax = 64;
constexpr std::string_view kHowToSelect = "select with masteruser USER/replicate=NAME";

std::unexpected<base::Error> refuse_replica(std::string reason) {
  return base::fail(base::ErrorCode::unsupported, std::move(reason));
}

std::unexpected<base::Error> bad_shard_reply(base::ByteView results) {
  return std::unexpected(codec::change_log_error_of(results).value_or(
      base::Error{base::ErrorCode::malformed, "the reply of a shard"}));
}

// Redis has 16 databases by default, and exits if its copy has a higher number.
std::uint32_t default_target(const changes::Keyspace& keyspace) {
  return keyspace.database < kDatabases ? keyspace.database : 0;
}

base::Result<FollowedDatabases> selected_databases(changes::Shards& shards,
                                                   std::string_view selection) {
  FollowedDatabases candidates;
  OSTRAKA_ASSIGN(const std::vector<SelectionEntry> selected, parse_replica_selection(selection));
  for (const auto& [name, target] : selected) {
    const base::Result<changes::Keyspace> keyspace = shards.named(name);
    if (!keyspace.has_value()) {
      return base::fail(
          keyspace.error().code,
          fmt::format("'{}': {}", name.substr(0, kQuotedNameBytesMax), keyspace.error().context));
    }
    if (std::ranges::any_of(candidates, [&](const FollowedDatabase& other) {
          return other.keyspace.id == keyspace->id;
        })) {
      return refuse_replica(fmt::format("database {} is selected twice", keyspace->database));
    }
    candidates.push_back(
        {.keyspace = *keyspace, .target = target.value_or(default_target(*keyspace))});
  }
  return candidates;
}

base::Result<FollowedDatabases> all_databases(const router::Router& router,
                                              changes::Shards& shards) {
  FollowedDatabases candidates;
  for (const std::uint32_t number : shards.databases()) {
    const std::optional<router::Database> database = router.database(number);
    if (!database.has_value()) {
      return base::fail(base::ErrorCode::stale_epoch, "a keyspace is being created or dropped");
    }
    if (database->is_etcd || database->partition == model::Partition::ring) {
      return refuse_replica(
          fmt::format("database {} cannot have a change stream; {}", number, kHowToSelect));
    }
    OSTRAKA_ASSIGN(const changes::Keyspace keyspace, shards.keyspace(database->keyspace));
    candidates.push_back({.keyspace = keyspace, .target = default_target(keyspace)});
  }
  return candidates;
}

port::Task<base::Result<std::string>> ask_shard(SubmitCommand submit, codec::Operation operation) {
  codec::CommandBuilder command;
  command.add(operation);
  base::Result<std::string> results = co_await submit(std::move(command));
  if (!results.has_value()) {
    co_return base::fail(base::ErrorCode::busy, results.error().to_string());
  }
  co_return results;
}

port::Task<base::Status> check_is_empty(SubmitCommand submit, changes::Keyspace keyspace) {
  std::string from;
  while (true) {
    const codec::Operation counting{.code = codec::OpCode::count,
                                    .keyspace = keyspace.id,
                                    .number = kCheckedKeysPerCall,
                                    .key = from};
    OSTRAKA_CO_ASSIGN(const std::string results, co_await ask_shard(submit, counting));
    codec::ResultReader reader(results);
    codec::ResultValue count;
    codec::ResultValue next;
    const bool has_more = reader.take(count) && count.kind == codec::ValueKind::array;
    if ((has_more && !(reader.take(next) && reader.take(count))) ||
        count.kind != codec::ValueKind::integer) {
      co_return bad_shard_reply(results);
    }
    if (count.integer != 0) {
      co_return refuse_replica(fmt::format(
          "database {0} has keys but no change stream: run 'ostraka keyspace alter {0} --changes "
          "24h', or {1}",
          keyspace.database, kHowToSelect));
    }
    if (!has_more) {
      co_return {};
    }
    from = next.bytes;
  }
}

base::Status check_combination(const FollowedDatabases& followed) {
  if (followed.empty()) {
    return refuse_replica(
        "no database has a change stream: run 'ostraka keyspace alter 0 --changes 24h'");
  }
  std::set<std::uint32_t> targets;
  for (const FollowedDatabase& each : followed) {
    if (followed.size() > 1 && model::is_partitioned(each.keyspace.id)) {
      return refuse_replica(fmt::format("database {} is sharded and needs a replica of its own; {}",
                                        each.keyspace.database, kHowToSelect));
    }
    if (!targets.insert(each.target).second) {
      return refuse_replica(
          fmt::format("two databases are selected for the replica's database {}", each.target));
    }
  }
  return {};
}

}  // namespace

port::Task<base::Result<FollowedDatabases>> find_followed_databases(const ServerContext* server,
                                                                    std::string selection,
                                                                    SubmitCommand submit) {
  if (!server->router.knows_databases()) {
    co_return base::fail(base::ErrorCode::stale_epoch, "this node does not know the keyspaces yet");
  }
  changes::Shards& shards = server->options.changes->shards();
  OSTRAKA_CO_ASSIGN(const FollowedDatabases candidates,
                    selection.empty() ? all_databases(server->router, shards)
                                      : selected_databases(shards, selection));
  FollowedDatabases followed;
  for (const FollowedDatabase& candidate : candidates) {
    const codec::ChangeLogStatusStep step{.keyspace = candidate.keyspace.id};
    OSTRAKA_CO_ASSIGN(const std::string results, co_await ask_shard(submit, step.encode()));
    const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(results);
    if (!status.has_value()) {
      co_return bad_shard_reply(results);
    }
    if (status->retention_ms != 0) {
      followed.push_back(candidate);
    } else if (selection.empty() && !model::is_partitioned(candidate.keyspace.id)) {
      OSTRAKA_CO_TRY(co_await check_is_empty(submit, candidate.keyspace));
    } else {
      co_return refuse_replica(fmt::format(
          "database {} has no change stream: run 'ostraka keyspace alter {} --changes 24h'{}{}",
          candidate.keyspace.database, candidate.keyspace.name, selection.empty() ? ", or " : "",
          selection.empty() ? kHowToSelect : ""));
    }
  }
  OSTRAKA_CO_TRY(check_combination(followed));
  co_return followed;
}

}  // namespace ostraka::gateway::resp
