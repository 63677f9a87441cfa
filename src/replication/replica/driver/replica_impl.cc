#include "replication/replica/driver/replica_impl.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/log/configuration.h"
#include "model/replication_descriptor.h"
#include "model/shard.h"
#include "replication/replica/driver/borrowed_effects.h"
#include "replication/replica/initial_log.h"
#include "replication/replica/main_reactor.h"
#include "replication/replica/proposals/primary_backup_commands.h"
#include "replication/replica/quiescence/node_promises.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <variant>

namespace ostraka::replica {
namespace {

// Limit on queued events while the log is reset. Further messages are dropped.
constexpr std::size_t kQueueMax = 4096;

Parts with_engine_cache(Parts parts) {
  if (parts.engine_cache == nullptr) {
    parts.engine_cache = parts.state_machine->engine().cache();
  }
  return parts;
}

}  // namespace

Replica::Impl::Impl(Parts parts, const Options& options)
    : parts_(with_engine_cache(std::move(parts))),
      options_(options),
      cache_(options_.log_cache_bytes, parts_.log_cache_budget),
      clock_(options_.log_time_step_max),
      suspend_detector_(options_.lease),
      protocol_clock_(options_.lease),
      peer_clocks_({parts_.self, parts_.executor, parts_.peers, *parts_.protocol, options_,
                    parts_.node_clocks}),
      outbox_({parts_.shard, parts_.peers, parts_.log, cache_, counters_,
               options_.waiting_messages_max}),
      proposal_queue_({parts_.shard, parts_.executor, *this, clock_, *parts_.state_machine,
                       parts_.scripts, !parts_.protocol->keeps_slots(), counters_, options_,
                       parts_.proposal_budget, parts_.throttle, parts_.group_commit,
                       parts_.main_reactor, parts_.engine_cache}),
      apply_loop_({parts_.shard, parts_.executor, parts_.log, cache_, *parts_.state_machine, *this,
                   *this, counters_, options_, parts_.main_reactor, parts_.engine_cache}),
      reads_({parts_.shard, parts_.executor, *this, parts_.peers, *parts_.protocol, protocol_clock_,
              *parts_.state_machine, proposal_queue_, clock_, counters_, options_,
              parts_.engine_cache, parts_.fence}),
      stale_reads_({parts_.shard, parts_.executor, *this, parts_.peers, *parts_.state_machine,
                    reads_, options_}),
      work_({parts_.shard, parts_.self, parts_.executor, *this, parts_.peers, *parts_.protocol,
             *parts_.state_machine, proposal_queue_, clock_, peer_clocks_, parts_.fence, options_,
             parts_.engine_cache}),
      timers_({parts_.executor, *this, time_, protocol_clock_, options_}),
      log_writer_({parts_.shard, parts_.log, *parts_.protocol, time_, health_}, parts_.hard_state),
      snapshots_({parts_.shard, parts_.host, *parts_.protocol, *parts_.state_machine, cache_,
                  log_writer_, apply_loop_}),
      health_({parts_.shard, parts_.self, parts_.executor, *this, parts_.host, state_, time_,
               *parts_.protocol, *parts_.state_machine, log_writer_, snapshots_, apply_loop_,
               reads_, work_, counters_, options_}),
      quiescence_({parts_.shard,
                   parts_.self,
                   parts_.executor,
                   *this,
                   *this,
                   parts_.host,
                   parts_.peers,
                   state_,
                   *parts_.protocol,
                   *parts_.state_machine,
                   clock_,
                   protocol_clock_,
                   suspend_detector_,
                   peer_clocks_,
                   timers_,
                   work_,
                   parts_.unquiesced,
                   parts_.promises,
                   parts_.leases,
                   counters_,
                   options_}),
      read_dispatcher_({parts_.shard, parts_.executor, parts_.peers, state_, health_, quiescence_,
                        apply_loop_, proposal_queue_, reads_, stale_reads_, work_, peer_clocks_,
                        log_retention_, parts_.fence, parts_.promises, parts_.leases}) {
  if (parts_.shard == model::kMetaShard) {
    options_.quiesce_after.reset();  // every node uses it constantly
  }
  if (!model::descriptor_of(parts_.shard).can_quiesce) {
    options_.quiesce_after.reset();  // node leases rely on majority quorums
  }
  apply_upto_ = parts_.state_machine->applied();
  cache_.pin_from(apply_upto_.next());
  for (port::LogEntry& entry : parts_.recovered_entries) {
    cache_.put(std::move(entry));
  }
  parts_.recovered_entries.clear();
  clock_.recover(parts_.state_machine->log_time(), parts_.executor.now());
  housekeeping_.applied_configuration = parts_.state_machine->configuration();
  set_lease_reads(options_.lease_reads);
  publish_term();
}

Replica::Impl::~Impl() { quiescence_.count_unquiesced(false); }

void Replica::Impl::start() {
  OSTRAKA_ASSERT(!started_, "started once");
  started_ = true;
  parts_.log.attach(parts_.shard, *this);
  // The engine may lose entries applied before this start, and the protocol does not report them
  // again. A new shard's first entries are replayed only once its log holds them.
  if (!parts_.first_write.has_value()) {
    apply_loop_.advance(apply_upto_);
  }
  health_.start();
  time_.start(parts_.executor.now());
  write_first();
  quiescence_.count_unquiesced(true);
  work_.start();
  feed(protocol::Started{});
  on_state_loaded();
  if (parts_.starts_quiesced && queue_.empty() && log_writer_.idle()) {
    quiescence_.begin_quiesced();
  }
}

// Nothing waits for these writes: the protocol's appends are ordered after them, and a restart
// before they are durable repeats them.
void Replica::Impl::write_first() {
  if (parts_.reset_log.has_value()) {
    log_writer_.reset(*parts_.reset_log, LogWriter::Kind::unawaited);
  }
  if (parts_.first_write.has_value()) {
    for (const port::LogEntry& entry : parts_.first_write->entries) {
      cache_.put(entry);
    }
    log_writer_.append_unawaited(*std::move(parts_.first_write));
    parts_.first_write.reset();
  }
}

void Replica::Impl::set_sessions(SessionListener* sessions) {
  housekeeping_.sessions = sessions;
  proposal_queue_.set_sessions(sessions);
  table_gate_.set_sessions(sessions);
}

void Replica::Impl::stop() {
  if (state_.stopped) {
    return;
  }
  if (leads() && !quiesced()) {
    feed(protocol::StepDown{});
  }
  state_.stopped = true;
  publish_term();
  if (parts_.promises != nullptr) {
    parts_.promises->leave(parts_.shard);
  }
  quiescence_.count_unquiesced(false);
  work_.stop();
  apply_loop_.stop();  // the host has dropped the replica and could not handle a split or merge
  quiescence_.stop();
  timers_.clear();
  health_.stop();
  proposal_queue_.end_leadership(base::ErrorCode::shutting_down);
  table_gate_.end_leadership(base::ErrorCode::shutting_down);
  stale_reads_.fail_all(base::ErrorCode::shutting_down);
  reads_.fail_all(base::ErrorCode::shutting_down);
  while (!housekeeping_.requests.empty()) {
    answer(housekeeping_.requests.begin()->first, base::fail(base::ErrorCode::shutting_down));
  }
}

// Deletes, and the sessions that they need, are accepted while this disk has reserve left. If the
// followers have used up theirs, the entry waits.
std::optional<base::ErrorCode> Replica::Impl::refusal(std::span<const base::ByteView> commands,
                                                      bool into_reserve) const {
  if (state_.stopped) {
    return base::ErrorCode::shutting_down;
  }
  if (state_.error.has_value()) {
    return state_.error->code;
  }
  if (!leads()) {
    return leader().is_none() ? base::ErrorCode::no_leader : base::ErrorCode::not_leader;
  }
  if (!work_.is_ready() || apply_loop_.held() || health_.is_log_only()) {
    return base::ErrorCode::no_leader;  // transient
  }
  if ((disk_full() || work_.is_quorum_full()) &&
      !(into_reserve && health_.fits_reserve(commands))) {
    return base::ErrorCode::disk_full;
  }
  return write_stalled_ ? std::optional(base::ErrorCode::busy) : std::nullopt;
}

base::Status Replica::Impl::check_writable(std::span<const base::ByteView> commands,
                                           bool into_reserve) {
  if (quiesced() && (leads() || leader().is_none())) {
    wake({});
  }
  const std::optional<base::ErrorCode> code = refusal(commands, into_reserve);
  if (!code.has_value()) {
    return {};
  }
  ++counters_.refused;
  return base::fail(*code, "write to the shard");
}

void Replica::Impl::request(protocol::EventBody body, protocol::RequestId id, OnDone on_done) {
  if (MainReactor* const main = parts_.main_reactor; main != nullptr) {
    on_done = [main, done = std::move(on_done)](base::Status status) mutable {
      main->post([done = std::move(done), status = std::move(status)]() mutable {
        done(std::move(status));
      });
    };
  }
  if (!state_.is_running()) {
    on_done(base::fail(base::ErrorCode::shutting_down, "the replica is stopped"));
    return;
  }
  housekeeping_.requests.emplace(id, std::move(on_done));
  feed(std::move(body));
}

void Replica::Impl::receive(protocol::Message& message, std::span<const base::Buffer> payloads) {
  if (!state_.is_running()) {
    return;
  }
  // Entries would be paired with the wrong payloads.
  if (payloads.size() != message.entries.size()) {
    ++counters_.messages_refused;
    return;
  }
  const bool can_wait = (message.flags & protocol::kFlagCanWait) != 0;
  message.flags &= static_cast<std::uint8_t>(~protocol::kFlagCanWait);
  message.configurations.clear();
  for (std::size_t i = 0; i < payloads.size(); ++i) {
    if (message.entries[i].kind != protocol::EntryKind::configuration) {
      continue;
    }
    base::Result<model::Configuration> decoded = codec::decode_configuration(payloads[i].view());
    if (!decoded.has_value()) {
      ++counters_.messages_refused;
      return;  // no part of a damaged message is trusted
    }
    message.configurations.push_back(
        {message.entries[i].index,
         std::make_shared<const model::Configuration>(*std::move(decoded))});
  }
  if (leads() && message.stamp != base::Instant() && !peer_clocks_.may_rely_on(message.from)) {
    // Clearing the stamp keeps the promise from counting. On a fast clock the promise would expire
    // early, and two nodes could serve lease reads at once.
    message.stamp = {};
  }
  if (quiesced()) {
    if (quiescence_.awaits_answer_from(
            message.from)) {  // or the last heartbeat's reply would always wake the leader
      ++counters_.messages_dropped;
      return;
    }
    wake(message.from);
  }
  if (!must_wait()) {
    lease_stamps_.screen(message, leads());
    received_.emplace(&message, payloads);
    stepping_ = true;
    received_can_wait_ = can_wait;
    step(protocol::Received{&message});
    received_can_wait_ = false;
    stepping_ = false;
    drain();
    return;
  }
  if (queue_.size() >= kQueueMax) {  // or a hung disk would exhaust memory
    ++counters_.messages_dropped;
    return;
  }
  Queued& queued = queue_.push();
  queued.owned = std::make_unique<OwnedMessage>();
  queued.owned->message = message;
  queued.owned->payloads.assign(payloads.begin(), payloads.end());
  queued.body = protocol::Received{&queued.owned->message};
}

void Replica::Impl::compact_log(model::LogIndex upto) {
  // A quorum may still lack entries that are applied here, and the next leader may need them.
  upto = std::min(upto, parts_.protocol->trim_limit());
  const model::Term term = parts_.protocol->term_at(upto);
  // A log that starts without a term, or before a snapshot that is being installed, would not match
  // the state at the next start.
  if (upto.is_none() || term.is_none() || snapshots_.is_resetting_log() ||
      state_.error.has_value()) {
    return;
  }
  OSTRAKA_ASSERT(upto <= parts_.state_machine->applied(), "only what is applied is dropped");
  feed(protocol::LogCompacted{upto});
  parts_.log.compact(parts_.shard, upto, term);
}

void Replica::Impl::fail(base::Error reason) {
  if (state_.error.has_value()) {
    return;
  }
  if (leads()) {
    if (quiesced()) {
      quiescence_.wake_others();
    }
    feed(protocol::StepDown{});
  }
  state_.error = std::move(reason);
  publish_term();
  stale_reads_.fail_all(state_.error->code);
  reads_.fail_all(state_.error->code);
  parts_.host.on_stopped(parts_.shard, *state_.error);
}

model::LogIndex Replica::Impl::write_out() {
  // While the state is being replaced, the buffered writes are obsolete.
  if (!apply_loop_.paused()) {
    // If the engine rejects the write, the next apply reports it.
    std::ignore = parts_.state_machine->write_out();
  }
  return parts_.state_machine->stored();
}

bool Replica::Impl::reload_state() {
  if (snapshots_.is_installing() || state_.error.has_value()) {
    return true;  // the installation reloads the state when it ends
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
  health_.set_engine_full(false);
  if (loaded->index > housekeeping_.reported_applied) {
    apply_loop_.note_skipped();
  }
  apply_loop_.resume();
  on_state_loaded();
  // The engine has lost the split that created this shard. Its own log cannot recreate the state.
  if (loaded->index.is_none() && parts_.shard != model::kMetaShard &&
      parts_.protocol->status().first_index.prev() > kBootstrapIndex) {
    apply_loop_.pause();
  }
  return true;
}

void Replica::Impl::on_state_loaded() {
  const bool is_log_only = parts_.state_machine->is_log_only();
  if (is_log_only == health_.is_log_only()) {
    return;
  }
  health_.set_log_only(is_log_only);
  parts_.host.on_members(parts_.shard);
  if (!is_log_only) {
    // A checkpoint from the object store may be ahead of the commit index that is known here.
    feed(protocol::Applied{parts_.state_machine->applied()});
    return;
  }
  stale_reads_.fail_all(base::ErrorCode::not_leader);
  reads_.fail_all(base::ErrorCode::not_leader);
  if (work_.is_ready()) {
    feed(protocol::StepDown{});  // the engine has lost the data, so no command would get a result
  }
}

// Apply stops too: results computed from the wrong state must not reach clients, and a split or
// merge must not pass that state on to another shard.
void Replica::Impl::set_diverged(bool diverged) {
  if (diverged) {
    write_out();
    wake({});
  }
  apply_loop_.hold(diverged);
  if (diverged) {
    stale_reads_.fail_all(base::ErrorCode::not_leader);
    reads_.fail_all(base::ErrorCode::not_leader);
  }
  health_.check_soon();
}

void Replica::Impl::set_timeouts(const model::Timeouts& timeouts) {
  parts_.protocol->set_timeouts(timeouts);
  options_.lease = timeouts.lease();
  protocol_clock_.set_lease(options_.lease);
  suspend_detector_.set_lease(options_.lease);
  lease_stamps_.set_lease(options_.lease, protocol_clock_.at(parts_.executor.now()));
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
  status.lease_valid = leads() && suspend_detector_.steady_from() <= sample.now &&
                       !suspend_detector_.shows_gap(sample) &&
                       parts_.protocol->lease_covers(protocol_clock_.at(sample.now));
  status.reads_need_no_message =
      status.lease_valid &&
      (options_.lease_reads || status.protocol.lease_until == base::Instant::never());
  status.quiesced = quiesced();
  for (protocol::PeerStatus& peer : status.protocol.peers) {
    // The protocol is unaware of quiescence.
    peer.recently_active = peer.recently_active && !(quiesced() && parts_.host.is_silent(peer.id));
  }
  status.disk_full = disk_full();
  status.leader_health = health_.leader_health();
  status.stopped = state_.error;
  status.proposal_bytes = proposal_queue_.bytes();
  status.log_cache_bytes = cache_.bytes();
  return status;
}

void Replica::Impl::feed(protocol::EventBody body) {
  if (auto* const fired = std::get_if<protocol::TimerFired>(&body)) {
    fired->may_pause_heartbeats = quiescence_.may_pause_heartbeats();
  }
  if (!must_wait() && queue_.empty()) {
    stepping_ = true;
    step(body);
    stepping_ = false;
  } else {
    Queued& queued = queue_.push();
    queued.body = std::move(body);
    queued.owned.reset();
  }
  drain();
}

base::Result<model::LogIndex> Replica::Impl::propose(const base::Buffer& payload) {
  // A queued proposal would have no index to return, so the caller could not track its outcome.
  if (must_wait() || !state_.is_running()) {
    return base::fail(base::ErrorCode::not_leader, "the replica does not take proposals now");
  }
  proposing_ = {next_request(), &payload, {}, {}};
  const bool is_guarded = model::descriptor_of(parts_.shard).may_acknowledge_early &&
                          parts_.protocol->acks_before_commit() &&
                          needs_synchronous_replication(payload.view());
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

// A read between the commands of an entry, or while a snapshot replaces the state, would see a
// partial result.
bool Replica::Impl::can_read() const { return can_prefetch() && !apply_loop_.is_inside_entry(); }

bool Replica::Impl::can_prefetch() const {
  return !apply_loop_.applying() && !apply_loop_.paused() && !state_.error.has_value();
}

bool Replica::Impl::is_catching_up() const {
  const protocol::ProtocolStatus status = parts_.protocol->status();
  return parts_.state_machine->applied() < status.last_index &&
         parts_.state_machine->applied_term() != status.term;
}

bool Replica::Impl::is_idle() const {
  const bool able =
      state_.is_running() && !disk_full() && !write_stalled_ && health_.leader_health().fit();
  return able && can_read() && !must_wait() && queue_.empty() && log_writer_.idle() &&
         housekeeping_.requests.empty() && proposal_queue_.bytes() == 0 && table_gate_.is_idle() &&
         reads_.idle() && stale_reads_.idle();
}

void Replica::Impl::release_memory() {
  cache_.release();
  queue_ = {};
  log_writer_.release_memory();
  parts_.state_machine->release_memory();
}

ClockSample Replica::Impl::sample_clocks() {
  return {parts_.executor.now(), parts_.executor.wall_now()};
}

base::Instant Replica::Impl::trusted_from(const ClockSample& sample) {
  if (planted(base::PlantedBug::replica_clock_gap_ignored)) {
    return {};
  }
  // The two clocks are not read atomically. Sample again, so that a preemption is not a gap.
  if (suspend_detector_.shows_gap(sample) && suspend_detector_.shows_gap(sample_clocks())) {
    suspend_detector_.note_gap(sample_clocks());
  } else {
    suspend_detector_.note(sample);
  }
  return suspend_detector_.steady_from();
}

void Replica::Impl::on_clock_ready() {
  if (const model::ClusterVersion due = parts_.host.target_cluster_version(parts_.shard);
      leads() && due > cluster_version()) {
    // If there is no room now, the component that tracks versions proposes it again.
    static_cast<void>(proposal_queue_.raise_cluster_version(due));
  }
  if (housekeeping_.sessions != nullptr) {
    housekeeping_.sessions->on_leadership(parts_.shard, leads(), leader());
  }
  reads_.on_clock_ready();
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
  parts_.state_machine->trim_to_budget();
}

// A step inside another step, or while the log is being replaced, would see a half-updated state.
bool Replica::Impl::must_wait() const {
  return stepping_ || snapshots_.is_resetting_log() || apply_loop_.applying();
}

void Replica::Impl::drain() {
  while (!queue_.empty() && !must_wait()) {
    const Queued queued = std::move(queue_.front());
    queue_.pop();
    if (queued.owned != nullptr) {
      lease_stamps_.screen(queued.owned->message, leads());
      received_.emplace(&queued.owned->message, queued.owned->payloads);
    }
    stepping_ = true;
    step(queued.body);
    stepping_ = false;
  }
}

void Replica::Impl::step(const protocol::EventBody& body) {
  // A failed or stopped replica makes no more promises: no votes, no acknowledgements.
  if (state_.is_running()) {
    quiescence_.before_step(body);
    time_.advance(parts_.executor.now());
    const BorrowedEffects effects;
    parts_.protocol->step(protocol::Event{protocol_clock_.at(time_.now()), body}, *effects);
    execute(*effects);
  }
  received_.reset();
}

// The log now starts after the snapshot.
void Replica::Impl::finish_reset() {
  const protocol::SnapshotMeta meta = snapshots_.finish();
  apply_upto_ = std::max(apply_upto_, meta.index);
  cache_.pin_from(apply_upto_.next());
  clock_.observe(parts_.state_machine->log_time(), parts_.executor.now());
  housekeeping_.applied_configuration = parts_.state_machine->configuration();
  // Before all queued events.
  stepping_ = true;
  step(protocol::SnapshotInstalled{meta});
  stepping_ = false;
  if (health_.is_engine_full()) {
    health_.set_engine_full(false);
  }
  // No writes are buffered, so this fails only if the engine reopened during the reset. In that
  // case reload_state() has skipped this replica, or will be called again.
  if (parts_.state_machine->write_out().has_value()) {
    apply_loop_.resume();
  } else {
    std::ignore = reload_state();
  }
  on_state_loaded();
  drain();
  reads_.on_progress();
  stale_reads_.on_progress();
}

}  // namespace ostraka::replica
