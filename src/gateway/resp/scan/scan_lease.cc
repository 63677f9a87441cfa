// OSTRAKA.SCAN PLAN and RENEW, the subcommands that set a scan's retention lease.
#include "codec/scan/scan_page.h"
#include "codec/txn/read_steps.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/scan/parallel_scan.h"
#include "gateway/resp/scan/part_planner.h"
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

// Retains the scan's versions for `lease_ms` from now. Chooses a timestamp if `scan` has none.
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

struct ScanPlan {
  codec::ScanToken scan;  // what all parts have in common
  std::vector<std::string> bounds = {};
  std::int64_t revision = 0;  // of an etcd keyspace
};

// Sets the scan's timestamp, and returns the upper bounds of the shards.
JobTask<std::vector<std::string>> choose_scan_timestamp(JobContext* job, codec::ScanToken* scan) {
  add_scan_lease(*scan, kPlanningLeaseMs, job->call);
  OSTRAKA_CO_ASSIGN(base::ByteView results, co_await submit_scan_call(job, kPlanLostHistory));
  const auto chosen = codec::read_snapshot_timestamp(codec::take_value(results).value_or(""));
  if (!chosen.has_value() || chosen->timestamp <= 0) {
    co_return reject(text::kBadResults);
  }
  scan->timestamp = chosen->timestamp;
  // A timestamp that is ahead of the clocks must not expire keys early.
  scan->expiry_time_ms = std::min(chosen->timestamp / codec::kTimestampsPerMs,
                                  job->server.router.log_time_now().as_milliseconds());
  std::vector<std::string> shard_ends;
  if (codec::ResultValue bounds; codec::ResultReader(results).take(bounds)) {
    codec::ListReader ends(bounds.bytes);
    for (base::ByteView end; ends.next(end);) {
      shard_ends.emplace_back(end);
    }
  }
  co_return shard_ends;
}

JobTask<ScanPlan> plan_by_sizes(JobContext* job, codec::ScanToken scan, std::size_t parts,
                                std::int64_t lease_ms) {
  const base::Instant began = job->server.executor.now();
  OSTRAKA_CO_ASSIGN(auto shard_ends, co_await choose_scan_timestamp(job, &scan));
  if (!job->server.router.database(scan.database).value_or(router::Database()).is_etcd) {
    // The other requests pass a migration fence. If this node has missed a migration, they would
    // find the old keyspace empty. An ordinary read is refused there, and restarts the command.
    job->call.add({.code = codec::OpCode::exists, .keyspace = scan.keyspace});
    OSTRAKA_CO_TRY(co_await submit_scan_call(job, kPlanLostHistory));
  }
  PartPlanner planner(parts, std::move(shard_ends));
  std::int64_t revision = 0;
  do {
    codec::ScanStep step = planner.next_step();
    step.keyspace = scan.keyspace;
    step.timestamp = scan.timestamp;
    step.expiry_time_ms = scan.expiry_time_ms;
    codec::add_scan_step(step, job->call);
    OSTRAKA_CO_ASSIGN(const base::ByteView results,
                      co_await submit_scan_call(job, kPlanLostHistory));
    const std::optional<codec::ScanPage> page = codec::read_scan_page(results);
    const auto samples = page.has_value() ? codec::read_scan_samples(page->items) : std::nullopt;
    if (!samples.has_value()) {
      co_return reject(text::kBadResults);
    }
    revision = page->revision;
    const base::Duration used = job->server.executor.now() - began;
    planner.add(*page, *samples,
                static_cast<double>(used.as_nanoseconds()) /
                    static_cast<double>(job->server.options.call_deadline.as_nanoseconds()));
  } while (!planner.is_done());
  add_scan_lease(scan, lease_ms, job->call);
  OSTRAKA_CO_ASSIGN(const base::ByteView results, co_await submit_scan_call(job, kPlanLostHistory));
  const auto held = codec::read_snapshot_timestamp(results);
  if (!held.has_value() || held->since > scan.timestamp) {
    co_return reject(held.has_value() ? kPlanLostHistory : text::kBadResults);
  }
  co_return ScanPlan{.scan = scan, .bounds = planner.bounds(), .revision = revision};
}

}  // namespace

JobTask<> plan_scan(JobContext* job, SelectedDatabase database, std::size_t parts,
                    std::int64_t lease_ms) {
  ScanPlan plan{.scan = {.scan = job->server.prng.next(),
                         .database = database.number,
                         .keyspace = database.keyspace}};
  if (database.is_leaderless()) {
    plan.bounds = even_ring_bounds(parts);
  } else {
    OSTRAKA_CO_ASSIGN(plan, co_await plan_by_sizes(job, plan.scan, parts, lease_ms));
  }
  codec::RespWriter& reply = job->reply;
  reply.array(3);
  database.is_leaderless() ? reply.null() : reply.integer(plan.scan.timestamp);
  // A shard that was never written does not know that it belongs to an etcd keyspace.
  database.is_etcd ? reply.integer(std::max<std::int64_t>(plan.revision, 1)) : reply.null();
  reply.array(parts);
  const bool has_suffix = job->server.info.cluster_version() >= kClusterVersionTokenSuffix;
  for (codec::ScanToken token = plan.scan; token.part < parts; ++token.part) {
    token.lower = token.upper;
    token.upper = token.part < plan.bounds.size() ? plan.bounds[token.part] : std::string();
    reply.bulk(codec::encode_scan_token(token).append(has_suffix ? codec::kScanTokenSuffix : ""));
  }
  co_return {};
}

JobTask<> renew_scan(JobContext* job, codec::ScanToken token, std::int64_t lease_ms) {
  if (token.timestamp != 0) {
    add_scan_lease(token, lease_ms, job->call);
    OSTRAKA_CO_ASSIGN(const base::ByteView results, co_await submit_scan_call(job, kScanExpired));
    const auto held = codec::read_snapshot_timestamp(results);
    if (!held.has_value()) {
      co_return reject(text::kBadResults);
    }
    if (lease_ms > 0 && held->since > token.timestamp) {
      add_scan_lease(token, 0, job->call);  // the new lease would retain versions for nobody
      OSTRAKA_CO_TRY(co_await submit_scan_call(job, kScanExpired));
      co_return reject(kScanExpired);
    }
  }
  job->reply.simple("OK");
  co_return {};
}

}  // namespace ostraka::gateway::resp
