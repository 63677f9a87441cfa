#include "cluster/reports/shard_reports.h"

#include "base/hash.h"
#include "cluster/membership/members.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "replication/replica/log/log_retention.h"
#include "storage/kv/change_log_range.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace ostraka::cluster {
namespace {

// Keys are not sampled from smaller shards.
constexpr std::uint64_t kDrawnFrom = 1U << 20;
// The number of reports in a shard's average load. A one-second spike is no reason to move a shard.
constexpr int kMeanOf = 5;
// Changes within this window, as after a node failure, share one frame.
constexpr base::Duration kBatchWindow = base::Duration::milliseconds(5);
// A quiesced shard's size still changes, because the storage engine counts data once a checkpoint
// has written it.
constexpr base::Duration kMeasureQuiesced = base::Duration::seconds(30);
// Shards reported per turn; a batch takes a few milliseconds.
constexpr std::size_t kAtOnce = 256;
// Below this many operations per second the sample is stale, so no key is reported as hot.
constexpr double kHotFrom = 200;
constexpr std::size_t kHotKeyBytesMax = 200;

std::uint64_t operations_of(const replica::Counters& counters) {
  return counters.commands + counters.lease_reads + counters.barrier_reads + counters.local_reads;
}

ShardReport report_of(model::ShardId shard, const replica::Replica& replica,
                      const store::Store& store) {
  const protocol::ProtocolStatus status = replica.status().protocol;  // also valid when quiesced
  ShardReport report{.shard = shard,
                     .term = status.term,
                     .configuration = fingerprint_of(replica.protocol().configuration()),
                     .replicas = {}};
  const model::Configuration& now = replica.protocol().configuration();
  for (const model::Member& member : all_members(now)) {
    // A replication engine may still list a peer that has left.
    const auto peer = std::ranges::find(status.peers, member.id, &protocol::PeerStatus::id);
    const bool is_known = peer != status.peers.end();
    const bool learns =
        std::ranges::find(now.learners, member.id, &model::Member::id) != now.learners.end();
    const bool has_caught_up = is_known && is_current(*peer, status);
    // The shard's repair waits for such a learner, unless the controller replaces it.
    const bool is_stuck = learns && !has_caught_up && store.is_snapshot_failing(shard, member.id);
    report.replicas.push_back(
        {.node = member.id,
         .votes = !learns,
         .is_current = has_caught_up,
         .answers = is_known && peer->recently_active && !is_stuck,
         // A node with a full disk would hand leadership back at once, and stall the shard.
         .unfit = is_known && (peer->unfit || peer->disk_full),
         .log_only = member.is_log_only,
         .has_gap = member.is_log_only && replica.log_retention().has_gap(member.id)});
  }
  // An uncommitted change can be undone, so a member that it removes may still vote and must keep
  // its replica.
  for (const model::Member& member : replica.protocol().possible_members()) {
    if (std::ranges::find(report.replicas, member.id, &ReportedReplica::node) ==
        report.replicas.end()) {
      report.replicas.push_back({.node = member.id});
    }
  }
  return report;
}

}  // namespace

ShardReports::ShardReports(const Parts& parts, OnLeader on_leader)
    : parts_(parts),
      on_leader_(std::move(on_leader)),
      timer_(parts.executor.make_timer([this] { send_reports(); })) {}

void ShardReports::begin() {
  if (!std::exchange(active_, true)) {
    timer_->arm(parts_.executor.now());
  }
}

void ShardReports::stop() {
  active_ = false;
  key_draws_.clear();
  timer_->disarm();
}

void ShardReports::on_change(model::ShardId shard) {
  if (active_) {
    changed_.insert(shard);
    timer_->arm(std::min(parts_.executor.now() + kBatchWindow, round_due_));
  }
}

void ShardReports::on_change() {
  if (active_) {
    next_ = {};
    round_due_ = parts_.executor.now() + kBatchWindow;
    timer_->arm(round_due_);
  }
}

std::vector<model::ShardId> ShardReports::take_due() {
  const base::Instant now = parts_.executor.now();
  std::set<model::ShardId> due = std::exchange(changed_, {});
  if (now >= round_due_) {
    const std::vector<model::ShardId> shards = parts_.store.shards();
    const auto begin = std::ranges::lower_bound(shards, next_);
    const auto end = begin + std::min<std::ptrdiff_t>(kAtOnce, shards.end() - begin);
    due.insert(begin, end);
    next_ = end == shards.end() ? model::ShardId{} : *end;
    round_due_ = now + kReportInterval / static_cast<std::int64_t>(shards.size() / kAtOnce + 1);
  }
  return {due.begin(), due.end()};
}

std::vector<ShardReport> ShardReports::local_leader_reports(
    const std::vector<model::ShardId>& among) {
  const base::Instant now = parts_.executor.now();
  std::vector<ShardReport> reports;
  for (const model::ShardId shard : among) {
    const replica::Replica* const found = parts_.store.find(shard);
    // A log-only leader serves nothing, so the shard counts as having no leader.
    if (shard == model::kMetaShard || found == nullptr || !found->leads() || found->is_log_only()) {
      counted_.erase(shard);
      quiesce_counts_.erase(shard);
      key_draws_.erase(shard);
      parts_.samples.erase(shard);
      continue;
    }
    const replica::Replica& replica = *found;
    // The shard may have woken since the last report and quiesced again right after an unreported
    // change, such as a new entry or a returning member.
    const std::uint64_t sleep = replica.quiesced() ? replica.counters().quiesce_count : 0;
    const bool is_told = std::exchange(quiesce_counts_[shard], sleep) == sleep && sleep != 0;
    if (const auto last = heard_.find(shard); is_told && last != heard_.end() &&
                                              last->second.leader == parts_.self &&
                                              now < counted_.at(shard).holds_until) {
      reports.push_back(last->second.report);  // unchanged while quiesced
      reports.back().operations = 0;
      continue;
    }
    ShardReport& report = reports.emplace_back(report_of(shard, replica, parts_.store));
    const std::uint64_t operations = operations_of(replica.counters());
    Count& before = counted_.try_emplace(shard, Count{operations, now}).first->second;
    const base::Duration passed = now - before.at;
    const bool counts = passed >= kReportInterval / 2;
    const bool is_large = measure(shard, report, counts);
    if (counts) {
      const std::uint64_t further_keys = parts_.samples[shard].take_extra_key_count();
      report.operations = (operations - before.operations + further_keys) * 1000 /
                          static_cast<std::uint64_t>(passed.as_milliseconds());
      before = {operations, now};
    } else if (const auto last = heard_.find(shard); last != heard_.end()) {
      report.operations = last->second.report.operations;
    }
    // An oversized shard must keep sampling keys, or it would never be split.
    before.holds_until = is_large ? now : now + kMeasureQuiesced;
  }
  return reports;
}

// Draws at most one key per second, because fifteen draws at once would stall the reactor.
bool ShardReports::measure(model::ShardId shard, ShardReport& report, bool draws) {
  kv::StateMachine& state = parts_.store.find(shard)->state_machine();
  const std::optional<model::ShardBounds>& bounds = state.bounds();
  if (!bounds.has_value()) {
    return false;
  }
  LoadSample& sample = parts_.samples[shard];
  report.epoch = bounds->epoch;
  report.upper = bounds->upper;
  // A split leaves the change log with the lower half, which would then be split again and again.
  const port::FamilyRange change_log = kv::change_log_range(*bounds);
  report.change_log_bytes = state.engine().approximate_bytes(change_log);
  for (const port::FamilyRange& range : kv::ranges_of(shard, *bounds)) {
    const bool has_values =
        range.family == port::Family::data ||
        (range.family == port::Family::history && range.lower != change_log.lower);
    report.bytes += has_values ? state.engine().approximate_bytes(range) : 0;
  }
  const std::uint64_t bytes_max = split_bytes_[bounds->keyspace];
  const bool is_large = bytes_max != 0 && report.bytes > bytes_max;
  // A draw from shared storage costs requests, so it waits until the shard must be split.
  const bool is_shared = state.shared_storage() != nullptr;
  const bool is_nearly_large = bytes_max != 0 && report.bytes > bytes_max - bytes_max / 4;
  if (draws && report.bytes >= kDrawnFrom && !key_draws_.contains(shard) &&
      (is_shared ? is_large : is_nearly_large || sample.is_draw_due(*bounds, report.bytes))) {
    draw_key(shard, base::hash64(report.split_at, ++draws_));
  }
  const bool awaits_draws = is_shared && is_large && !sample.has_drawn_within(*bounds);
  report.split_at = awaits_draws ? "" : sample.split_key(*bounds, is_large).value_or("");
  return is_large;
}

void ShardReports::draw_key(model::ShardId shard, std::uint64_t seed) {
  replica::Replica* const replica = parts_.store.find(shard);
  if (replica == nullptr || !replica->leads() || !replica->state_machine().bounds().has_value()) {
    key_draws_.erase(shard);
    return;
  }
  kv::StateMachine& state = replica->state_machine();
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::random_key,
               .keyspace = state.bounds()->keyspace,
               .number = static_cast<std::int64_t>(seed)});
  std::string results;
  base::Status status;
  if (!key_draws_[shard].attempt(
          state.engine(), [&] { status = state.read(command.take(), results); },
          [this, shard, seed] { draw_key(shard, seed); })) {
    return;
  }
  key_draws_.erase(shard);
  codec::ResultValue key;
  if (status.has_value() && codec::ResultReader(results).next(key).value_or(false) &&
      key.kind == codec::ValueKind::bytes) {
    parts_.samples[shard].note_key(key.bytes, state.bounds()->partition);
  }
}

std::map<model::ShardId, std::string> ShardReports::hot_keys() const {
  std::map<model::ShardId, std::string> keys;
  for (const auto& [shard, sample] : parts_.samples) {
    const auto heard = heard_.find(shard);
    if (heard == heard_.end() || heard->second.leader != parts_.self ||
        heard->second.operations < kHotFrom) {
      continue;
    }
    replica::Replica* const copy = parts_.store.find(shard);
    if (copy == nullptr || !copy->state_machine().bounds()) {
      continue;
    }
    if (const auto key = sample.hot_key(*copy->state_machine().bounds())) {
      keys[shard] = key->substr(0, kHotKeyBytesMax);
    }
  }
  return keys;
}

std::vector<model::NodeId> ShardReports::unreachable() const {
  std::vector<model::NodeId> nodes;
  for (const model::Member& member : parts_.store.members()) {
    if (!is_connected(member.id) || exchange_.is_silent(member.id)) {
      nodes.push_back(member.id);
    }
  }
  return nodes;
}

const ReceivedShardReport* ShardReports::recent_report(model::ShardId shard) const {
  const auto heard = heard_.find(shard);
  if (heard == heard_.end()) {
    return nullptr;
  }
  const ReceivedShardReport& known = heard->second;
  const bool is_recent = parts_.executor.now() - known.at <= kReportAge ||
                         (known.stands && !exchange_.is_silent(known.leader));
  return is_recent ? &known : nullptr;
}

void ShardReports::send_reports() {
  const std::vector<ShardReport> reports = local_leader_reports(take_due());
  timer_->arm(round_due_);
  std::vector<model::ShardId> settling;
  for (const ShardReport& report : reports) {
    const auto known = heard_.find(report.shard);
    if (known != heard_.end() &&
        known->second.operations != static_cast<double>(report.operations)) {
      settling.push_back(report.shard);
    }
    take(parts_.self, report, /*stands=*/false);
  }
  exchange_.send(reports, settling);
}

void ShardReports::on_frame(model::NodeId from, base::ByteView body) {
  if (is_report_changes(body)) {
    if (base::Result<ReportChanges> changes = decode_report_changes(body); changes.has_value()) {
      exchange_.on_changes(from, *changes);
      take(from, *std::move(changes));
    }
    return;
  }
  auto reports = decode_shard_reports(body);
  if (!reports.has_value()) {
    return;
  }
  exchange_.on_heard(from);
  for (ShardReport& report : *reports) {
    take(from, std::move(report), /*stands=*/false);
  }
}

// A withdrawn report stays recent for a moment, which bridges a leadership transfer.
void ShardReports::take(model::NodeId from, ReportChanges changes) {
  for (const model::ShardId shard : changes.withdrawn) {
    if (const auto known = heard_.find(shard);
        known != heard_.end() && known->second.leader == from && known->second.stands) {
      known->second.stands = false;
      known->second.at = parts_.executor.now();
    }
  }
  if (changes.is_complete) {
    for (auto& [shard, known] : heard_) {
      known.stands = known.stands && known.leader != from;
    }
  }
  for (ShardReport& report : changes.reports) {
    take(from, std::move(report), /*stands=*/true);
  }
}

void ShardReports::take(model::NodeId from, ShardReport report, bool stands) {
  const auto [at, is_new] = heard_.try_emplace(report.shard);
  ReceivedShardReport& known = at->second;
  if (!is_new && report.term < known.report.term) {
    return;
  }
  const model::ShardId shard = report.shard;
  const bool moved = known.leader != from || known.report.epoch < report.epoch;
  const int counted = known.report.epoch < report.epoch ? 0 : known.counted;
  known.counted = std::min(counted + 1, kMeanOf);
  known.operations += (static_cast<double>(report.operations) - known.operations) / known.counted;
  if (std::abs(known.operations - static_cast<double>(report.operations)) < 1) {
    known.operations = static_cast<double>(report.operations);  // or it would settle forever
  }
  known.stands = stands;
  known.leader = from;
  known.at = parts_.executor.now();
  known.report = std::move(report);
  if (moved) {
    ++changes_;
    on_leader_(shard);
  }
}

void ShardReports::on_peer(model::NodeId peer, bool connected) {
  ++changes_;
  if (connected) {
    connected_.insert(peer);
    exchange_.on_connected(peer);
  } else {
    connected_.erase(peer);
  }
}

void ShardReports::on_record(model::ShardId shard, bool is_listed) {
  ++changes_;
  if (!is_listed) {
    heard_.erase(shard);
  }
}

void ShardReports::keep_only(const model::Directory& directory) {
  ++changes_;
  split_bytes_.clear();
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    split_bytes_[keyspace.id] = keyspace.split_bytes;
  }
  std::vector<model::ShardId> there;
  there.reserve(directory.shards.size());
  for (const model::ShardRecord& shard : directory.shards) {
    there.push_back(shard.id);
  }
  std::ranges::sort(there);
  std::erase_if(heard_, [&there](const auto& each) {
    // A standing report is not sent again, and this node's directory may only be late.
    return !each.second.stands && !std::ranges::binary_search(there, each.first);
  });
}

model::NodeId ShardReports::leader_of(model::ShardId shard) const {
  const auto at = heard_.find(shard);
  return at == heard_.end() ? model::NodeId{} : at->second.leader;
}

}  // namespace ostraka::cluster
