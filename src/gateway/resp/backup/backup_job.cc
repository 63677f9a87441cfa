// OSTRAKA.BACKUP: the server side of `ostraka backup`. Each subcommand is one or two operations on
// the shards' MVCC versions; the tool drives the backup. See docs/formats/backup.md.
#include "codec/changes/changed_rows.h"
#include "codec/changes/shard_lineage.h"
#include "codec/cluster/directory.h"
#include "codec/command/result_value.h"
#include "codec/etcd/command.h"
#include "codec/etcd/internal_messages.h"
#include "codec/leaderless/backup_rows.h"
#include "codec/resp/resp_number.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/read_steps.h"
#include "gateway/resp/backup/backup_keys.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/job.h"

#include <limits>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

// A random identity. The cluster id derives from names and addresses, which a restored cluster may
// reuse.
constexpr base::ByteView kIdentityKey = "identity";
constexpr std::size_t kIdentityBytes = 32;
constexpr std::size_t kRestoringBytesMax = 1024;
constexpr std::int64_t kKeyspacesPerCall = 1000;
constexpr std::int64_t kBackupLeaseMsMax = std::int64_t{24} * 3600 * 1000;

std::string_view refusal_of_backup(const ServerContext& server, const ClientState& client) {
  if (!client.user->has_all_keys) {
    return "NOPERM a backup has all keys, and this user has no permissions to access all of them";
  }
  if (server.options.cluster != nullptr) {
    return "ERR a backup is made and restored at a node's --redis address, not at one of Redis "
           "Cluster";
  }
  if (server.info.cluster_version() < model::kClusterVersionMvcc) {
    return version_error(
        server, "ERR no backups until every node runs this release and the cluster version is 3");
  }
  // Otherwise a keyspace that this node does not know yet would be reported as dropped.
  return server.router.knows_databases() ? std::string_view() : text::kDatabaseEarly;
}

// Parses a non-negative integer.
std::optional<std::int64_t> backup_number(base::ByteView word) {
  const std::optional<std::int64_t> number = codec::parse_resp_integer(word);
  return number.has_value() && *number >= 0 ? number : std::nullopt;
}

// Parses a part: the meta shard or a keyspace outside it.
std::optional<model::KeyspaceId> backup_part(base::ByteView word) {
  const std::int64_t number = backup_number(word).value_or(0);
  const model::KeyspaceId id(static_cast<std::uint32_t>(number));
  const bool is_one = number == id.value() && (id == keyspace_of(0) || model::is_partitioned(id));
  return is_one ? std::optional(id) : std::nullopt;
}

class BackupJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    std::string_view refusal = refusal_of_backup(context.server, context.client);
    if (refusal.empty() && equals_ignoring_case(args[1], "restoring") && args.size() == 3 &&
        !args[2].empty() && context.server.info.standby().is_paired) {
      refusal =
          "ERR a backup cannot be restored into a cluster that is paired with another: see "
          "'ostraka standby status'";
    }
    if (refusal.empty() && !ask(context, args[1], args.subspan(2))) {
      refusal = text::kSyntax;
    }
    if (!refusal.empty()) {
      static_cast<void>(context.call.take());
      context.reply.error(refusal);
      return JobNext::done;
    }
    return JobNext::call;
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    if (const std::optional<base::Error> error = codec::mvcc_error_of(results)) {
      context.reply.error(error_reply(*error, Effect::read_only));
    } else if (const auto failure = codec::sole_failure(results)) {
      context.reply.error(failure_reply(static_cast<codec::Failure>(failure->integer)));
    } else if (!(this->*answer_)(context, results)) {
      context.reply.error(text::kBadResults);
    }
    return context.call.operation_count() > 0 ? JobNext::call : JobNext::done;
  }

  bool needs_latest() const override { return true; }

 private:
  // Returns false if there is no such subcommand.
  bool ask(JobContext& context, base::ByteView question, Arguments arguments) {
    const auto is = [&](std::string_view name, std::size_t least, std::size_t most) {
      return equals_ignoring_case(question, name) && arguments.size() >= least &&
             arguments.size() <= most;
    };
    constexpr std::size_t kAny = std::numeric_limits<std::size_t>::max();
    if (is("identity", 0, 0)) {
      return ask_identity(context);
    }
    if (is("version", 0, 0)) {
      return ask_version(context);
    }
    if (is("users", 0, 0)) {
      return ask_value(context.call, model::kDirectoryKeyspace,
                       codec::directory_key(model::AccessId()));
    }
    if (is("restoring", 0, 1)) {
      return ask_restoring(context.call, arguments);
    }
    if (is("completed", 1, 2)) {
      return context.server.info.cluster_version() >= kClusterVersionBackupTimes &&
             ask_completed(context.call, arguments);
    }
    if (is("history", 0, 0)) {
      answer_ = &BackupJob::answer_history;
      context.call.add({.code = codec::OpCode::mvcc_status, .keyspace = keyspace_of(0)});
      return true;
    }
    if (is("keyspaces", 1, 1)) {
      timestamp_ = backup_number(arguments[0]).value_or(-1);
      ask_keyspaces(context.call, codec::directory_key(model::KeyspaceId()));
      return timestamp_ >= 0;
    }
    if (is("fix", 3, kAny)) {
      return request_timestamp(context.call, {}, arguments);
    }
    if (is("force", 3, kAny)) {
      return request_timestamp(context.call, {.ignores_clock_skew = true}, arguments);
    }
    if (is("renew", 4, kAny)) {
      return backup_number(arguments[0]).has_value() &&
             request_timestamp(context.call, {.owner = arguments[0], .only_renews = true},
                               arguments.subspan(1));
    }
    if (is("gather", 3, 4)) {
      return ask_gathered(context.call, arguments);
    }
    if (is("etcd", 1, 2)) {
      return ask_etcd(context.call, arguments);
    }
    // Before cluster version 5, a shard may run a release that ignores the flags of these variants.
    // The reply is then the same as from such a release.
    const bool has_streams =
        context.server.info.cluster_version() >= model::kClusterVersionChangeStreams;
    if (is("changes", 5, 5)) {
      return has_streams && ask_changes(context.call, arguments);
    }
    if (is("lineage", 0, 0)) {
      answer_ = &BackupJob::answer_rows;
      context.call.add(codec::ReadLineageStep{.keyspace = kBackupKeyspace}.encode());
      return has_streams;
    }
    return is("rows", 5, has_streams ? 6 : 5) && ask_rows(context.call, arguments);
  }

  bool ask_identity(JobContext& context) {
    const auto& generate_secret = context.server.options.generate_secret;
    const std::string drawn =
        auth::password_hash(generate_secret ? generate_secret(kIdentityBytes)
                                            : std::to_string(context.server.prng.next()))
            .substr(0, kIdentityBytes);
    // A fork has its original's keys, but must not continue or prune its original's backups.
    const std::uint64_t fork = context.server.options.fork_id;
    const std::string key = std::string(kIdentityKey) + (fork == 0 ? "" : std::to_string(fork));
    context.call.add({.code = codec::OpCode::set,
                      .keyspace = kBackupKeyspace,
                      .flags = codec::kSetIfAbsent,
                      .key = key,
                      .value = drawn});
    return ask_value(context.call, kBackupKeyspace, key);
  }

  // Stored, so that the next restore point contains it.
  bool ask_version(JobContext& context) {
    const model::ClusterVersion version = context.server.info.cluster_version();
    const std::string text = std::to_string(version.value());
    context.call.add({.code = codec::OpCode::set,
                      .keyspace = kBackupKeyspace,
                      .key = kBackupVersionKey,
                      .value = text});
    return version >= kClusterVersionBackupUsers &&
           ask_value(context.call, kBackupKeyspace, kBackupVersionKey);
  }

  bool ask_value(codec::CommandBuilder& call, model::KeyspaceId keyspace, base::ByteView key) {
    call.add({.code = codec::OpCode::get, .keyspace = keyspace, .key = key});
    answer_ = &BackupJob::answer_text;
    return true;
  }

  bool ask_restoring(codec::CommandBuilder& call, Arguments arguments) {
    if (!arguments.empty()) {
      call.add({.code = arguments[0].empty() ? codec::OpCode::remove : codec::OpCode::set,
                .keyspace = kBackupKeyspace,
                .key = kRestoringKey,
                .value = arguments[0]});
    }
    call.add({.code = codec::OpCode::get, .keyspace = kBackupKeyspace, .key = kRestoringKey});
    answer_ = &BackupJob::answer_text;
    return arguments.empty() || arguments[0].size() <= kRestoringBytesMax;
  }

  bool ask_completed(codec::CommandBuilder& call, Arguments arguments) {
    const auto set = [&](base::ByteView key) {
      call.add({.code = codec::OpCode::set,
                .keyspace = kBackupKeyspace,
                .key = key,
                .value = arguments[0]});
    };
    set(kLastBackupKey);
    if (arguments.size() == 2) {
      set(kLastScheduledKey);
    }
    answer_ = &BackupJob::answer_text;
    return backup_number(arguments[0]).has_value() &&
           (arguments.size() == 1 || equals_ignoring_case(arguments[1], "scheduled"));
  }

  void ask_keyspaces(codec::CommandBuilder& call, base::ByteView from) {
    if (timestamp_ > 0) {
      const codec::AsOfStep step{.keyspace = model::kDirectoryKeyspace, .timestamp = timestamp_};
      call.add(step.encode());
    }
    call.add({.code = codec::OpCode::scan,
              .keyspace = model::kDirectoryKeyspace,
              .flags = codec::kScanWithValues,
              .number = kKeyspacesPerCall,
              .key = from,
              .key2 = codec::directory_key(model::kPartitionedEnd)});
    answer_ = &BackupJob::answer_keyspaces;
  }

  // Adds `step` for each keyspace in `arguments`. With an owner, the step renews a lease instead of
  // choosing a timestamp; a 0 ms lease releases it.
  bool request_timestamp(codec::CommandBuilder& call, codec::ChooseTimestampStep step,
                         Arguments arguments) {
    const std::int64_t lease_ms = backup_number(arguments[0]).value_or(-1);
    for (std::size_t i = 1; i + 1 < arguments.size(); i += 2) {
      const std::optional<model::KeyspaceId> part = backup_part(arguments[i]);
      const std::optional<codec::Timestamp> from = backup_number(arguments[i + 1]);
      if (!part.has_value() || !from.has_value()) {
        return false;
      }
      step.keyspace = *part;
      step.duration_ms = lease_ms;
      step.retain_from = *from;
      call.add(step.encode());
    }
    answer_ = &BackupJob::answer_timestamp;
    return lease_ms >= (step.owner.empty() ? 1 : 0) && lease_ms <= kBackupLeaseMsMax &&
           arguments.size() % 2 == 1;
  }

  bool ask_rows(codec::CommandBuilder& call, Arguments arguments) {
    const std::optional<model::KeyspaceId> part = backup_part(arguments[0]);
    const codec::Timestamp timestamp = backup_number(arguments[1]).value_or(0);
    const codec::Timestamp from = backup_number(arguments[2]).value_or(0);
    if (!part.has_value() || from == 0 || from > timestamp) {
      return false;
    }
    const codec::MvccRowsStep step{.keyspace = *part,
                                   .position = arguments[3],
                                   .cursor = arguments[4],
                                   .timestamp = timestamp,
                                   .old_versions_after = from};
    codec::Operation operation = step.encode();
    if (arguments.size() == 6) {
      operation.flags |= codec::kSelectsRows;
      operation.value = arguments[5];
    }
    call.add(operation);
    answer_ = &BackupJob::answer_rows;
    return true;
  }

  bool ask_changes(codec::CommandBuilder& call, Arguments arguments) {
    const std::int64_t number = backup_number(arguments[0]).value_or(0);
    const std::optional<model::KeyspaceId> keyspace =
        number >= 1 && number <= router::kDefaultDatabases
            ? keyspace_of(static_cast<std::uint32_t>(number - 1))
            : backup_part(arguments[0]);
    const codec::Timestamp timestamp = backup_number(arguments[1]).value_or(0);
    const codec::Timestamp after = backup_number(arguments[2]).value_or(0);
    if (!keyspace.has_value() || after == 0 || after > timestamp) {
      return false;
    }
    const codec::ChangedKeysStep step{.keyspace = *keyspace,
                                      .timestamp = timestamp,
                                      .after = after,
                                      .position = arguments[3],
                                      .cursor = arguments[4]};
    std::string storage;
    call.add(step.encode(storage));
    answer_ = &BackupJob::answer_rows;
    return true;
  }

  bool ask_gathered(codec::CommandBuilder& call, Arguments arguments) {
    const std::optional<model::KeyspaceId> part = backup_part(arguments[0]);
    const bool skips = equals_ignoring_case(arguments.back(), "skip") && arguments.size() == 4;
    if (!part.has_value() || !model::is_partitioned(*part) || (!skips && arguments.size() == 4)) {
      return false;
    }
    const codec::MvccRowsStep step{.keyspace = *part,
                                   .position = arguments[1],
                                   .cursor = arguments[2],
                                   .skips_absent_members = skips};
    call.add(step.encode());
    answer_ = &BackupJob::answer_rows;
    return true;
  }

  // Reads the status of an etcd keyspace, or loads a batch into it.
  bool ask_etcd(codec::CommandBuilder& call, Arguments arguments) {
    const std::optional<model::KeyspaceId> part = backup_part(arguments[0]);
    const bool is_load = arguments.size() == 2;
    const auto batch = etcd::decode<etcd::LoadRequest>(is_load ? arguments[1] : base::ByteView());
    if (!part.has_value() || !model::is_partitioned(*part) || !batch.has_value()) {
      return false;
    }
    // Encoded again, so that the log has no field that a later version would interpret.
    etcd::add_command(call, *part,
                      {.kind = is_load ? etcd::CommandKind::load : etcd::CommandKind::status,
                       .caller = {.is_internal = true},
                       .request = etcd::encode(*batch)});
    answer_ = &BackupJob::answer_etcd;
    return true;
  }

  // Each answer_ function returns false, and writes nothing, if the results have another shape.
  bool answer_text(JobContext& context, base::ByteView results) {
    codec::ResultReader reader(results);
    codec::ResultValue last;
    while (reader.remaining() > 0) {
      if (!reader.take(last)) {
        return false;
      }
    }
    context.reply.bulk(last.kind == codec::ValueKind::bytes ? last.bytes : base::ByteView());
    return true;
  }

  bool answer_history(JobContext& context, base::ByteView results) {
    const std::optional<codec::MvccStatus> status = codec::read_mvcc_status(results);
    if (status.has_value()) {
      context.reply.integer(status->retention_ms);
    }
    return status.has_value();
  }

  bool answer_keyspaces(JobContext& context, base::ByteView results) {
    codec::ResultReader reader(results);
    codec::ResultValue value;
    codec::ResultValue next;
    if ((timestamp_ > 0 && !reader.take(value)) || !reader.take(value) || !reader.take(next) ||
        !reader.take(value) || value.kind != codec::ValueKind::array) {
      return false;
    }
    for (codec::ResultValue key; reader.take(key) && reader.take(value);) {
      records_.emplace_back(value.bytes);
    }
    if (next.kind == codec::ValueKind::bytes) {
      ask_keyspaces(context.call, next.bytes);
      return true;
    }
    context.reply.array(records_.size());
    for (const std::string& record : records_) {
      context.reply.bulk(record);
    }
    return true;
  }

  bool answer_timestamp(JobContext& context, base::ByteView results) {
    std::vector<codec::SnapshotTimestamp> all;
    while (!results.empty()) {
      const auto fixed = codec::read_snapshot_timestamp(codec::take_value(results).value_or(""));
      if (!fixed.has_value()) {
        return false;
      }
      all.push_back(*fixed);
    }
    context.reply.array(2 * all.size());
    for (const codec::SnapshotTimestamp& fixed : all) {
      context.reply.integer(fixed.timestamp);
      context.reply.integer(fixed.since);
    }
    return true;
  }

  bool answer_rows(JobContext& context, base::ByteView results) {
    context.reply.bulk(results);
    return true;
  }

  bool answer_etcd(JobContext& context, base::ByteView results) {
    const base::Result<etcd::Reply> reply = etcd::decode_shard_results(results);
    if (!reply.has_value()) {
      return false;
    }
    if (reply->error == etcd::Error::none) {
      context.reply.bulk(reply->body);
    } else {
      context.reply.error("ERR " + std::string(etcd::text_of(reply->error)) +
                          (reply->body.empty() ? "" : ": ") + std::string(reply->body));
    }
    return true;
  }

  bool (BackupJob::*answer_)(JobContext&, base::ByteView) = nullptr;
  codec::Timestamp timestamp_ = 0;    // at which keyspaces are listed; 0: now
  std::vector<std::string> records_;  // keyspace records
};

}  // namespace

std::unique_ptr<Job> make_backup_job() { return std::make_unique<BackupJob>(); }

}  // namespace ostraka::gateway::resp
