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

class PsyncJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    if (const std::string refusal = refusal_of_psync(context.server, context.client);
        !refusal.empty()) {
      return fail(context, refusal);
    }
    known_id_ = args[1].substr(0, kIdBytesMax);
    wanted_offset_ = codec::parse_resp_unsigned(args[2]).value_or(0);
    survey_.emplace(context.server.router, context.server.options.changes->shards(),
                    context.client.sync.selection);
    return after_survey_step(context, survey_->start(context.call));
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    if (start_.id.empty()) {
      return after_survey_step(context, survey_->resume(results, context.call));
    }
    const auto chosen = codec::read_snapshot_timestamp(codec::take_value(results).value_or(""));
    if (!chosen.has_value() || chosen->timestamp <= 0) {
      return fail(context, fmt::format("{}the shards could not agree on a timestamp", kPsyncLater));
    }
    start_.source.timestamp = chosen->timestamp;
    return accept(context, fmt::format("FULLRESYNC {} 0", start_.id));
  }

  bool needs_latest() const override { return true; }

 private:
  static constexpr std::size_t kIdBytesMax = 64;

  static JobNext fail(JobContext& context, std::string_view error) {
    context.reply.error(error);
    return JobNext::done;
  }

  JobNext after_survey_step(JobContext& context, const base::Status& status) {
    if (!status.has_value()) {
      const base::Error& error = status.error();
      return fail(context, base::is_retryable(error.code)
                               ? fmt::format("{}{}", kPsyncLater, error.to_string())
                               : fmt::format("{}{}", kPsyncRefused, error.context));
    }
    if (context.call.operation_count() > 0) {
      return JobNext::call;
    }
    start_.id = draw_replication_secret(context.server);
    start_.source = {.databases = survey_->followed(), .lease_owner = "replica " + start_.id};
    if (const std::string refusal =
            replica_permission_error(context.server, context.client, start_.source.databases);
        !refusal.empty()) {
      return fail(context, refusal);
    }
    if (const std::optional<ReplicaHistory::Point> point = known_point(context)) {
      start_.source.timestamp = point->timestamp;
      start_.continued_offset = point->offset;
      return accept(context, "CONTINUE " + start_.id);
    }
    context.call = start_.source.lease(kReplicaLeaseMs);
    return JobNext::call;
  }

  // The replica asks for the byte after its offset. Only with psync2 can it take a new ID.
  [[nodiscard]] std::optional<ReplicaHistory::Point> known_point(const JobContext& context) const {
    const ReplicaHistory* const history = context.server.replicas->history(known_id_);
    return history != nullptr && context.client.sync.takes_new_id && wanted_offset_ > 0 &&
                   history->databases() == start_.source.databases
               ? history->find(wanted_offset_ - 1)
               : std::nullopt;
  }

  JobNext accept(JobContext& context, std::string_view reply) {
    // Other replicas may have come meanwhile. An unused lease ends by itself.
    if (const std::string refusal = refusal_of_psync(context.server, context.client);
        !refusal.empty()) {
      return fail(context, refusal);
    }
    context.reply.simple(reply);
    context.server.replicas->add(context.client, std::move(start_));
    return JobNext::done;
  }

  std::string known_id_;
  std::uint64_t wanted_offset_ = 0;
  std::optional<DatabaseSurvey> survey_;
  ReplicaStart start_;  // its ID is set when the survey is complete
};

}  // namespace

std::unique_ptr<Job> make_psync_job() { return std::make_unique<PsyncJob>(); }

}  // namespace ostraka::gateway::resp
