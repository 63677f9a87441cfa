// OSTRAKA.SCAN PLAN and RENEW, the subcommands that set a scan's retention lease.
#include "codec/scan/scan_page.h"
#include "codec/txn/read_steps.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/scan/part_planner.h"
#include "gateway/resp/scan/scan_action.h"
#include "model/cluster_version.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

// Nobody can release the lease of a plan that fails, so it is short until the plan is complete.
constexpr std::int64_t kPlanningLeaseMs = 30'000;
constexpr model::ClusterVersion kClusterVersionTokenSuffix{6};

class ScanPlan final : public ScanAction {
 public:
  ScanPlan(const SelectedDatabase& database, std::size_t parts, std::int64_t lease_ms)
      : database_(database), parts_(parts), lease_ms_(lease_ms) {}

  JobNext begin(JobContext& context) override {
    scan_ = {.scan = context.server.prng.next(),
             .database = database_.number,
             .keyspace = database_.keyspace};
    if (database_.is_leaderless()) {
      return answer(context, even_ring_bounds(parts_));
    }
    began_ = context.server.executor.now();
    add_scan_lease(scan_, kPlanningLeaseMs, context.call);
    return JobNext::call;
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    return (this->*next_)(context, results);
  }

 private:
  JobNext on_timestamp(JobContext& context, base::ByteView results) {
    const auto chosen = codec::read_snapshot_timestamp(codec::take_value(results).value_or(""));
    if (!chosen.has_value() || chosen->timestamp <= 0) {
      return fail_scan(context, text::kBadResults);
    }
    scan_.timestamp = chosen->timestamp;
    // A timestamp that is ahead of the clocks must not expire keys early.
    scan_.expiry_time_ms = std::min(chosen->timestamp / codec::kTimestampsPerMs,
                                    context.server.router.log_time_now().as_milliseconds());
    std::vector<std::string> shard_ends;
    if (codec::ResultValue bounds; codec::ResultReader(results).take(bounds)) {
      codec::ListReader ends(bounds.bytes);
      for (base::ByteView end; ends.next(end);) {
        shard_ends.emplace_back(end);
      }
    }
    planner_.emplace(parts_, std::move(shard_ends));
    if (database_.number >= kDatabases) {
      return ask_sizes(context, {});
    }
    // The other requests pass a migration fence. If this node has missed a resharding, they would
    // find the old keyspace empty. An ordinary read is refused there, and restarts the command.
    context.call.add({.code = codec::OpCode::exists, .keyspace = database_.keyspace});
    next_ = &ScanPlan::ask_sizes;
    return JobNext::call;
  }

  JobNext ask_sizes(JobContext& context, base::ByteView /*results*/) {
    codec::ScanStep step = planner_->next_step();
    step.keyspace = scan_.keyspace;
    step.timestamp = scan_.timestamp;
    step.expiry_time_ms = scan_.expiry_time_ms;
    codec::add_scan_step(step, context.call);
    next_ = &ScanPlan::on_sizes;
    return JobNext::call;
  }

  JobNext on_sizes(JobContext& context, base::ByteView results) {
    const std::optional<codec::ScanPage> page = codec::read_scan_page(results);
    const auto samples = page.has_value() ? codec::read_scan_samples(page->items) : std::nullopt;
    if (!samples.has_value()) {
      return fail_scan(context, text::kBadResults);
    }
    revision_ = page->revision;
    const base::Duration used = context.server.executor.now() - began_;
    planner_->add(*page, *samples,
                  static_cast<double>(used.as_nanoseconds()) /
                      static_cast<double>(context.server.options.call_deadline.as_nanoseconds()));
    if (!planner_->is_done()) {
      return ask_sizes(context, {});
    }
    add_scan_lease(scan_, lease_ms_, context.call);
    next_ = &ScanPlan::on_lease;
    return JobNext::call;
  }

  JobNext on_lease(JobContext& context, base::ByteView results) {
    const auto held = codec::read_snapshot_timestamp(results);
    if (!held.has_value() || held->since > scan_.timestamp) {
      return fail_scan(context, held.has_value() ? kPlanLostHistory : text::kBadResults);
    }
    return answer(context, planner_->bounds());
  }

  JobNext answer(JobContext& context, const std::vector<std::string>& bounds) {
    codec::RespWriter& reply = context.reply;
    reply.array(3);
    database_.is_leaderless() ? reply.null() : reply.integer(scan_.timestamp);
    // A shard that was never written does not know that it belongs to an etcd keyspace.
    database_.is_etcd ? reply.integer(std::max<std::int64_t>(revision_, 1)) : reply.null();
    reply.array(parts_);
    const bool has_suffix = context.server.info.cluster_version() >= kClusterVersionTokenSuffix;
    for (codec::ScanToken token = scan_; token.part < parts_; ++token.part) {
      token.lower = token.upper;
      token.upper = token.part < bounds.size() ? bounds[token.part] : std::string();
      reply.bulk(codec::encode_scan_token(token).append(has_suffix ? codec::kScanTokenSuffix : ""));
    }
    return JobNext::done;
  }

  const SelectedDatabase database_;
  const std::size_t parts_;
  const std::int64_t lease_ms_;
  JobNext (ScanPlan::*next_)(JobContext&, base::ByteView) = &ScanPlan::on_timestamp;
  codec::ScanToken scan_;  // what all parts have in common
  base::Instant began_;
  std::optional<PartPlanner> planner_;
  std::int64_t revision_ = 0;
};

class ScanRenewal final : public ScanAction {
 public:
  ScanRenewal(bool has_lease, codec::ScanToken token, std::int64_t lease_ms)
      : has_lease_(has_lease), token_(std::move(token)), lease_ms_(lease_ms) {}

  JobNext begin(JobContext& context) override {
    if (!has_lease_) {
      context.reply.simple("OK");
      return JobNext::done;
    }
    add_scan_lease(token_, lease_ms_, context.call);
    return JobNext::call;
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    const auto held = codec::read_snapshot_timestamp(results);
    if (!held.has_value() || has_expired_) {
      return fail_scan(context, has_expired_ ? kScanExpired : text::kBadResults);
    }
    if (lease_ms_ > 0 && held->since > token_.timestamp) {
      has_expired_ = true;
      add_scan_lease(token_, 0, context.call);  // the new lease would retain versions for nobody
      return JobNext::call;
    }
    context.reply.simple("OK");
    return JobNext::done;
  }

 private:
  const bool has_lease_;
  const codec::ScanToken token_;
  const std::int64_t lease_ms_;
  bool has_expired_ = false;
};

}  // namespace

void add_scan_lease(const codec::ScanToken& scan, std::int64_t lease_ms,
                    codec::CommandBuilder& call) {
  const std::string owner = "scan " + std::to_string(scan.scan);
  const codec::ChooseTimestampStep step{.keyspace = scan.keyspace,
                                        .owner = owner,
                                        .duration_ms = lease_ms,
                                        .retain_from = scan.timestamp,
                                        .only_renews = scan.timestamp != 0};
  codec::Operation operation = step.encode();
  // The meta shard needs no lock to choose a timestamp, so the flag never reaches a log.
  operation.flags |= model::is_partitioned(scan.keyspace) ? codec::kForParallelScan : 0;
  call.add(operation);
}

std::unique_ptr<ScanAction> make_scan_plan(const SelectedDatabase& database, std::size_t parts,
                                           std::int64_t lease_ms) {
  return std::make_unique<ScanPlan>(database, parts, lease_ms);
}

std::unique_ptr<ScanAction> make_scan_renewal(const SelectedDatabase& database,
                                              codec::ScanToken token, std::int64_t lease_ms) {
  return std::make_unique<ScanRenewal>(!database.is_leaderless(), std::move(token), lease_ms);
}

}  // namespace ostraka::gateway::resp
