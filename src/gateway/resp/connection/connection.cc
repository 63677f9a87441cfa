#include "gateway/resp/connection/connection.h"

#include "base/planted_bug.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/connection/pause_check.h"
#include "gateway/resp/database/keyspace_address.h"
#include "gateway/resp/pubsub/publishing.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// A closing connection waits until its stream has at most this much unsent output.
constexpr std::size_t kLeftToStreamMax = 256U << 10;

}  // namespace

Connection::Connection(ServerContext& server, SlotPool& pool, ConnectionOwner& owner,
                       std::unique_ptr<port::Stream> stream, std::uint64_t id)
    : server_(server),
      owner_(owner),
      socket_(server, std::move(stream)),
      request_(server.options.connection.requests),
      pipeline_(context(), pool),
      share_(std::in_place, server.memory, *this),
      jobs_(context(), pipeline_),
      blocking_(context(), pipeline_),
      pushes_(context(), pipeline_, jobs_),
      tracker_(context(), pipeline_, pushes_),
      retry_(context(), pipeline_, jobs_),
      dispatcher_(context(), pipeline_, jobs_, blocking_, tracker_) {
  const base::Instant now = server_.executor.now();
  client_.id = id;
  client_.address = socket_.peer_address();
  client_.local_address = server_.address;
  become_default_user(server_, client_);
  select_address_keyspace(server_, client_);
  client_.subscriptions.listener = &pushes_;
  client_.subscriptions.listener->uses_tls = socket_.uses_tls();
  client_.watcher = &pushes_;
  client_.subscriber = &tracker_;
  client_.replica_link = this;
  client_.writes = server_.info.track_writes();
  client_.connected_at = now;
  client_.last_active = now;
  request_.parser.set_unauthenticated(!client_.authenticated);
}

Connection::~Connection() {
  socket_.mark_ended();
  blocking_.abandon();
  end_subscriptions();
  client_.open.reset();
  pipeline_.close_session();
  server_.statistics.commands_in_flight -= pipeline_.slots().size();
}

ConnectionContext Connection::context() {
  return {
      .server = server_, .client = client_, .socket = socket_, .request = request_, .host = *this};
}

void Connection::start() {
  offer_scanner();
  socket_.start(*this);
}

void Connection::offer_scanner(std::shared_ptr<const router::ShardBoundaries> boundaries) {
  grouped_by_ = boundaries == nullptr ? 0 : boundaries->number;
  scanned_for_ = client_.database.keyspace;
  socket_.scan_input(make_request_scanner(server_.options.connection.requests, scanned_for_,
                                          std::move(boundaries)));
}

// Called after an input with this many commands.
void Connection::update_scanner(std::uint64_t commands) {
  if (scanned_for_ != client_.database.keyspace) [[unlikely]] {
    offer_scanner();
  }
  if (is_scanned_ && commands >= kGroupedRequestsMin && client_.database.is_sharded()) {
    if (grouped_ == nullptr) {
      grouped_ = std::make_unique<GroupedPipeline>(context(), pipeline_);
    }
    auto boundaries = grouped_->boundaries_for_scanner();
    if (grouped_by_ != (boundaries == nullptr ? 0 : boundaries->number)) {
      offer_scanner(std::move(boundaries));
    }
  }
}

void Connection::on_notes(std::uint64_t position, base::ByteView notes) {
  is_scanned_ = true;
  prepared_.add(position, notes);
  if (awaits_groups()) {
    grouped_->back_off();
  }
}

bool Connection::awaits_groups() const {
  return grouped_ != nullptr && grouped_->is_running() &&
         !planted(base::PlantedBug::router_group_overtaken);
}

// The scanner does not apply the stricter limits of an unauthenticated client.
codec::RespRequestParser::Status Connection::read_request(base::ByteView bytes,
                                                          std::size_t offset) {
  const base::ByteView input = bytes.substr(offset);
  if (!prepared_.empty() && prepared_.take(consumed_ + offset, input, request_.prepared)) {
    if (client_.authenticated) {
      return codec::RespRequestParser::Status::request;
    }
    request_.next();
  }
  return request_.parser.parse(input);
}

std::size_t Connection::on_bytes(base::ByteView bytes) {
  if (!socket_.is_open()) {
    return bytes.size();
  }
  socket_.begin_input(bytes.size());
  client_.last_active = server_.executor.now();
  std::size_t used = 0;
  std::uint32_t taken = 0;
  const std::uint64_t commands_before = client_.commands;
  bool has_memory = true;
  request_memory_ = 0;
  while (can_take()) {
    if (taken == server_.options.connection.commands_per_turn_max) {
      resume_reading_next_turn();
      break;
    }
    const auto status = read_request(bytes, used);
    if (status == codec::RespRequestParser::Status::need_more) {
      has_memory = reserve_request(bytes.size() - used);
      break;
    }
    if (status == codec::RespRequestParser::Status::error) {
      refuse_protocol_error();
      break;
    }
    if (is_loading_users(server_) && awaits_users(request_.arguments(), bytes.size() - used)) {
      break;
    }
    if (server_.pause.is_asked() && !client_.is_replica &&
        defers_command(request_.arguments(), bytes.size() - used)) {
      break;
    }
    if (server_.channels.is_muted() &&
        defers_subscription(request_.arguments(), bytes.size() - used)) {
      break;
    }
    if (server_.options.admission->may_regulate() &&
        awaits_admission(request_.arguments(), bytes.size() - used)) {
      break;
    }
    request_.bytes = base::ByteView(bytes.data() + used, request_.size());
    request_.has_more_input = used + request_.bytes.size() < bytes.size();
    ++taken;
    if (!request_.arguments().empty()) {
      take_request(request_.arguments());
    }
    used += request_.bytes.size();  // a grouped pipeline has extended the request
    request_.next();
  }
  end_turn();
  if (client_.close_after_reply) {
    used = bytes.size();  // discards the rest of the input
  } else if (!has_memory || (!can_take() && !blocking_.keeps_reading(bytes.size() - used))) {
    socket_.stop_reading();
  }
  socket_.end_input(bytes.size() - used, client_.last_active);
  consumed_ += used;
  update_scanner(client_.commands - commands_before);
  if (dispatcher_.has_refused() && !socket_.is_reading_stopped()) {
    // The last reply and the close are sent together, so the client sees the close before it
    // retries.
    end_if_drained(false);
  }
  flush();
  close_if_requested();
  return used;
}

void Connection::take_request(Arguments args) {
  if (client_.is_replica) [[unlikely]] {
    server_.replicas->on_request(client_, args);
  } else {
    dispatcher_.dispatch(args);
  }
}

bool Connection::can_send(std::size_t unread_max) {
  return pipeline_.slots().empty() && socket_.pending_bytes() < unread_max;
}

void Connection::send(base::ByteView bytes) {
  pipeline_.output().append(bytes);
  socket_
      .note_large_reply();  // a replica sends nothing during its copy, but has read the last part
  flush();
}

bool Connection::can_take() const {
  if (!socket_.is_open() || client_.close_after_reply || jobs_.is_running() ||
      blocking_.is_blocked() || !pipeline_.has_room() || share_->waits() || has_long_get() ||
      awaits_groups()) {
    return false;
  }
  const std::size_t output = socket_.pending_bytes() + pipeline_.output().size();
  return output + pipeline_.expected_reply_bytes() <= server_.options.connection.output_bytes_max &&
         (output <= MemoryShare::kUncountedBytes || !server_.memory.is_full());
}

// Returns false if reading must wait until there is memory for the request's announced size.
bool Connection::reserve_request(std::size_t held) {
  if (held == 0) {
    return true;
  }
  request_memory_ = std::max(held, request_.parser.needed_bytes());
  return request_memory_ <= MemoryShare::kUncountedBytes ||
         share_->reserve(request_memory_ + socket_.pending_bytes() + client_.transaction.bytes);
}

// Returns true if the request stays in the stream, to be delivered again later.
bool Connection::defers_command(Arguments args, std::size_t held) {
  const bool awaits_retries = !retry_.follow_database();
  if (!awaits_retries && !(server_.pause.is_on() && is_held_by_pause(server_, client_, args)) &&
      !retry_.waits_for_switch(args)) {
    return false;
  }
  static_cast<void>(reserve_request(held));  // reading stops either way
  if (awaits_retries) {
    request_.next();
    socket_.stop_reading();
  } else {
    wait_for_pause();
  }
  return true;
}

// A confirmed subscription must not miss messages, so it waits until the other nodes send again.
bool Connection::defers_subscription(Arguments args, std::size_t held) {
  constexpr std::size_t kShortest = std::string_view("subscribe").size();
  if (args.empty() || args[0].size() < kShortest || args[0].size() > kShortest + 1 ||
      !equals_ignoring_case(args[0].substr(args[0].size() - kShortest), "subscribe") ||
      !client_.authenticated || server_.draining) {
    return false;
  }
  static_cast<void>(reserve_request(held));  // reading stops either way
  server_.channels.ask_to_unmute();
  wait_for_pause();
  return true;
}

// A command waits for the users as long as it would wait for a leader. The dispatcher then refuses
// it.
bool Connection::awaits_users(Arguments args, std::size_t held) {
  const CommandSpec* const spec = args.empty() ? nullptr : resolve_command(args);
  if (spec == nullptr || !needs_current_users(*spec, args) || server_.draining) {
    return false;
  }
  const base::Instant now = server_.executor.now();
  users_deadline_ = std::min(users_deadline_, now + server_.options.call_deadline);
  if (now >= users_deadline_) {
    return false;
  }
  static_cast<void>(reserve_request(held));  // reading stops either way
  wait_for_pause();
  return true;
}

bool Connection::awaits_admission(Arguments args, std::size_t held) {
  if (args.empty() || !client_.authenticated || client_.is_replica || client_.open != nullptr ||
      client_.transaction.active || server_.draining || server_.is_retired) {
    return false;
  }
  KeyspaceAccount& account = pipeline_.selected_account();
  const CommandSpec* const spec = !account.is_regulated()  ? nullptr
                                  : request_.is_prepared() ? request_.prepared.spec
                                                           : resolve_command(args);
  if (spec == nullptr || !may_be_throttled(*spec) || account.admits(*this)) {
    return false;
  }
  static_cast<void>(reserve_request(held));  // reading stops either way
  request_.next();
  socket_.stop_reading();
  return true;
}

// The request stays in the stream and is delivered again after the pause.
void Connection::wait_for_pause() {
  request_.next();
  is_paused_ = true;
  client_.blocked = true;
  socket_.stop_reading();
}

void Connection::end_pause() {
  if (is_paused_) {
    is_paused_ = false;
    client_.blocked = false;
    resume_reading_next_turn();
  }
}

void Connection::on_databases_changed() {
  retry_.on_databases_changed();
  end_pause();
}

void Connection::resume_reading_next_turn() {
  socket_.stop_reading();
  server_.executor.post([weak = weak_from_this()] {
    if (const auto connection = weak.lock(); connection != nullptr) {
      connection->resume_reading_if_possible();
    }
  });
}

void Connection::resume_reading_if_possible() {
  if (socket_.is_reading_stopped() && !is_paused_ && !is_waiting() && can_take()) {
    socket_.resume_reading();
  }
}

void Connection::refuse_protocol_error() {
  ++server_.statistics.protocol_errors;
  client_.begin_command();
  std::string reply;
  codec::RespWriter(reply, client_.protocol).error("ERR " + request_.parser.error_text());
  server_.statistics.count_error(reply);
  client_.close_after_reply = true;
  pipeline_.reply_in_order(reply);
}

void Connection::check_time(base::Instant now) {
  if (!socket_.is_open()) {
    return;
  }
  const Options& options = server_.options;
  const ConnectionLimits& limits = options.connection;
  if (client_.open != nullptr) {
    client_.open->fail_if_overdue(now);
  }
  if (!server_.pause.is_on()) {
    end_pause();  // bounds the wait for a database switchover
  }
  resume_reading_if_possible();  // no callback comes if the stream stayed below its high-water mark
  // A client may write for a long time before it reads.
  const bool stalled = socket_.pending_bytes() > 0 && now - last_progress() >= limits.output_stall;
  const bool starved = !blocking_.is_blocked() && socket_.check_starved(now);
  const bool idle = options.idle_max > base::Duration() && pipeline_.slots().empty() &&
                    !share_->waits() && !is_paused_ && !is_waiting() && !client_.is_monitor &&
                    !client_.is_replica && !client_.subscriptions.any() &&
                    now - client_.last_active >= options.idle_max;
  const bool anonymous =
      !client_.authenticated && now - client_.connected_at >= limits.authentication_max;
  if (!is_loading_users(server_)) {
    users_deadline_ = base::Instant::never();
  }
  // A client that deletes its own user still gets the reply.
  const bool is_forbidden =
      !(jobs_.is_running() && client_.last_command == CommandId::acl_deluser) &&
      !may_stay_connected(server_, client_);
  if (stalled || starved || idle || anonymous || is_forbidden) {
    ++server_.statistics.connections_dropped;
    disconnect();
    return;
  }
  count_memory();
  close_if_requested();
}

// Exact, so that of two reading clients the one that was checked first does not seem more idle.
base::Instant Connection::last_progress() {
  if (socket_.pending_bytes() > 0) {
    return std::max(client_.last_active, socket_.last_output_progress());
  }
  // A client that waits for a reply is not idle.
  return pipeline_.slots().empty() && !is_waiting() ? client_.last_active : server_.executor.now();
}

void Connection::evict_for_memory() {
  ++server_.statistics.connections_dropped;
  disconnect();
}

void Connection::on_drained() {
  count_memory();
  close_if_requested();
  resume_reading_if_possible();
}

void Connection::on_closed(const base::Error& /*reason*/) {
  if (!socket_.is_open()) {
    return;
  }
  if (blocking_.is_blocked() && blocking_.command().has_begun()) {
    finish();  // a disconnected client must not consume an element
    return;
  }
  if (blocking_.is_blocked()) {
    blocking_.command().unblock(Unblock::as_timeout);
  }
  if (!pipeline_.slots().empty() && !jobs_.has_long_reply()) {
    // This may be a half-close, as with `nc -N`, so the client still gets its replies.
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
  stop_waiting();
  socket_.mark_ended();
  blocking_.abandon();
  end_subscriptions();
  jobs_.drop_long_reply();
  if (client_.is_replica) {
    server_.replicas->remove(client_);
  }
  share_.reset();
  owner_.on_ended(client_.id);
}

void Connection::end_if_drained(bool grace_over) {
  stop_waiting();
  if (client_.is_replica ||
      (jobs_.has_long_reply() && jobs_.is_running() && pipeline_.slots().size() == 1)) {
    disconnect();  // a streamed reply may take hours
    return;
  }
  if (blocking_.is_blocked()) {
    if (!blocking_.command().is_being_served()) {
      close();  // no reply: clients treat it as a lost connection and try another node
    }
    return;
  }
  if (socket_.is_reading_stopped()) {
    resume_reading_if_possible();  // buffered requests are answered first
    return;
  }
  if (socket_.is_open() && pipeline_.slots().empty() && socket_.pending_bytes() == 0 &&
      (dispatcher_.has_refused() || grace_over)) {
    close();
  }
}

void Connection::give_up() {
  if (!socket_.is_open()) {
    return;
  }
  blocking_.cancel();
  jobs_.drop_long_reply();
  pipeline_.close_session();  // its calls end as cancelled
  if (grouped_ != nullptr) {
    grouped_->finish_answered();
  }
  client_.open.reset();
  if (socket_.is_open() && jobs_.is_running()) {
    jobs_.abandon({base::ErrorCode::cancelled, "the node is shutting down"});
  }
  close();
}

void Connection::close() { end(false); }

void Connection::disconnect() { end(true); }

void Connection::kill() { end(socket_.pending_bytes() > kLeftToStreamMax); }

void Connection::end(bool at_once) {
  if (!socket_.is_open()) {
    return;
  }
  if (at_once) {
    socket_.abort();
  } else {
    flush();
    if (!socket_.is_open()) {
      return;  // the flush found too much output
    }
    socket_.close();
  }
  finish();
}

// The connection may be closed afterwards.
void Connection::flush() {
  if (!socket_.is_open()) {
    return;
  }
  if (!pipeline_.output().empty()) {
    socket_.write(pipeline_.output());
    if (socket_.pending_bytes() > server_.options.connection.output_bytes_max) {
      ++server_.statistics.connections_dropped;
      disconnect();
      return;
    }
  } else if (share_->bytes() == 0 && !client_.transaction.active && !jobs_.is_running() &&
             !has_long_get()) {
    return;
  }
  count_memory();
}

// May evict this connection or others to stay within the memory budget.
void Connection::count_memory() {
  std::size_t bytes = request_memory_ + socket_.pending_bytes() + client_.transaction.bytes +
                      client_.subscriptions.bytes;
  if (client_.open != nullptr) {
    bytes += client_.open->held_bytes();
  }
  bytes += jobs_.held_bytes() + pipeline_.held_message_bytes();
  if (client_.is_replica) {
    bytes += server_.replicas->held_bytes(client_);
  }
  if (blocking_.is_blocked()) {
    bytes += blocking_.command().held_bytes();
  }
  for (const WatchedKey& watched : client_.watched) {
    bytes += sizeof(watched) + watched.key.size();
  }
  share_->hold(bytes);
}

void Connection::close_if_requested() {
  // A closed stream keeps sending for only a few seconds, and its buffer is outside the budget.
  if (socket_.is_open() && client_.close_after_reply && pipeline_.slots().empty() &&
      socket_.pending_bytes() <= (jobs_.has_long_reply() ? 0 : kLeftToStreamMax)) {
    close();
  }
}

bool Connection::take_long_get(Slot& slot, base::ByteView results) {
  if (!codec::is_sole_failure(results, codec::Failure::string_too_large)) [[likely]] {
    return false;
  }
  if (long_gets_ == nullptr) {
    long_gets_ = std::make_unique<LongGets>(context(), pipeline_);
  }
  return long_gets_->take(slot, results);
}

// The reply has been written, to the output or to the slot.
void Connection::end_slot(Slot& slot) {
  slot.done = true;
  pipeline_.take_finished();
  if (blocking_.is_blocked()) {
    blocking_.start_if_first();
  }
  jobs_.start_if_first();
  if (!socket_.is_processing_input()) {
    flush();
    close_if_requested();
    resume_reading_if_possible();
  }
}

void Connection::resume_job() {
  if (!socket_.is_open() || !jobs_.is_running()) {
    return;
  }
  const base::Result<std::string>& results = jobs_.last_results();
  if (results.has_value()) {
    jobs_.resume();
  } else {
    retry_.park_job(jobs_.last_command(), results.error());
  }
  flush();
  close_if_requested();
  resume_reading_if_possible();
}

}  // namespace ostraka::gateway::resp
