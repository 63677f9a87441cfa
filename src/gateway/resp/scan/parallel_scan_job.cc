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
#include "gateway/resp/scan/scan_action.h"
#include "routing/changes/streams.h"

#include <fmt/format.h>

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

// DATABASE: the number of the keyspace that the change stream of this name belongs to.
JobNext answer_scanned_database(JobContext& context, base::ByteView name) {
  changes::Streams* const streams = context.server.options.changes;
  if (streams == nullptr) {
    return fail_scan(context, "ERR this server has no change streams");
  }
  const base::Result<changes::Keyspace> keyspace = streams->shards().named(name);
  if (!keyspace.has_value()) {
    return fail_scan(context, error_reply(keyspace.error(), Effect::read_only));
  }
  if (const std::string error =
          select_permission_error(context.server, context.client, keyspace->database);
      !error.empty()) {
    return fail_scan(context, error);
  }
  context.reply.integer(keyspace->database);
  return JobNext::done;
}

struct ScanNumber {
  std::string_view name;
  std::int64_t least = 0;
  std::int64_t most = 0;
};

class ParallelScanJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    error_ = refusal_of_scan(context.server, context.client);
    if (error_.empty() && equals_ignoring_case(args[1], "database") && args.size() == 3) {
      return answer_scanned_database(context, args[2]);
    }
    if (error_.empty()) {
      is_plan_ = equals_ignoring_case(args[1], "plan");
      is_plan_ ? parse_plan(context, args) : parse_with_token(context, args);
    }
    if (!error_.empty()) {
      return fail_scan(context, error_);
    }
    if (action_ == nullptr) {
      // This node's directory may be stale, so only the meta shard can tell that a keyspace is
      // gone.
      context.call.add({.code = codec::OpCode::get,
                        .keyspace = model::kDirectoryKeyspace,
                        .key = codec::directory_key(database_.keyspace)});
      return JobNext::call;
    }
    return database_.is_etcd ? ask_etcd_permission(context) : action_->begin(context);
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    if (const auto failure = codec::sole_failure(results)) {
      return fail_scan(context, reply_to(*failure));
    }
    if (action_ == nullptr) {
      return fail_scan(context, codec::begins_with_nil(results)
                                    ? kScannedKeyspaceIsGone
                                    : "TRYAGAIN this node does not serve the token's keyspace now");
    }
    return std::exchange(awaits_etcd_permission_, false) ? on_etcd_permission(context, results)
                                                         : action_->resume(context, results);
  }

  bool needs_latest() const override { return true; }

 private:
  // The parsing functions set error_ if the arguments are wrong.
  std::int64_t parse_number(base::ByteView word, const ScanNumber& range) {
    const std::optional<std::int64_t> number = codec::parse_resp_integer(word);
    if (!number.has_value() || *number < range.least || *number > range.most) {
      error_ = fmt::format("ERR {} must be an integer from {} to {}", range.name, range.least,
                           range.most);
    }
    return number.value_or(0);
  }

  // `rest` is empty, or the option's name and its value.
  std::int64_t parse_option(Arguments rest, const ScanNumber& option, std::int64_t otherwise) {
    if (rest.size() == 2 && equals_ignoring_case(rest[0], option.name)) {
      return parse_number(rest[1], option);
    }
    if (!rest.empty()) {
      error_ = text::kSyntax;
    }
    return otherwise;
  }

  void parse_plan(JobContext& context, Arguments args) {
    database_ = context.client.database;
    error_ = missing_database(context.server, database_);
    const std::int64_t parts =
        parse_number(args[2], {"the number of parts", 1, codec::kScanPartsMax});
    const std::int64_t lease_ms = parse_option(
        args.subspan(3), {"LEASE", 1, codec::kScanLeaseMsMax}, codec::kScanLeaseMsDefault);
    action_ = make_scan_plan(database_, static_cast<std::size_t>(parts), lease_ms);
  }

  // Leaves action_ null if this node does not know the token's keyspace.
  void parse_with_token(JobContext& context, Arguments args) {
    const bool is_read = equals_ignoring_case(args[1], "read") && args.size() >= 4;
    if (!is_read && !(equals_ignoring_case(args[1], "renew") && args.size() == 4)) {
      error_ = text::kSyntax;
      return;
    }
    const std::optional<codec::ScanToken> token = codec::decode_scan_token(args[2]);
    if (!token.has_value()) {
      error_ = kBadScanToken;
      return;
    }
    error_ = select_permission_error(context.server, context.client, token->database);
    const std::optional<SelectedDatabase> database = database_of_token(context.server, *token);
    database_ = database.value_or(SelectedDatabase{.keyspace = token->keyspace});
    if (!error_.empty() || !database.has_value()) {
      return;
    }
    if (database_.is_leaderless() != (token->timestamp == 0)) {
      error_ = kBadScanToken;
    } else if (!is_read) {
      action_ = make_scan_renewal(database_, *token,
                                  parse_number(args[3], {"the lease", 0, codec::kScanLeaseMsMax}));
    } else if (const auto cursor = codec::decode_scan_cursor(*token, args[3])) {
      const std::int64_t count =
          parse_option(args.subspan(4), {"COUNT", 1, codec::kScanCountMax}, codec::kScanCountMax);
      action_ = make_scan_read(database_, *token, *cursor, static_cast<std::size_t>(count));
    } else {
      error_ = "ERR invalid cursor: pass 0, or a cursor that READ returned for this token";
    }
  }

  // check_watch succeeds only if the etcd user with the Redis user's name may read the range.
  JobNext ask_etcd_permission(JobContext& context) {
    const std::string zero(1, '\0');
    etcd::add_command(
        context.call, database_.keyspace,
        {.kind = etcd::CommandKind::check_watch,
         .caller = {.user = std::string(user_name_of(context.client))},
         .request = etcd::encode(etcd::WatchCreateRequest{.key = zero, .range_end = zero})});
    awaits_etcd_permission_ = true;
    return JobNext::call;
  }

  JobNext on_etcd_permission(JobContext& context, base::ByteView results) {
    const base::Result<etcd::Reply> reply = etcd::decode_shard_results(results);
    if (!reply.has_value()) {
      return fail_scan(context, error_reply(reply.error(), Effect::read_only));
    }
    return reply->error == etcd::Error::none ? action_->begin(context)
                                             : fail_scan(context, etcd_error_reply(*reply));
  }

  [[nodiscard]] std::string_view reply_to(const codec::ResultValue& failure) const {
    const auto reason = static_cast<codec::Failure>(failure.integer);
    if (reason == codec::Failure::past_is_gone) {
      return is_plan_ ? kPlanLostHistory : kScanExpired;
    }
    return reason == codec::Failure::refused ? failure.bytes : failure_reply(reason);
  }

  std::string error_;
  bool is_plan_ = false;
  SelectedDatabase database_;
  std::unique_ptr<ScanAction> action_;
  bool awaits_etcd_permission_ = false;
};

}  // namespace

JobNext fail_scan(JobContext& context, std::string_view error) {
  context.reply.error(error);
  return JobNext::done;
}

std::unique_ptr<Job> make_parallel_scan_job() { return std::make_unique<ParallelScanJob>(); }

}  // namespace ostraka::gateway::resp
