// OSTRAKA.SCAN: checks the arguments, the keyspace and the permissions, and runs the subcommand.
//
// A token grants nothing, because any client can construct one. Every call checks the permissions
// of its own user, and takes the keyspace's kind from the directory. Design: docs/design/0036.
#include "codec/cluster/directory.h"
#include "codec/etcd/command.h"
#include "codec/etcd/messages.h"
#include "codec/etcd/protobuf.h"
#include "codec/resp/resp_number.h"
#include "codec/scan/scan_page.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/etcd/etcd_job.h"
#include "gateway/resp/scan/parallel_scan.h"
#include "routing/changes/streams.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr std::string_view kBadScanToken = "ERR invalid token: pass it as PLAN returned it";
constexpr std::string_view kScannedKeyspaceIsGone =
    "SCANEXPIRED the keyspace was dropped or resharded since the scan was planned";

std::string_view refusal_of_scan(const ServerContext& server, const ClientState& client) {
  // Omitting the other keys instead would make an incomplete export look complete.
  if (!may_read_all_keys(client)) {
    return "NOPERM a parallel scan returns all keys, and this user may not read all of them";
  }
  if (server.options.cluster != nullptr) {
    return "ERR parallel scans are served at a node's --redis address, not at its Redis Cluster "
           "address";
  }
  if (server.info.cluster_version() < codec::kClusterVersionParallelScans) {
    return version_error(server,
                         "ERR parallel scans require cluster version 4: upgrade every node");
  }
  return server.router.knows_databases() ? std::string_view() : text::kDatabaseEarly;
}

// The token's keyspace; nullopt if this node does not know it as the token's database.
std::optional<SelectedDatabase> database_of_token(const ServerContext& server,
                                                  const codec::ScanToken& token) {
  // The meta shard retains the versions of a database that has since been resharded.
  if (database_of(token.keyspace) == token.database) {
    return SelectedDatabase{.number = token.database, .keyspace = token.keyspace};
  }
  const std::optional<router::Database> found = server.router.database(token.database);
  if (!found.has_value() || found->keyspace != token.keyspace) {
    return std::nullopt;
  }
  return SelectedDatabase{.number = token.database,
                          .keyspace = found->keyspace,
                          .partition = found->partition,
                          .is_etcd = found->is_etcd};
}

// `results` has the keyspace's record, which outlives a copy into new shards and a replacement.
bool is_database_of_token(base::ByteView results, const codec::ScanToken& token) {
  codec::ResultValue record;
  model::Directory directory;
  return codec::ResultReader(results).take(record) &&
         codec::decode_directory_record(codec::directory_key(token.keyspace), record.bytes,
                                        directory)
             .has_value() &&
         std::ranges::count(directory.keyspaces, token.database,
                            &model::KeyspaceRecord::database) != 0;
}

// DATABASE: the number of the keyspace that the change stream of this name belongs to.
JobResult<> answer_scanned_database(JobContext* job, base::ByteView name) {
  changes::Streams* const streams = job->server.options.changes;
  if (streams == nullptr) {
    return reject("ERR this server has no change streams");
  }
  const base::Result<changes::Keyspace> keyspace = streams->shards().named(name);
  if (!keyspace.has_value()) {
    return reject(error_reply(keyspace.error(), Effect::read_only));
  }
  if (const std::string error =
          select_permission_error(job->server, job->client, keyspace->database);
      !error.empty()) {
    return reject(error);
  }
  job->reply.integer(keyspace->database);
  return {};
}

struct ScanNumber {
  std::string_view name;
  std::int64_t least = 0;
  std::int64_t most = 0;
};

JobResult<std::int64_t> parse_scan_number(base::ByteView word, const ScanNumber& range) {
  const std::optional<std::int64_t> number = codec::parse_resp_integer(word);
  if (!number.has_value() || *number < range.least || *number > range.most) {
    return reject(fmt::format("ERR {} must be an integer from {} to {}", range.name, range.least,
                              range.most));
  }
  return *number;
}

// `rest` is empty, or the option's name and its value.
JobResult<std::int64_t> parse_scan_option(Arguments rest, const ScanNumber& option,
                                          std::int64_t otherwise) {
  if (rest.size() == 2 && equals_ignoring_case(rest[0], option.name)) {
    return parse_scan_number(rest[1], option);
  }
  if (!rest.empty()) {
    return reject(text::kSyntax);
  }
  return otherwise;
}

// check_watch succeeds only if the etcd user with the Redis user's name may read the range.
JobTask<> check_etcd_permission(JobContext* job, SelectedDatabase database,
                                std::string_view if_expired) {
  if (!database.is_etcd) {
    co_return {};
  }
  const std::string zero(1, '\0');
  etcd::add_command(
      job->call, database.keyspace,
      {.kind = etcd::CommandKind::check_watch,
       .caller = {.user = std::string(user_name_of(job->client))},
       .request = etcd::encode(etcd::WatchCreateRequest{.key = zero, .range_end = zero})});
  OSTRAKA_CO_ASSIGN(const base::ByteView results, co_await submit_scan_call(job, if_expired));
  const base::Result<etcd::Reply> reply = etcd::decode_shard_results(results);
  if (!reply.has_value()) {
    co_return reject(error_reply(reply.error(), Effect::read_only));
  }
  co_return reply->error == etcd::Error::none ? JobResult<>() : reject(etcd_error_reply(*reply));
}

JobTask<> run_scan_plan(JobContext* job, Arguments args) {
  const SelectedDatabase database = job->client.database;
  OSTRAKA_CO_ASSIGN(const std::int64_t lease_ms,
                    parse_scan_option(args.subspan(3), {"LEASE", 1, codec::kScanLeaseMsMax},
                                      codec::kScanLeaseMsDefault));
  OSTRAKA_CO_ASSIGN(const std::int64_t parts,
                    parse_scan_number(args[2], {"the number of parts", 1, codec::kScanPartsMax}));
  OSTRAKA_CO_TRY(reject_if(missing_database(job->server, database)));
  OSTRAKA_CO_TRY(co_await check_etcd_permission(job, database, kPlanLostHistory));
  co_return co_await plan_scan(job, database, static_cast<std::size_t>(parts), lease_ms);
}

// READ and RENEW.
JobTask<> run_with_scan_token(JobContext* job, Arguments args) {
  const bool is_read = equals_ignoring_case(args[1], "read") && args.size() >= 4;
  if (!is_read && !(equals_ignoring_case(args[1], "renew") && args.size() == 4)) {
    co_return reject(text::kSyntax);
  }
  const std::optional<codec::ScanToken> token = codec::decode_scan_token(args[2]);
  if (!token.has_value()) {
    co_return reject(kBadScanToken);
  }
  OSTRAKA_CO_TRY(reject_if(select_permission_error(job->server, job->client, token->database)));
  const std::optional<SelectedDatabase> database = database_of_token(job->server, *token);
  if (!database.has_value()) {
    // This node's directory may be stale, so only the meta shard can tell that a keyspace is gone.
    job->call.add({.code = codec::OpCode::get,
                   .keyspace = model::kDirectoryKeyspace,
                   .key = codec::directory_key(token->keyspace)});
    OSTRAKA_CO_ASSIGN(const base::ByteView results, co_await submit_scan_call(job, kScanExpired));
    co_return reject(is_database_of_token(results, *token)
                         ? "TRYAGAIN this node does not serve the token's keyspace now"
                         : kScannedKeyspaceIsGone);
  }
  if (database->is_leaderless() != (token->timestamp == 0)) {
    co_return reject(kBadScanToken);
  }
  if (!is_read) {
    OSTRAKA_CO_ASSIGN(const std::int64_t lease_ms,
                      parse_scan_number(args[3], {"the lease", 0, codec::kScanLeaseMsMax}));
    OSTRAKA_CO_TRY(co_await check_etcd_permission(job, *database, kScanExpired));
    co_return co_await renew_scan(job, *token, lease_ms);
  }
  const auto cursor = codec::decode_scan_cursor(*token, args[3]);
  if (!cursor.has_value()) {
    co_return reject("ERR invalid cursor: pass 0, or a cursor that READ returned for this token");
  }
  OSTRAKA_CO_ASSIGN(
      const std::int64_t count,
      parse_scan_option(args.subspan(4), {"COUNT", 1, codec::kScanCountMax}, codec::kScanCountMax));
  OSTRAKA_CO_TRY(co_await check_etcd_permission(job, *database, kScanExpired));
  co_return co_await read_scan(job, *token, *cursor, static_cast<std::size_t>(count));
}

}  // namespace

JobTask<base::ByteView> submit_scan_call(JobContext* job, std::string_view if_expired) {
  const base::ByteView results = co_await job->submit();
  const std::optional<codec::ResultValue> failure = codec::sole_failure(results);
  if (!failure.has_value()) {
    co_return results;
  }
  const auto reason = static_cast<codec::Failure>(failure->integer);
  if (reason == codec::Failure::past_is_gone) {
    co_return reject(if_expired);
  }
  co_return reject(reason == codec::Failure::refused ? failure->bytes : failure_reply(reason));
}

JobTask<> run_parallel_scan(JobContext* job, Arguments args) {
  job->needs_latest = true;
  OSTRAKA_CO_TRY(reject_if(refusal_of_scan(job->server, job->client)));
  if (equals_ignoring_case(args[1], "database") && args.size() == 3) {
    co_return answer_scanned_database(job, args[2]);
  }
  if (equals_ignoring_case(args[1], "plan")) {
    co_return co_await run_scan_plan(job, args);
  }
  co_return co_await run_with_scan_token(job, args);
}

}  // namespace ostraka::gateway::resp
