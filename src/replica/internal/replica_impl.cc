#include "replica/internal/replica_impl.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/configuration.h"
#include "model/replication_descriptor.h"
#include "model/shard.h"
#include "replica/founding.h"
#include "replica/internal/appointed_commands.h"
#include "replica/membership_target.h"
#include "replica/node_promises.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace ostraka::replica {
namespace {

// Events that wait while the log is reset; beyond, messages are dropped.
constexpr std::size_t kQueueMax = 4096;

bool is_member(const model::Configuration& configuration, model::NodeId node) {
  for (const auto* members :
       {&configuration.voters, &configuration.voters_outgoing, &configuration.learners}) {
    for (const model::Member& member : *members) {
      if (member.id == node) {
        return true;
      }
    }
  }
  return false;
}

}  // namespace

Replica::Impl::Impl(Parts parts, const Options& options)
    : parts_(std::move(parts)),
      options_(options),
      cache_(options_.log_cache_bytes, parts_.log_cache_budget),
      clock_(options_.log_time_step_max),
      clock_watch_(options_.lease),
      protocol_clock_(options_.lease),
      peer_clocks_({parts_.self, parts_.executor, parts_.peers, *parts_.protocol, options_,
                    parts_.node_clocks}),
      outbox_({parts_.shard, parts_.peers, parts_.log, cache_, counters_,
               options_.waiting_messages_max}),
      intake_({parts_.shard, parts_.executor, *this, clock_, *parts_.state_machine, parts_.scripts,
               !parts_.protocol->keeps_slots(), counters_, options_, parts_.proposal_budget}),
      apply_loop_({parts_.shard, parts_.executor, parts_.log, cache_, *parts_.state_machine, *this,
                   *this, counters_, options_}),
      reads_({parts_.shard, parts_.executor, *this, parts_.peers, *parts_.protocol, protocol_clock_,
              *parts_.state_machine, intake_, clock_, counters_, options_}),
      stale_reads_({parts_.shard, parts_.executor, *this, parts_.peers, *parts_.state_machine,
                    reads_, options_}),
      work_({parts_.shard, parts_.self, parts_.executor, *this, parts_.peers, *parts_.protocol,
             *parts_.state_machine, intake_, clock_, peer_clocks_, parts_.fence, options_}) {
  if (parts_.shard == model::kHomeShard) {
    options_.sleep_after.reset();  // all nodes look into it all the time
  }
  if (!model::descriptor_of(parts_.shard).can_quiesce) {
    options_.sleep_after.reset();  // the leases of nodes stand on majorities
  }
  durability_.hard_state = parts_.hard_state;
  durability_.apply_upto = parts_.state_machine->applied();
  cache_.pin_from(durability_.apply_upto.next());
  for (port::LogEntry& entry : parts_.recovered_entries) {
    cache_.put(std::move(entry));
  }
  parts_.recovered_entries.clear();
  clock_.recover(parts_.state_machine->log_time(), parts_.executor.now());
  housekeeping_.applied_configuration = parts_.state_machine->configuration();
}

Replica::Impl::~Impl() { count_awake(false); }

void Replica::Impl::start() {
  OSTRAKA_ASSERT(!flags_.started, "started once");
  flags_.started = true;
  parts_.log.attach(parts_.shard, *this);
  // The engine may lose what was applied before this start, and the protocol does not report those
  // entries again. A new shard's first entries are replayed only once its log holds them.
  if (!parts_.first_write.has_value()) {
    apply_loop_.advance(durability_.apply_upto);
  }
  housekeeping_.disk_full_timer = parts_.executor.make_timer([this] { hand_over_full(); });
  health_.timer = parts_.executor.make_timer([this] { look_at_log(); });
  housekeeping_.last_now = parts_.executor.now();
  write_first();
  count_awake(true);
  work_.start();
  feed(protocol::Started{});
  begin_asleep();
}

// Nobody waits for these to be durable: what the protocol appends comes behind them, and a restart
// before that writes the same again.
void Replica::Impl::write_first() {
  if (parts_.reset_log.has_value()) {
    reset_log(*parts_.reset_log, AppendKind::of_start);
  }
  if (parts_.first_write.has_value()) {
    for (const port::LogEntry& entry : parts_.first_write->entries) {
      cache_.put(entry);
    }
    parts_.log.append(parts_.shard, new_append(AppendKind::of_start).cookie,
                      *std::move(parts_.first_write));
    parts_.first_write.reset();
  }
}

// The log starts behind `start`. Of a slot engine what lies behind it stays: the node has accepted
// it, and a leader may have counted that. Dropped, a chosen value could be missing in the quorum
// that the next leader asks.
void Replica::Impl::reset_log(const LogPosition& start, AppendKind kind) {
  const std::uint64_t cookie = new_append(kind).cookie;
  if (parts_.protocol->keeps_slots() && !planted(base::PlantedBug::replica_install_resets_slots)) {
    parts_.log.start_behind(parts_.shard, cookie, start.index, start.term);
  } else {
    parts_.log.reset(parts_.shard, cookie, start.index, start.term, durability_.hard_state);
  }
}

Replica::Impl::PendingAppend& Replica::Impl::new_append(AppendKind kind) {
  PendingAppend& pending = durability_.appends.push();
  pending = {};
  pending.kind = kind;
  pending.cookie = ++durability_.cookie;
  pending.begun = housekeeping_.last_now;
  watch_log();
  return pending;
}

void Replica::Impl::set_sessions(SessionListener* sessions) {
  housekeeping_.sessions = sessions;
  intake_.set_sessions(sessions);
}

void Replica::Impl::stop() {
  if (flags_.stopped) {
    return;
  }
  if (leads() && !flags_.asleep) {
    feed(protocol::StepDown{});
  }
  flags_.stopped = true;
  if (parts_.promises != nullptr) {
    parts_.promises->leave(parts_.shard);
  }
  count_awake(false);
  work_.stop();
  apply_loop_.stop();  // its host has forgotten it, and could not follow a split or merge
  sleep_.timer.reset();
  housekeeping_.timers.clear();
  housekeeping_.disk_full_timer.reset();
  health_.timer.reset();
  intake_.end_leadership(base::ErrorCode::shutting_down);
  stale_reads_.fail_all(base::ErrorCode::shutting_down);
  reads_.fail_all(base::ErrorCode::shutting_down);
  while (!housekeeping_.requests.empty()) {
    answer(housekeeping_.requests.begin()->first, base::fail(base::ErrorCode::shutting_down));
  }
}

void Replica::Impl::request(protocol::EventBody body, protocol::RequestId id, OnDone on_done) {
  if (flags_.stopped || error_.has_value()) {
    on_done(base::fail(base::ErrorCode::shutting_down, "the replica is stopped"));
    return;
  }
  housekeeping_.requests.emplace(id, std::move(on_done));
  feed(std::move(body));
}

void Replica::Impl::receive(protocol::Message& message, std::span<const base::Buffer> payloads) {
  if (flags_.stopped || error_.has_value()) {
    return;
  }
  // An entry would get the payload of another.
  if (payloads.size() != message.entries.size()) {
    ++counters_.messages_refused;
    return;
  }
  message.configurations.clear();
  for (std::size_t i = 0; i < payloads.size(); ++i) {
    if (message.entries[i].kind != protocol::EntryKind::configuration) {
      continue;
    }
    base::Result<model::Configuration> decoded = codec::decode_configuration(payloads[i].view());
    if (!decoded.has_value()) {
      ++counters_.messages_refused;
      return;  // nothing of a damaged message is believed
    }
    message.configurations.push_back(
        {message.entries[i].index,
         std::make_shared<const model::Configuration>(*std::move(decoded))});
  }
  if (leads() && message.stamp != base::Instant() && !peer_clocks_.may_rely_on(message.from)) {
    // Without the time at which it was asked for, a promise does not count: by a clock that runs
    // fast it would end early, and two nodes could read by a lease at once.
    message.stamp = {};
  }
  if (flags_.asleep) {
    if (is_before_answer(message.from)) {  // else the last heartbeat's answer would end each sleep
      ++counters_.messages_dropped;
      return;
    }
    wake(message.from);
  }
  if (!must_wait()) {
    received_.emplace(&message, payloads);
    flags_.stepping = true;
    step(protocol::Received{&message});
    flags_.stepping = false;
    drain();
    return;
  }
  if (queue_.size() >= kQueueMax) {  // else a disk that hangs would fill the memory
    ++counters_.messages_dropped;
    return;
  }
  Queued& queued = queue_.push();
  queued.owned = std::make_unique<OwnedMessage>();
  queued.owned->message = message;
  queued.owned->payloads.assign(payloads.begin(), payloads.end());
  queued.body = protocol::Received{&queued.owned->message};
}

void Replica::Impl::snapshot_installed(const protocol::SnapshotMeta& meta) {
  OSTRAKA_ASSERT(flags_.installing, "only after on_install_snapshot");
  OSTRAKA_ASSERT(parts_.state_machine->applied() == meta.index, "the state was reloaded");
  flags_.resetting_log = true;
  durability_.installing = meta;
  // As the log, or an entry that the snapshot has replaced would be applied from memory.
  if (parts_.protocol->keeps_slots()) {
    cache_.drop_upto(meta.index);
  } else {
    cache_.clear();
  }
  reset_log({meta.index, meta.term}, AppendKind::reset);
}

void Replica::Impl::compact_log(model::LogIndex upto) {
  // What is applied here may be missing at a quorum still, and whoever leads next may need it.
  upto = std::min(upto, parts_.protocol->trim_limit());
  const model::Term term = parts_.protocol->term_at(upto);
  // A log that began without a term, or before a snapshot that is being installed, would not fit
  // the state at the next start.
  if (upto.is_none() || term.is_none() || flags_.resetting_log || error_.has_value()) {
    return;
  }
  OSTRAKA_ASSERT(upto <= parts_.state_machine->applied(), "only what is applied is dropped");
  feed(protocol::LogCompacted{upto});
  parts_.log.compact(parts_.shard, upto, term);
}

void Replica::Impl::fail(base::Error reason) {
  if (error_.has_value()) {
    return;
  }
  if (leads()) {
    if (flags_.asleep) {
      wake_others();
    }
    feed(protocol::StepDown{});
  }
  error_ = std::move(reason);
  stale_reads_.fail_all(error_->code);
  reads_.fail_all(error_->code);
  parts_.host.on_stopped(parts_.shard, *error_);
}

model::LogIndex Replica::Impl::write_out() {
  // While the state is being replaced what waits is of the past.
  if (!apply_loop_.paused()) {
    // An engine that refuses shows itself at the next apply.
    std::ignore = parts_.state_machine->write_out();
  }
  return parts_.state_machine->stored();
}

bool Replica::Impl::reload_state() {
  if (flags_.installing || error_.has_value()) {
    return true;  // an installation loads it at its end
  }
  apply_loop_.pause();
  const base::Result<kv::AppliedState> loaded = parts_.state_machine->load();
  if (!loaded.has_value()) {
    if (loaded.error().code == base::ErrorCode::corruption ||
        loaded.error().code == base::ErrorCode::format_unknown) {
      fail(loaded.error());
      return true;
    }
    on_apply_suspended(loaded.error());
    return false;
  }
  flags_.engine_full = false;
  settle_disk_full();
  if (loaded->index > housekeeping_.told_applied) {
    apply_loop_.note_skipped();
  }
  apply_loop_.resume();
  // The engine has lost the split that created this shard. Its own log cannot recreate the state.
  if (loaded->index.is_none() && parts_.shard != model::kHomeShard &&
      parts_.protocol->status().first_index.prev() > kFoundedAt) {
    apply_loop_.pause();
  }
  return true;
}

Status Replica::Impl::status() const {
  Status status;
  status.protocol = parts_.protocol->status();
  status.applied = parts_.state_machine->applied();
  status.applied_term = parts_.state_machine->applied_term();
  status.log_time = parts_.state_machine->log_time();
  const ClockSample sample{parts_.executor.now(), parts_.executor.wall_now()};
  status.log_time_ahead = clock_.ahead_of_wall(sample);
  status.clocks = peer_clocks_.status();
  status.leads = leads();
  status.lease_valid = leads() && clock_watch_.steady_from() <= sample.now &&
                       !clock_watch_.shows_gap(sample) &&
                       parts_.protocol->lease_covers(protocol_clock_.at(sample.now));
  status.asleep = flags_.asleep;
  for (protocol::PeerStatus& peer : status.protocol.peers) {
    // Of a sleep the protocol knows nothing.
    peer.recently_active =
        peer.recently_active && !(flags_.asleep && parts_.host.is_silent(peer.id));
  }
  status.disk_full = flags_.disk_full;
  status.fitness = health_.told;
  status.stopped = error_;
  status.proposal_bytes = intake_.bytes();
  status.log_cache_bytes = cache_.bytes();
  return status;
}

void Replica::Impl::feed(protocol::EventBody body) {
  if (!must_wait() && queue_.empty()) {
    flags_.stepping = true;
    step(body);
    flags_.stepping = false;
  } else {
    Queued& queued = queue_.push();
    queued.body = std::move(body);
    queued.owned.reset();
  }
  drain();
}

base::Result<model::LogIndex> Replica::Impl::propose(const base::Buffer& payload) {
  // Queued, it would have no index to answer with: nobody could tell what became of it.
  if (must_wait() || flags_.stopped || error_.has_value()) {
    return base::fail(base::ErrorCode::not_leader, "the replica does not take proposals now");
  }
  proposing_ = {next_request(), &payload, {}, {}};
  const bool is_guarded = model::descriptor_of(parts_.shard).may_acknowledge_early &&
                          parts_.protocol->answers_ahead() && must_not_be_lost(payload.view());
  feed(protocol::Propose{proposing_.id, static_cast<std::uint32_t>(payload.size()), is_guarded});
  const Proposing answer = std::exchange(proposing_, {});
  if (answer.failed.has_value()) {
    return base::fail(*answer.failed, "proposal");
  }
  OSTRAKA_ASSERT(!answer.index.is_none(), "a proposal is answered in its step");
  return answer.index;
}

protocol::RequestId Replica::Impl::next_request() {
  return protocol::RequestId(++housekeeping_.last_request);
}

// Not between the commands of an entry, nor while a snapshot takes the place of the state: a read
// would see half of either.
bool Replica::Impl::can_read() const {
  return !apply_loop_.applying() && !apply_loop_.paused() && !error_.has_value();
}

ClockSample Replica::Impl::sample_clocks() {
  return {parts_.executor.now(), parts_.executor.wall_now()};
}

base::Instant Replica::Impl::trusted_from(const ClockSample& sample) {
  if (planted(base::PlantedBug::replica_clock_gap_ignored)) {
    return {};
  }
  // Two clocks cannot be read at once; a thread that waits between them is no gap.
  if (clock_watch_.shows_gap(sample) && clock_watch_.shows_gap(sample_clocks())) {
    clock_watch_.note_gap(sample_clocks());
  } else {
    clock_watch_.note(sample);
  }
  return clock_watch_.steady_from();
}

void Replica::Impl::on_clock_ready() {
  if (const model::ClusterVersion due = parts_.host.version_due(parts_.shard);
      leads() && due > cluster_version()) {
    // With no room for it now, whoever watches the versions proposes it again.
    static_cast<void>(intake_.raise_cluster_version(due));
  }
  if (housekeeping_.sessions != nullptr) {
    housekeeping_.sessions->on_leadership(parts_.shard, leads(), leader());
  }
}

void Replica::Impl::trim_caches() {
  model::LogIndex needed_from = parts_.state_machine->applied().next();
  if (leads()) {
    const protocol::ProtocolStatus now = parts_.protocol->status();
    for (const protocol::PeerStatus& peer : now.peers) {
      if (peer.recently_active && !peer.needs_snapshot && peer.id != parts_.self) {
        needed_from = std::min(needed_from, peer.match.next());
      }
    }
  }
  cache_.trim(needed_from, options_.log_cache_idle_bytes);
  parts_.state_machine->share_memory();
}

void Replica::Impl::on_durable(std::uint64_t cookie) {
  RingQueue<PendingAppend>& appends = durability_.appends;
  while (!appends.empty() && appends.front().cookie <= cookie) {
    const PendingAppend done = appends.front();
    appends.pop();
    note_durable(done);
    if (done.kind == AppendKind::reset) {
      finish_reset();
    } else if (done.kind == AppendKind::of_protocol && !flags_.stopped && !error_.has_value()) {
      outbox_.release(done.token);
      feed(protocol::Durable{done.token, done.term, done.index});
    }
  }
}

void Replica::Impl::on_result(model::SessionId session, model::Serial serial,
                              const base::Result<base::ByteView>& results) {
  if (housekeeping_.sessions != nullptr) {
    housekeeping_.sessions->on_result(parts_.shard, session, serial, results);
  }
}

void Replica::Impl::on_awaited(const std::vector<std::uint64_t>& keys) {
  if (housekeeping_.sessions != nullptr) {
    housekeeping_.sessions->on_awaited(parts_.shard, keys);
  }
}

void Replica::Impl::on_state_hash(model::LogIndex index, std::uint64_t hash) {
  parts_.host.on_state_hash(parts_.shard, index, hash);
}

void Replica::Impl::on_applied(model::LogIndex index) {
  intake_.on_applied(index);
  // Also while leading: a former leader's last entries may be applied after the change.
  if (const base::WallTime log_time = parts_.state_machine->log_time(); clock_.is_news(log_time)) {
    clock_.observe(log_time, parts_.executor.now());
  }
  cache_.trim(index, leads() ? options_.log_cache_bytes : options_.log_cache_idle_bytes);
  if (index > housekeeping_.told_applied) {
    housekeeping_.told_applied = index;
    feed(protocol::Applied{index});
  }
  reads_.on_progress();
  stale_reads_.on_progress();
  const std::shared_ptr<const model::Configuration> now = parts_.state_machine->configuration();
  if (now != housekeeping_.applied_configuration) {
    housekeeping_.applied_configuration = now;
    parts_.host.on_members(parts_.shard);  // those before it are over
    // A node that joins applies the memberships of before its admission, too.
    if (now != nullptr && !is_member(*now, parts_.self) && parts_.self < next_node_id(*now)) {
      parts_.host.on_removed(parts_.shard);
    }
  }
}

void Replica::Impl::on_apply_failed(const base::Error& error) { fail(error); }

void Replica::Impl::on_apply_suspended(const base::Error&) {
  flags_.engine_full = true;
  settle_disk_full();
}

// A step inside a step, or while the log is being replaced, would judge by a state that is half the
// old one and half the new.
bool Replica::Impl::must_wait() const {
  return flags_.stepping || flags_.resetting_log || apply_loop_.applying();
}

void Replica::Impl::drain() {
  while (!queue_.empty() && !must_wait()) {
    const Queued queued = std::move(queue_.front());
    queue_.pop();
    if (queued.owned != nullptr) {
      received_.emplace(&queued.owned->message, queued.owned->payloads);
    }
    flags_.stepping = true;
    step(queued.body);
    flags_.stepping = false;
  }
}

void Replica::Impl::step(const protocol::EventBody& body) {
  // A replica that cannot apply or has been stopped promises nothing more: no vote, no
  // acknowledgement.
  if (!flags_.stopped && !error_.has_value()) {
    if (flags_.asleep) {
      wake_for(body);
    }
    if (flags_.binds_members) {
      release_members_for(body);
    }
    // For the protocol time never falls: a lease would last longer than it was given for.
    housekeeping_.last_now = std::max(housekeeping_.last_now, parts_.executor.now());
    effects_.clear();
    parts_.protocol->step(protocol::Event{protocol_clock_.at(housekeeping_.last_now), body},
                          effects_);
    execute(effects_);
  }
  received_.reset();
}

// The log starts behind the snapshot now.
void Replica::Impl::finish_reset() {
  OSTRAKA_ASSERT(flags_.resetting_log, "a reset is under way");
  const protocol::SnapshotMeta meta = std::exchange(durability_.installing, {});
  durability_.apply_upto = std::max(durability_.apply_upto, meta.index);
  cache_.pin_from(durability_.apply_upto.next());
  clock_.observe(parts_.state_machine->log_time(), parts_.executor.now());
  housekeeping_.applied_configuration = parts_.state_machine->configuration();
  flags_.resetting_log = false;
  flags_.installing = false;
  // Before everything that waited.
  flags_.stepping = true;
  step(protocol::SnapshotInstalled{meta});
  flags_.stepping = false;
  if (std::exchange(flags_.engine_full, false)) {
    settle_disk_full();
  }
  // Nothing waits to be written, so this fails only if the engine was reopened during the reset.
  // reload_state() has skipped this replica then, or will be called again.
  if (parts_.state_machine->write_out().has_value()) {
    apply_loop_.resume();
  } else {
    std::ignore = reload_state();
  }
  drain();
  reads_.on_progress();
  stale_reads_.on_progress();
}

}  // namespace ostraka::replica
