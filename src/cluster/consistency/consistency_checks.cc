#include "cluster/consistency/consistency_checks.h"

#include "base/hash.h"
#include "cluster/json_fields.h"
#include "cluster/json_text.h"
#include "cluster/membership/members.h"
#include "cluster/version_check.h"
#include "model/cluster_version.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::size_t kRequestedChecksMax = 4;
constexpr std::size_t kRetainedChecksMax = 256;
static_assert(kRetainedChecksMax > kRequestedChecksMax + 1, "a running check is never evicted");
constexpr base::Duration kFinishedCheckRetention = base::Duration::seconds(60);
// A node that has just started is busy catching up.
constexpr base::Duration kFirstCheckAfter = base::Duration::seconds(600);
constexpr std::int64_t kChecksPerInterval = 8;
constexpr base::Duration kCheckPollMin = base::Duration::milliseconds(100);
constexpr base::Duration kCheckPollMax = base::Duration::seconds(60);
constexpr std::size_t kShardsInStatusMax = 8;
// Check identifiers pass through JSON, whose readers may hold numbers as doubles.
constexpr std::uint64_t kCheckIdMask = (std::uint64_t{1} << 53U) - 1;

std::uint64_t hash_number(std::uint64_t number, std::uint64_t seed) {
  std::string bytes;
  base::Writer(bytes).u64(number);
  return base::hash64(bytes, seed);
}

// Each shard has a fixed slot within the period, by the wall clock. So checks are spread evenly,
// and neither a restart nor a change of leader postpones one.
bool has_slot_between(model::ShardId shard, base::Duration period, base::WallTime from,
                      base::WallTime to) {
  const std::int64_t length = std::max<std::int64_t>(period.as_milliseconds(), 1);
  const auto offset =
      static_cast<std::int64_t>(hash_number(shard.value(), 0) % static_cast<std::uint64_t>(length));
  return (to.as_milliseconds() + offset) / length > (from.as_milliseconds() + offset) / length;
}

std::string string_in(const nlohmann::ordered_json& json, const char* key) {
  const auto at = json.find(key);
  return at != json.end() && at->is_string() ? at->get<std::string>() : std::string();
}

}  // namespace

ConsistencyChecks::ConsistencyChecks(const Parts& parts)
    : parts_(parts),
      next_check_(parts.options.interval > base::Duration()
                      ? parts.executor.now() + std::min(parts.options.interval, kFirstCheckAfter)
                      : base::Instant::never()),
      timer_(parts.executor.make_timer([this] { tick(); })) {
  parts_.admin.set_checks([this](AdminOp op, const std::string& body) -> base::Result<std::string> {
    if (stopped_) {
      return base::fail(base::ErrorCode::shutting_down);
    }
    return op == AdminOp::verify ? coordinate(body) : answer_coordinator(body);
  });
  timer_->arm(std::min(next_check_, parts_.executor.now() + kCheckPollMax));
}

void ConsistencyChecks::stop() {
  stopped_ = true;
  timer_->disarm();
  tasks_.cancel();
  runs_.clear();
  parts_.checksums.drop_all();
}

void ConsistencyChecks::forget_closed_shards() {
  const auto is_closed = [this](model::ShardId shard) {
    return parts_.store.find(shard) == nullptr;
  };
  std::erase_if(disputed_, [&is_closed](const auto& each) { return is_closed(each.first); });
  parts_.checksums.forget_if(is_closed);
}

void ConsistencyChecks::verify(const std::string& body, AdminService::OnReply on_reply) {
  const nlohmann::ordered_json request = parse_flat(body);
  const model::ShardId shard(number_field_or_zero(request, "shard"));
  const std::uint64_t coordinator = number_field_or_zero(request, "coordinator");
  if (shard.is_none() || coordinator > kNodeIdMax ||
      (coordinator == 0) != (number_field_or_zero(request, "check") == 0)) {
    on_reply(base::fail(base::ErrorCode::invalid_argument,
                        "'shard' must be the number of a shard; to follow a running check, add "
                        "'check' and 'coordinator' from the first answer"));
    return;
  }
  const replica::Replica* const meta_shard = parts_.store.find(model::kMetaShard);
  if (meta_shard == nullptr) {
    on_reply(base::fail(base::ErrorCode::no_leader, "the cluster has not formed yet"));
    return;
  }
  if (meta_shard->cluster_version() < model::kClusterVersionVerification) {
    on_reply(version_error(model::kClusterVersionVerification, "consistency checks need"));
    return;
  }
  model::NodeId node(static_cast<std::uint32_t>(coordinator));
  if (const replica::Replica* const local = parts_.store.find(shard); node.is_none()) {
    const bool knows = local != nullptr && !local->leader().is_none();
    node = knows ? local->leader() : parts_.reports.leader_of(shard);
  }
  if (node.is_none()) {
    on_reply(base::fail(base::ErrorCode::no_leader,
                        fmt::format("shard {} does not exist or has no leader; see 'ostraka shard "
                                    "list'",
                                    shard.value())));
    return;
  }
  parts_.admin.request_check(node, AdminOp::verify, to_text(request), std::move(on_reply));
}

base::Result<std::string> ConsistencyChecks::coordinate(const std::string& body) {
  const nlohmann::ordered_json request = parse_flat(body);
  const model::ShardId shard(number_field_or_zero(request, "shard"));
  std::uint64_t check = number_field_or_zero(request, "check");
  if (check == 0) {
    const replica::Replica* const replica = parts_.store.find(shard);
    if (replica == nullptr || !replica->leads()) {
      return base::fail(base::ErrorCode::not_leader, "its leader has just changed; try again");
    }
    if (running(/*requested=*/true) >= kRequestedChecksMax) {
      return base::fail(base::ErrorCode::busy, "other checks are running on the shard's leader");
    }
    check = start(shard, /*requested=*/true);
  }
  const auto found = runs_.find(check);
  if (found == runs_.end() || found->second.shard != shard) {
    return base::fail(base::ErrorCode::not_found,
                      "the check ended long ago or its node was restarted; start a new one");
  }
  return report_of(check, found->second);
}

std::string ConsistencyChecks::report_of(std::uint64_t check, const CheckRun& run) const {
  nlohmann::ordered_json report{{"shard", run.shard.value()},
                                {"check", check},
                                {"coordinator", parts_.self.value()},
                                {"result", "running"}};
  if (!run.done()) {
    return to_text(report);
  }
  const CheckVerdict& verdict = run.result.verdict;
  report["result"] = outcome_name(verdict.outcome);
  report["index"] = verdict.index.value();
  report["detail"] = verdict.text;
  report["replicas"] = nlohmann::ordered_json::array();
  for (std::size_t i = 0; i < run.result.replicas.size(); ++i) {
    const CheckedReplica& replica = run.result.replicas[i];
    nlohmann::ordered_json row{{"node", replica.name},
                               {"verdict", verdict_name(verdict.replicas[i])}};
    if (replica.checksum.has_value()) {
      const kv::Checksum& sum = replica.checksum->sum;
      row["keys"] = sum.key_count;
      row["checksum"] = fmt::format("{}:{:016x}{:016x}{:016x}{:016x}", replica.checksum->version,
                                    sum.metadata, sum.sessions, sum.keys, sum.history);
    }
    report["replicas"].push_back(std::move(row));
  }
  return to_text(report);
}

base::Result<std::string> ConsistencyChecks::answer_coordinator(const std::string& body) {
  const nlohmann::ordered_json request = parse_flat(body);
  const model::ShardId shard(number_field_or_zero(request, "shard"));
  if (const std::string verdict = string_in(request, "verdict"); !verdict.empty()) {
    OSTRAKA_TRY(take_verdict(shard, verdict,
                             model::LogIndex(number_field_or_zero(request, "index")),
                             string_in(request, "text")));
    return std::string("{}");
  }
  if (parts_.store.is_diverged(shard)) {
    return base::fail(base::ErrorCode::corruption, "it has diverged and is not rebuilt yet");
  }
  if (parts_.store.is_out_of_space()) {
    parts_.checksums.drop_all();  // their snapshots keep compaction from freeing space
    return base::fail(base::ErrorCode::disk_full);
  }
  OSTRAKA_ASSIGN(const std::optional<ReplicaChecksum> checksum,
                 parts_.checksums.poll(shard, number_field_or_zero(request, "check"),
                                       bool_field_or_false(request, "requested")));
  return encode_checksum(checksum);
}

base::Status ConsistencyChecks::take_verdict(model::ShardId shard, const std::string& verdict,
                                             model::LogIndex index, const std::string& text) {
  const std::string finding = fmt::format("at log index {}, {}", index.value(), text);
  if (parts_.store.find(shard) == nullptr || parts_.store.is_diverged(shard)) {
    return {};
  }
  if (verdict == verdict_name(ReplicaVerdict::agrees)) {
    disputed_.erase(shard);
  } else if (verdict == verdict_name(ReplicaVerdict::disputed)) {
    disputed_[shard] = finding;
  } else if (verdict == verdict_name(ReplicaVerdict::diverged)) {
    const base::Status begun = parts_.store.quarantine(shard, index, finding);
    if (!begun.has_value()) {  // not_found: the checked data is already gone
      return begun.error().code == base::ErrorCode::not_found ? base::Status() : begun;
    }
    disputed_.erase(shard);
    parts_.log.write(
        LogLevel::error,
        fmt::format("shard {}: this node's replica has diverged and stops serving: {}. Its data is "
                    "saved below {}/ in the data directory, then it is rebuilt from the leader",
                    shard.value(), finding, store::kQuarantineFolder));
  }
  return {};
}

std::size_t ConsistencyChecks::running(bool requested) const {
  return static_cast<std::size_t>(std::ranges::count_if(runs_, [requested](const auto& each) {
    return !each.second.done() && each.second.requested == requested;
  }));
}

std::uint64_t ConsistencyChecks::start(model::ShardId shard, bool requested) {
  if (runs_.size() >= kRetainedChecksMax) {
    runs_.erase(
        std::ranges::min_element(runs_, {}, [](const auto& each) { return each.second.done_at; }));
  }
  std::uint64_t check = 0;
  while (check == 0 || runs_.contains(check)) {
    check = hash_number(++started_, parts_.seed + parts_.self.value()) & kCheckIdMask;
  }
  runs_[check] = {.shard = shard, .requested = requested};
  tasks_.spawn(run_check({.executor = parts_.executor,
                          .store = parts_.store,
                          .admin = parts_.admin,
                          .shard = shard,
                          .check = check,
                          .requested = requested}),
               [this, check](CheckResult result) { on_done(runs_.at(check), std::move(result)); });
  return check;
}

void ConsistencyChecks::on_done(CheckRun& run, CheckResult result) {
  run.done_at = parts_.executor.now();
  run.result = std::move(result);
  const CheckVerdict& verdict = run.result.verdict;
  ++outcomes_.at(static_cast<std::size_t>(verdict.outcome));
  const LogLevel level = verdict.outcome == CheckOutcome::mismatch     ? LogLevel::error
                         : verdict.outcome == CheckOutcome::incomplete ? LogLevel::info
                                                                       : LogLevel::debug;
  const std::string line =
      fmt::format("shard {}: consistency check at log index {}: {}{}{}", run.shard.value(),
                  verdict.index.value(), outcome_name(verdict.outcome),
                  verdict.text.empty() ? "" : ": ", verdict.text);
  parts_.log.write(level, line);
  parts_.on_checked(run.shard, verdict.outcome, line);
  timer_->arm(parts_.executor.now());
}

void ConsistencyChecks::tick() {
  const base::Instant now = parts_.executor.now();
  std::erase_if(runs_, [now](const auto& each) {
    const CheckRun& run = each.second;
    return run.done() && (!run.requested || now - run.done_at >= kFinishedCheckRetention);
  });
  forget_closed_shards();
  if (now >= next_check_) {
    find_due_shards();
    next_check_ = now + std::clamp(parts_.options.interval / kChecksPerInterval, kCheckPollMin,
                                   kCheckPollMax);
  }
  while (!due_.empty() && running(/*requested=*/false) == 0) {
    // In rotation: when checks take longer than the interval, high shard numbers must not starve.
    auto next = due_.upper_bound(last_started_);
    last_started_ = *(next == due_.end() ? due_.begin() : next);
    due_.erase(last_started_);
    if (const replica::Replica* const replica = parts_.store.find(last_started_);
        replica != nullptr && replica->leads()) {
      start(last_started_, /*requested=*/false);
    }
  }
  timer_->arm(std::min(next_check_, now + kCheckPollMax));
}

void ConsistencyChecks::find_due_shards() {
  const base::WallTime to = parts_.executor.wall_now();
  const base::WallTime from = std::exchange(checked_at_, to);
  if (from == base::WallTime()) {
    return;
  }
  const ConsistencyOptions& options = parts_.options;
  for (const model::ShardId shard : parts_.store.shards()) {
    replica::Replica& replica = *parts_.store.find(shard);
    // The check entry does not count as a change, or an idle shard would be woken in every
    // interval.
    const bool has_changed = replica.applied() != parts_.checksums.last_check(shard);
    const base::Duration period =
        has_changed ? options.interval : std::max(options.interval, options.idle_interval);
    if (replica.leads() && has_slot_between(shard, period, from, to) &&
        replica.cluster_version() >= model::kClusterVersionVerification &&
        !replica.state_machine().freeze().has_value() &&
        std::ranges::count(all_members(replica.protocol().configuration()), false,
                           &model::Member::is_log_only) > 1) {
      due_.insert(shard);
    }
  }
}

ConsistencyFacts ConsistencyChecks::facts() const {
  const store::QuarantineStatus quarantine = parts_.store.quarantine_status();
  ConsistencyFacts facts{.quarantined = quarantine.folders};
  std::size_t count = 0;
  const auto add = [&facts, &count](const std::string& line) {
    if (++count <= kShardsInStatusMax) {
      facts.detail += (facts.detail.empty() ? "" : "\n") + line;
    }
  };
  for (const store::DivergedReplica& replica : quarantine.diverged) {
    add(fmt::format("shard {} has diverged and is not served here: {}; {}", replica.shard.value(),
                    replica.reason, replica.progress));
  }
  for (const auto& [shard, finding] : disputed_) {
    add(fmt::format("the replicas of shard {} differ: {}", shard.value(), finding));
  }
  if (count > kShardsInStatusMax) {
    facts.detail += fmt::format("\nand {} more shards", count - kShardsInStatusMax);
  }
  if (count > 0) {
    facts.state = quarantine.diverged.empty() ? "mismatch" : "diverged";
  }
  return facts;
}

void ConsistencyChecks::append_metrics(base::MetricsText& out) const {
  for (const CheckOutcome outcome :
       {CheckOutcome::consistent, CheckOutcome::incomplete, CheckOutcome::mismatch}) {
    const base::MetricLabel label{"result", outcome_name(outcome)};
    out.counter({"ostraka_consistency_checks_total", "Consistency checks that this node has run"},
                outcomes_.at(static_cast<std::size_t>(outcome)), {&label, 1});
  }
  out.counter({"ostraka_consistency_read_bytes_total", "Data read to compute checksums"},
              parts_.checksums.bytes_read());
  const store::QuarantineStatus quarantine = parts_.store.quarantine_status();
  out.gauge({"ostraka_replicas_diverged", "Replicas here that are out of service until rebuilt"},
            static_cast<double>(quarantine.diverged.size()));
  out.gauge({"ostraka_replicas_disputed", "Replicas here in a mismatch without a majority"},
            static_cast<double>(disputed_.size()));
  out.gauge({"ostraka_replicas_quarantined", "Diverged replicas saved in the data directory"},
            static_cast<double>(quarantine.folders));
  out.counter({"ostraka_replicas_rebuilt_total", "Diverged replicas replaced by a snapshot"},
              quarantine.rebuilt);
}

}  // namespace ostraka::cluster
