#include "gateway/resp/internal/connection.h"

#include "gateway/resp/internal/errors.h"
#include "gateway/resp/internal/found_keys.h"
#include "gateway/resp/internal/job_call.h"
#include "gateway/resp/internal/logins.h"
#include "gateway/resp/internal/publishing.h"
#include "gateway/resp/internal/transaction_plan.h"
#include "gateway/resp/key_events.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// From this size on, replies are handed over instead of copied.
constexpr std::size_t kHandOverBytes = 32U << 10;
// A connection that is to end waits until its stream holds no more than this.
constexpr std::size_t kLeftToStreamMax = 256U << 10;

}  // namespace

Connection::Connection(ServerContext& server, SlotPool& pool, ConnectionOwner& owner,
                       std::unique_ptr<port::Stream> stream, std::uint64_t id)
    : server_(server),
      owner_(owner),
      stream_(std::move(stream)),
      parser_(server.options.connection.requests),
      pipeline_(pool),
      share_(std::in_place, server.memory, *this),
      // Clients of Redis Cluster spread a pipeline over nodes, so they cannot rely on its order.
      session_(server.options.cluster == nullptr ? server.router.open_ordered_session()
                                                 : server.router.open_session()) {
  const base::Instant now = server_.executor.now();
  client_.id = id;
  client_.address = stream_->peer_address();
  client_.local_address = server_.address;
  become_default_user(server_, client_);
  client_.subscriptions.listener = this;
  client_.watcher = this;
  client_.holder = this;
  client_.writes = server_.info.track_writes();
  client_.connected_at = now;
  client_.last_active = now;
  parser_.set_unauthenticated(!client_.authenticated);
}

Connection::~Connection() {
  phase_ = Phase::ended;
  leave_blocked();
  end_subscriptions();
  client_.open.reset();
  session_.reset();
  server_.statistics.commands_in_flight -= pipeline_.size();
}

void Connection::start() { stream_->start(*this); }

std::size_t Connection::on_bytes(base::ByteView bytes) {
  if (phase_ == Phase::ended) {
    return bytes.size();
  }
  ++server_.statistics.reads;
  server_.statistics.bytes_in += bytes.size() - std::min(held_bytes_, bytes.size());
  client_.last_active = server_.executor.now();
  processing_ = true;
  std::size_t used = 0;
  std::uint32_t taken = 0;
  bool has_memory = true;
  request_memory_ = 0;
  while (can_take()) {
    if (taken == server_.options.connection.commands_per_turn_max) {
      read_on_next_turn();
      break;
    }
    const auto status = parser_.parse(bytes.substr(used));
    if (status == codec::RespRequestParser::Status::need_more) {
      has_memory = reserve_request(bytes.size() - used);
      break;
    }
    if (status == codec::RespRequestParser::Status::error) {
      refuse_protocol_error();
      break;
    }
    if (server_.pause.is_asked() && puts_off(parser_.arguments(), bytes.size() - used)) {
      break;
    }
    request_ = base::ByteView(bytes.data() + used, parser_.consumed());
    used += parser_.consumed();
    has_more_input_ = used < bytes.size();
    ++taken;
    if (!parser_.arguments().empty()) {
      dispatch(parser_.arguments());
    }
    parser_.next();
  }
  if (client_.close_after_reply) {
    used = bytes.size();  // nothing behind it is looked at
  } else if (!has_memory || (!can_take() && !reads_for_its_end(bytes.size() - used))) {
    stop_reading();
  }
  processing_ = false;
  note_progress(bytes.size() - used);
  if (refused_ && !reading_stopped_) {
    // The last reply and the end leave together, so that the client sees the end before it asks
    // again.
    end_if_drained(false);
  }
  flush();
  close_if_asked();
  return used;
}

std::uint32_t Connection::in_flight_allowed() const {
  if (client_.open != nullptr) [[unlikely]] {
    return 1;  // also what came before OSTRAKA.BEGIN has ended before the first of its commands
  }
  const std::uint32_t always = server_.options.connection.in_flight_max;
  const bool is_alone = server_.statistics.commands_in_flight - pipeline_.size() < always / 4;
  return is_alone ? always + in_flight_earned_ : always;
}

// What cheap commands have earned is not for others: thousands of scripts would wait beyond their
// deadline, and large values be refused for their bytes.
void Connection::forfeit_in_flight_unless_cheap(CommandId id) {
  constexpr std::size_t kCheapBytes = 1024;
  if (!is_cheap(id) || request_.size() > kCheapBytes) {
    in_flight_earned_ = 0;
  }
}

// One more for each quick answer of a long pipeline, one fewer for each slow one.
void Connection::adjust_in_flight(base::Duration took) {
  const ConnectionLimits& limits = server_.options.connection;
  if (took >= limits.quick_answer) {
    in_flight_earned_ -= in_flight_earned_ > 0 ? 1 : 0;
  } else if (pipeline_.size() > limits.in_flight_max / 2) {
    in_flight_earned_ = std::min(in_flight_earned_ + 1, limits.in_flight_alone);
  }
}

bool Connection::can_take() const {
  if (phase_ != Phase::open || client_.close_after_reply || running_.job != nullptr ||
      blocked_ != nullptr || is_held_back_ || pipeline_.size() >= in_flight_allowed() ||
      share_->waits()) {
    return false;
  }
  const std::size_t output = stream_->pending_bytes() + out_.size();
  return output + (pipeline_.size() + 1) * largest_reply_ <=
             server_.options.connection.output_bytes_max &&
         (output <= MemoryShare::kUncountedBytes || !server_.memory.is_full());
}

// False: the rest is read when there is memory for all that the request has announced.
bool Connection::reserve_request(std::size_t held) {
  if (held == 0) {
    return true;
  }
  request_memory_ = std::max(held, parser_.needed_bytes());
  return request_memory_ <= MemoryShare::kUncountedBytes ||
         share_->reserve(request_memory_ + stream_->pending_bytes() + client_.transaction.bytes);
}

void Connection::stop_reading() {
  if (phase_ == Phase::open && !reading_stopped_) {
    reading_stopped_ = true;
    stream_->pause_reading();
  }
}

void Connection::read_on_next_turn() {
  stop_reading();
  server_.executor.post([weak = weak_from_this()] {
    if (const auto connection = weak.lock(); connection != nullptr) {
      connection->read_on_if_possible();
    }
  });
}

void Connection::read_on_if_possible() {
  if (reading_stopped_ && !is_paused_ && can_take()) {
    reading_stopped_ = false;
    times_.request_started = server_.executor.now();
    times_.request_bytes = held_bytes_;
    stream_->resume_reading();
  }
}

void Connection::refuse_protocol_error() {
  ++server_.statistics.protocol_errors;
  client_.begin_command();
  std::string reply;
  codec::RespWriter(reply, client_.protocol).error("ERR " + parser_.error_text());
  server_.statistics.count_error(reply);
  client_.close_after_reply = true;
  reply_in_turn(reply);
}

// A window begins with a command's first bytes and whenever one was completed.
void Connection::note_progress(std::size_t held) {
  if (held_bytes_ == 0 || held < held_bytes_) {
    times_.request_started = client_.last_active;
    times_.request_bytes = held;
  }
  held_bytes_ = held;
}

void Connection::check_time(base::Instant now) {
  if (phase_ != Phase::open) {
    return;
  }
  const Options& options = server_.options;
  const ConnectionLimits& limits = options.connection;
  if (client_.open != nullptr) {
    client_.open->fail_if_overdue(now);
  }
  if (!server_.pause.is_on()) {
    end_pause();  // the switch of a database is not awaited for ever
  }
  read_on_if_possible();  // a queue that was never above the stream's own mark tells nobody
  // A client may write for long before it reads.
  const bool stalled = stream_->pending_bytes() > 0 && now - last_progress() >= limits.output_stall;
  bool starved = false;
  if (held_bytes_ > 0 && !reading_stopped_ && blocked_ == nullptr &&
      now - times_.request_started >= limits.progress_window) {
    starved = held_bytes_ < times_.request_bytes + limits.progress_bytes_min;
    times_.request_started = now;
    times_.request_bytes = held_bytes_;
  }
  const bool idle = options.idle_max > base::Duration() && pipeline_.empty() && !share_->waits() &&
                    !is_paused_ && !client_.is_monitor && !client_.subscriptions.any() &&
                    now - client_.last_active >= options.idle_max;
  const bool anonymous =
      !client_.authenticated && now - client_.connected_at >= limits.authentication_max;
  if (stalled || starved || idle || anonymous || !may_stay_connected(server_, client_)) {
    ++server_.statistics.connections_cut;
    cut();
    return;
  }
  count_memory();
  close_if_asked();
}

// To the moment: of two that read, the one that was looked at earlier must not seem the idler.
base::Instant Connection::last_progress() {
  if (stream_->pending_bytes() > 0) {
    return std::max({client_.last_active, times_.large_reply, stream_->partly_taken_at()});
  }
  // Who waits for an answer cannot do anything.
  return pipeline_.empty() ? client_.last_active : server_.executor.now();
}

void Connection::cut_for_memory() {
  ++server_.statistics.connections_cut;
  cut();
}

void Connection::on_drained() {
  count_memory();
  close_if_asked();
  read_on_if_possible();
}

void Connection::on_closed(const base::Error& /*reason*/) {
  if (phase_ == Phase::ended) {
    return;
  }
  if (blocked_ != nullptr && blocked_->has_begun()) {
    finish();  // whoever waits for an element must be there to take it
    return;
  }
  if (blocked_ != nullptr) {
    blocked_->unblock(Unblock::as_timeout);
  }
  if (!pipeline_.empty() && !has_long_reply()) {
    // The client may only have stopped sending, as `nc -N` does: it gets its answers.
    client_.close_after_reply = true;
    return;
  }
  finish();
}

void Connection::end_subscriptions() {
  LocalContext context{.server = server_, .client = client_};
  unsubscribe_all(context);
  end_tracking(context);
  server_.monitors.remove(client_);
}

void Connection::finish() {
  phase_ = Phase::ended;
  leave_blocked();
  end_subscriptions();
  drop_long_reply();
  share_.reset();
  owner_.on_ended(client_.id);
}

void Connection::end_if_drained(bool grace_over) {
  if (has_long_reply() && running_.job != nullptr && pipeline_.size() == 1) {
    cut();  // it may take hours
    return;
  }
  if (blocked_ != nullptr) {
    if (!blocked_->is_being_served()) {
      close();  // without an answer: clients take it for a lost connection, and try elsewhere
    }
    return;
  }
  if (reading_stopped_) {
    read_on_if_possible();  // what it holds is answered first
    return;
  }
  if (phase_ == Phase::open && pipeline_.empty() && stream_->pending_bytes() == 0 &&
      (refused_ || grace_over)) {
    close();
  }
}

void Connection::give_up() {
  if (phase_ != Phase::open) {
    return;
  }
  if (blocked_ != nullptr) {
    const base::Instant began = server_.executor.now();
    leave_blocked();
    on_served(Render::value, began, base::fail(base::ErrorCode::cancelled));
  }
  drop_long_reply();
  session_.reset();  // its calls end as cancelled
  client_.open.reset();
  if (phase_ == Phase::open && running_.job != nullptr) {
    abandon_job({base::ErrorCode::cancelled, "the node is shutting down"});
  }
  close();
}

void Connection::close() { end(false); }

void Connection::cut() { end(true); }

void Connection::kill() { end(stream_->pending_bytes() > kLeftToStreamMax); }

void Connection::end(bool at_once) {
  if (phase_ == Phase::ended) {
    return;
  }
  if (at_once) {
    stream_->abort();
  } else {
    flush();
    if (phase_ == Phase::ended) {
      return;  // the flush found too much output
    }
    stream_->close();
  }
  finish();
}

// Afterwards the connection may have ended.
void Connection::flush() {
  if (phase_ == Phase::ended) {
    return;
  }
  if (!out_.empty()) {
    ++server_.statistics.writes;
    server_.statistics.bytes_out += out_.size();
    if (out_.size() >= kHandOverBytes) {
      times_.large_reply = server_.executor.now();
      stream_->write(base::Buffer::take(std::exchange(out_, {})));
    } else {
      stream_->write(out_);
      out_.clear();
    }
    if (stream_->pending_bytes() > server_.options.connection.output_bytes_max) {
      ++server_.statistics.connections_cut;
      cut();
      return;
    }
  } else if (share_->bytes() == 0 && !client_.transaction.active && running_.job == nullptr) {
    return;
  }
  count_memory();
}

// Others, or this connection, may be cut for what it holds.
void Connection::count_memory() {
  std::size_t bytes = request_memory_ + stream_->pending_bytes() + client_.transaction.bytes +
                      client_.subscriptions.bytes;
  if (client_.open != nullptr) {
    bytes += client_.open->held_bytes();
  }
  if (running_.job != nullptr) {
    bytes += running_.job->held_bytes();
  }
  if (blocked_ != nullptr) {
    bytes += blocked_->held_bytes();
  }
  for (const WatchedKey& watched : client_.watched) {
    bytes += sizeof(watched) + watched.key.size();
  }
  share_->hold(bytes);
}

void Connection::close_if_asked() {
  // A stream that is closed sends on for a few seconds only, and nobody counts what it holds.
  if (phase_ == Phase::open && client_.close_after_reply && pipeline_.empty() &&
      stream_->pending_bytes() <= (has_long_reply() ? 0 : kLeftToStreamMax)) {
    close();
  }
}

void Connection::on_complete(Slot& slot, const base::Result<base::ByteView>& results) {
  if (phase_ == Phase::ended) {
    slot.done = true;  // recycled with the pipeline
    return;
  }
  if (results.has_value()) {
    largest_reply_ = std::max(results->size(), largest_reply_ - largest_reply_ / 8);
  } else if (strand(slot, results.error())) {
    return;
  } else {
    client_.note_failure(slot, results.error());
  }
  client_.note_reached(slot);
  if (client_.has_session()) [[unlikely]] {
    follow_session(server_, client_, slot, results);
  }
  if (pipeline_.is_first(slot) && !slot.is_silent) {
    render(slot, results, out_);
  } else {
    render(slot, results, slot.reply);
  }
  end_slot(slot);
}

// Its reply is written, here or in its place.
void Connection::end_slot(Slot& slot) {
  slot.done = true;
  take_finished();
  if (blocked_ != nullptr) {
    start_blocked_if_first();
  }
  if (!processing_) {
    flush();
    close_if_asked();
    read_on_if_possible();
  }
}

// What waited for its turn is carried out as soon as it is the first.
void Connection::take_finished() {
  const std::uint32_t before = pipeline_.size();
  pipeline_.pop_finished(out_);
  for (Slot* slot = pipeline_.first(); slot != nullptr && !slot->postponed.empty();
       slot = pipeline_.first()) {
    if (slot->id == CommandId::wait && begin_replica_wait(*slot)) [[unlikely]] {
      break;
    }
    const std::vector<base::ByteView> words(slot->postponed.begin(), slot->postponed.end());
    std::string reply;  // messages may come into out_ meanwhile
    codec::RespWriter writer(reply, slot->protocol);
    LocalContext context{.server = server_, .client = client_};
    const base::Instant began = server_.executor.now();  // waiting for its turn does not count
    handler_of(slot->id).local(context, words, writer);
    is_held_back_ = is_held_back_ && !handler_of(slot->id).holds_back;
    account(slot->id, began, reply, slot);
    slot->reply = std::move(reply);
    slot->done = true;
    pipeline_.pop_finished(out_);
  }
  server_.statistics.commands_in_flight -= before - pipeline_.size();
}

void Connection::render(Slot& slot, const base::Result<base::ByteView>& results, std::string& out) {
  const std::size_t start = out.size();
  codec::RespWriter reply(out, slot.protocol);
  if (!results.has_value()) {
    reply.error(error_reply(explain_by_move(server_, slot.command.view(), results.error()),
                            slot.read_only ? Effect::read_only : Effect::may_write));
  } else if (results->size() > server_.options.connection.output_bytes_max) {
    reply.error("ERR the reply is larger than a client may be sent");
  } else {
    if (slot.read_only) {
      count_found_keys(slot.command.view(), *results, server_.statistics);
      if (codec::begins_with_nil(*results)) {
        tell_missed(server_.channels, client_.database.number, slot.command.view());
      }
    }
    codec::ResultReader reader(*results);
    if (slot.render == Render::reply) {
      publish_attached(reader, server_.channels);  // before its reply begins
    }
    const bool fits = slot.transaction != nullptr
                          ? render_transaction(*slot.transaction, *results, reply, server_) !=
                                ExecOutcome::malformed
                          : render_reply(slot.render, slot.operations, reader, reply);
    if (!fits) {
      out.resize(start);
      reply.error(text::kBadResults);
    }
  }
  account(slot.id, slot.started, std::string_view(out).substr(start), &slot);
}

void Connection::account(CommandId id, base::Instant started, std::string_view reply,
                         const Slot* slot) {
  CommandStatistics& statistics = server_.statistics.of(id);
  ++statistics.calls;
  statistics.failed += server_.statistics.count_error(reply) ? 1 : 0;
  if (statistics.latency_ns == nullptr) {
    statistics.latency_ns = std::make_unique<base::Histogram>();
  }
  const base::Instant now = server_.executor.now();
  const base::Duration took = std::max(now - started, base::Duration());
  adjust_in_flight(took);
  base::Instant counted = std::exchange(server_.statistics.counted_until, now);
  if (server_.options.turn_began) {
    counted = std::max(counted, server_.options.turn_began());
  }
  statistics.own_time = statistics.own_time + std::min(took, now - counted);
  statistics.latency_ns->record(static_cast<std::uint64_t>(took.as_nanoseconds()));
  if (took >= server_.options.slow_log_from || took >= server_.options.latency_event_from) {
    note_slow(id, took, slot);
  }
}

void Connection::run_job(JobNext next) {
  if (next == JobNext::more) {
    wait_for_next_piece();
    return;
  }
  if (next == JobNext::call) {
    if (running_.call == nullptr) {
      running_.call = std::make_unique<JobCall>(*this);
    }
    JobCall& call = *running_.call;
    call.read_only = builder_.is_read_only();
    call.command = base::Buffer::take(builder_.take());
    call.consistency = running_.job->needs_latest() ? router::Consistency() : client_.consistency;
    call.deadline = running_.deadline;
    call.began = running_.slot->started;
    client_.note_last(running_.slot->id, call);
    if (running_.slot->id == CommandId::ostraka_commit) {  // its call says nothing of what it does
      client_.last.read_only = !client_.open->may_have_written();
      client_.last.is_of_snapshot = client_.open->is_snapshot();
    }
    (running_.job->calls_beside_open() ? *session_ : session_for(running_.slot->id)).submit(call);
    return;
  }
  Slot& slot = *running_.slot;
  account(slot.id, slot.started, slot.reply, &slot);
  slot.done = true;
  running_.job.reset();
  running_.slot = nullptr;
  parser_.set_unauthenticated(!client_.authenticated);
  take_finished();
}

void Connection::resume_job() {
  if (phase_ != Phase::open || running_.job == nullptr) {
    return;
  }
  const base::Result<std::string>& results = running_.call->results();
  if (results.has_value()) {
    codec::RespWriter reply(running_.slot->reply, running_.slot->protocol);
    JobContext context{.server = server_, .client = client_, .call = builder_, .reply = reply};
    run_job(running_.job->resume(context, *results));
  } else {
    strand_job(running_.call->command.view(), results.error());
  }
  flush();
  close_if_asked();
  read_on_if_possible();
}

void Connection::abandon_job(const base::Error& error) {
  running_.slot->is_stranded = false;
  codec::RespWriter reply(running_.slot->reply, running_.slot->protocol);
  JobContext context{.server = server_, .client = client_, .call = builder_, .reply = reply};
  running_.job->abandoned(context);
  reply.error(error_reply(error, running_.call->read_only ? Effect::read_only : Effect::may_write));
  run_job(JobNext::done);
}

}  // namespace ostraka::gateway::resp
