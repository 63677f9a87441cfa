#include "gateway/resp/blocking/blocked_command.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/acl/command_permissions.h"
#include "gateway/resp/blocking/blocking_arguments.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/txn/transaction_plan.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::Operation;
using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

// Backoff after a rejection because the leader is overloaded or missing.
constexpr base::Duration kRest = base::Duration::milliseconds(50);
// As at the leader: after a longer wait, a key of another type has changed during the wait.
constexpr base::Duration kReportsWrongTypeFor = base::Duration::seconds(1);

codec::DataType type_for(CommandId id) {
  if (reads_streams(id)) {
    return codec::DataType::stream;
  }
  return spec_of(id).group == "sorted-set" ? codec::DataType::sorted_set : codec::DataType::list;
}

// Flattens the results into their strings: a key, then the elements popped from it.
std::vector<base::ByteView> texts_in(base::ByteView results) {
  std::vector<base::ByteView> texts;
  ResultReader reader(results);
  ResultValue value;
  while (reader.next(value).value_or(false)) {
    if (value.kind == ValueKind::bytes) {
      texts.push_back(value.bytes);
    }
  }
  return texts;
}

// Adds the operation that puts back what `taken` popped. Returns false if none is needed: nothing
// was popped, the element was moved to its destination, or it is pending for a stream consumer.
bool add_return(const Operation& taken, base::ByteView results, codec::CommandBuilder& builder) {
  const std::vector<base::ByteView> texts = texts_in(results);
  if (texts.size() < 2 || taken.code == OpCode::list_move || codec::is_on_streams(taken.code)) {
    return false;
  }
  std::string items;
  Operation back{.keyspace = taken.keyspace, .key = texts.front()};
  if (taken.code == OpCode::sorted_take) {
    back.code = OpCode::sorted_put;
    back.flags = codec::kScoreIfAbsent;
    for (std::size_t i = 1; i + 1 < texts.size(); i += 2) {
      codec::append_item(items, texts[i + 1]);
      codec::append_item(items, texts[i]);
    }
  } else {
    back.code = OpCode::list_push;
    back.flags = taken.flags & codec::kListLeft;
    for (std::size_t i = texts.size(); i > 1; --i) {  // reverse order restores the original order
      codec::append_item(items, texts[i - 1]);
    }
  }
  back.value = items;
  builder.add(back);
  return true;
}

}  // namespace

BlockedCommand::BlockedCommand(BlockedCommands& all, BlockedClient& client,
                               const ClientState& state, const BlockingArguments& command)
    : all_(all),
      client_(&client),
      client_state_(&state),
      client_id_(state.id),
      id_(command.id),
      encode_(command.encode),
      args_(command.args.begin(), command.args.end()),
      timer_(all.server_.executor.make_timer([this] { on_time(); })) {
  codec::CommandBuilder unused;
  Plan plan(unused);
  const auto timeout = timeout_of(id_, command.args, plan);
  OSTRAKA_ASSERT(timeout.has_value(), "the arguments were encoded");
  const base::Instant now = all.server_.executor.now();
  ends_at_ = *timeout == base::Duration() ? base::Instant::never() : now + *timeout;
  must_peek_ = reads_streams(id_);
  wait_request.keyspace = state.database.keyspace;
  wait_request.type = type_for(id_);
  wait_request.since = now;
  for (const base::ByteView key : awaited_keys(id_, command.args)) {
    wait_request.keys.emplace_back(key);
    held_bytes_ += key.size();
  }
  for (const std::string& word : args_) {
    held_bytes_ += word.size() + 2 * sizeof(std::string);
  }
}

void BlockedCommand::start() {
  if (state_ != State::idle) {
    return;
  }
  proceed();
}

bool BlockedCommand::has_permission() const {
  const auth::User& user = *client_state_->user;
  return user.may_run_all() ||
         !missing_permission(all_.server_, user, &client_state_->database, spec_of(id_),
                             std::vector<base::ByteView>(args_.begin(), args_.end()))
              .any;
}

bool BlockedCommand::end_if_forbidden() {
  if (!has_permission()) {
    const std::string denial =
        permission_error(all_.server_, *client_state_, spec_of(id_),
                         std::vector<base::ByteView>(args_.begin(), args_.end()));
    end(denial);
    return true;
  }
  const base::Status access = all_.server_.info.check_access(wait_request.keyspace, may_write(id_));
  if (!access.has_value()) {
    fail(access.error());
  }
  return !access.has_value();
}

void BlockedCommand::wait() {
  // The timer refuses the command, because the connection may still be dispatching it.
  if (!all_.server_.info.check_access(wait_request.keyspace, may_write(id_)).has_value()) {
    retry_at_ = all_.server_.executor.now();
  }
  if (peek_interval_.has_value()) {
    peek_at_ = std::min(peek_at_, all_.server_.executor.now() + *peek_interval_);
  }
  state_ = State::waiting;
  arm();
  all_.server_.router.wait(*this);
}

void BlockedCommand::confirm_timeout() {
  ServerContext& server = all_.server_;
  server.router.leave(*this);
  if (!confirms_until_.has_value()) {
    confirms_until_ = server.executor.now() + server.options.call_deadline;
    confirming_session_ = server.router.open_session();
  }
  ends_at_ = retry_at_ = peek_at_ = base::Instant::never();  // the peek has a deadline
  wait_request.marks.clear();
  reads_streams(id_) ? peek_streams() : peek_keys();
}

// A read, so that polling an empty key writes nothing to the log.
void BlockedCommand::peek_keys() {
  codec::CommandBuilder builder;
  for (const std::string& key : wait_request.keys) {
    builder.add({.code = OpCode::type_of, .keyspace = wait_request.keyspace, .key = key});
  }
  began_ = all_.server_.executor.now();
  arm();
  submit(builder, State::peeking);
}

void BlockedCommand::on_keys_peeked(base::ByteView results) {
  const std::vector<base::ByteView> args(args_.begin(), args_.end());
  link.saw_wrong_type = wait_request.is_new && began_ - wait_request.since < kReportsWrongTypeFor;
  ResultReader reader(results);
  ResultValue type;
  for (std::size_t key = 0; reader.take(type); ++key) {
    const bool has_elements = type.integer == static_cast<std::int64_t>(wait_request.type);
    if (type.kind != ValueKind::nil && (has_elements || link.saw_wrong_type)) {
      checks_all_keys_ = link.saw_wrong_type;
      take(checks_all_keys_ ? args : arguments_for_key(id_, args, key));
      return;
    }
  }
  end({});
}

// Shards wake the command in arbitrary order, but its keys must be tried in argument order.
void BlockedCommand::on_wakeup(std::size_t key) {
  const std::vector<base::ByteView> args(args_.begin(), args_.end());
  checks_all_keys_ = link.is_cross_shard_wait && key > 0 && !reads_streams(id_) && !saw_wrong_type_;
  take(checks_all_keys_ ? args : arguments_for_key(id_, args, key));
}

void BlockedCommand::take(Arguments args) {
  if (!may_take_) {  // its client may have gone, and would never get the element
    end("TRYAGAIN the command was unblocked before it began: nothing was done");
    return;
  }
  if (may_write(id_) && all_.server_.pause.is_on()) {  // a pop is a write
    state_ = State::backing_off;
    retry_at_ = all_.server_.executor.now() + kRest;
    if (confirms_until_.has_value()) {  // the pause must not use up the time of the next peek
      confirms_until_ = retry_at_ + all_.server_.options.call_deadline;
    }
    arm();
    return;
  }
  if (!has_permission()) {
    // The timer ends the command, because the router may be in the middle of waking its waiters.
    unblock_reason_ = Unblock::as_error;
    state_ = State::backing_off;
    retry_at_ = all_.server_.executor.now();
    arm();
    return;
  }
  codec::CommandBuilder builder;
  Plan plan(builder);
  const bool encoded = encode_(make_encode_context(all_.server_, *client_state_, id_), args, plan);
  OSTRAKA_ASSERT(encoded, "the command was encoded before");
  if (moves(id_)) {  // a type error does not say which of the two keys has the wrong type
    builder.add({.code = OpCode::type_of,
                 .keyspace = wait_request.keyspace,
                 .key = wait_request.keys.front()});
  }
  render_ = plan.render();
  began_ = all_.server_.executor.now();
  if (confirms_until_.has_value()) {
    ends_at_ = began_ + all_.server_.options.call_deadline;
    arm();
  }
  submit(builder, State::taking);
}

// A pop has no deadline: if it timed out with an unknown outcome, its element would be lost.
void BlockedCommand::submit(codec::CommandBuilder& builder, State state) {
  state_ = state;
  read_only = builder.is_read_only();
  command = base::Buffer::take(builder.take());
  const bool confirms = state == State::peeking && confirms_until_.has_value();
  deadline = confirms ? std::max(*confirms_until_, began_ + kRest) : base::Instant::never();
  began = confirms ? began_ : wait_request.since;
  (confirms ? confirming_session_ : all_.session_)->submit(*this);
}

void BlockedCommand::complete(const base::Result<base::ByteView>& results) {
  if (all_.ending_) {
    return;
  }
  if (!results.has_value()) {
    on_refused(results.error());
  } else if (state_ == State::returning) {
    all_.remove(*this);
  } else if (client_ == nullptr) {
    give_back(*results);
  } else if (state_ == State::peeking && reads_streams(id_)) {
    on_streams_peeked(*results);
  } else if (state_ == State::peeking) {
    on_keys_peeked(*results);
  } else if (const std::string_view error = lost_group(*results); !error.empty()) {
    end(error);
  } else if (found_nothing(*results)) {
    saw_wrong_type_ = saw_wrong_type_ || !codec::begins_with_nil(*results);
    on_empty_wakeup();
  } else {
    all_.server_.router.leave(*this);
    BlockedClient& client = *std::exchange(client_, nullptr);
    all_.remove(*this);
    client.on_served(render_, began_, results);
  }
}

// Another client was faster, or the key changed its type during the wait.
bool BlockedCommand::found_nothing(base::ByteView results) const {
  ResultReader reader(results);
  ResultValue value;
  if (!reader.take(value)) {
    return false;
  }
  if (value.kind != ValueKind::failure || link.saw_wrong_type ||
      value.integer != static_cast<std::int64_t>(codec::Failure::wrong_type)) {
    return value.kind == ValueKind::nil;
  }
  ResultValue source;
  const bool is_of_destination = moves(id_) && reader.take(source) &&
                                 source.integer == static_cast<std::int64_t>(codec::DataType::list);
  return !is_of_destination;
}

// A key written by a cross-shard transaction wakes the command even if it has no elements. That
// must not hide a type error of another key.
void BlockedCommand::on_empty_wakeup() {
  const bool has_other_keys =
      wait_request.keys.size() > 1 && !checks_all_keys_ && !reads_streams(id_);
  if (confirms_until_.has_value() && !has_other_keys) {
    end({});
    return;
  }
  if (has_other_keys && model::is_partitioned(wait_request.keyspace) && link.saw_wrong_type) {
    checks_all_keys_ = true;
    take(std::vector<base::ByteView>(args_.begin(), args_.end()));
    return;
  }
  wait_request.is_new = false;
  proceed();
}

bool BlockedCommand::has_database_migrated() const {
  return client_state_ != nullptr && wait_request.keyspace != client_state_->database.keyspace;
}

void BlockedCommand::proceed() {
  if (has_database_migrated()) {
    all_.server_.router.leave(*this);
    wait_request.keyspace = client_state_->database.keyspace;
  }
  if (unblock_reason_.has_value() && end_if_forbidden()) {
    return;
  }
  if (unblock_reason_ == Unblock::as_error) {
    end("UNBLOCKED client unblocked via CLIENT UNBLOCK");
  } else if (unblock_reason_ == Unblock::as_timeout) {
    planted(base::PlantedBug::node_nil_unconfirmed) ? end({}) : confirm_timeout();
  } else if (must_peek_) {
    peek_streams();
  } else {
    wait();
  }
}

void BlockedCommand::on_refused(const base::Error& error) {
  const base::ErrorCode code = explain_by_migration(all_.server_, command.view(), error).code;
  // A cluster may be loading for hours, and a timeout would tell the client that there is no data.
  const bool again = base::certainty_of(code) == base::Certainty::definite &&
                     base::is_retryable(code) && code != base::ErrorCode::loading &&
                     (code != base::ErrorCode::lock_not_held || state_ == State::returning);
  const base::Instant retry_at = all_.server_.executor.now() + kRest;
  const bool has_time = retry_at < confirms_until_.value_or(base::Instant::never());
  if (again && (state_ == State::returning || (client_ != nullptr && has_time))) {
    returns_ = state_ == State::returning;
    all_.server_.router.leave(*this);  // lets other waiters proceed during the backoff
    state_ = State::backing_off;
    retry_at_ = retry_at;
    arm();
  } else if (state_ == State::peeking && client_ != nullptr) {
    end(error_reply(error, Effect::read_only));
  } else {
    fail(error);
  }
}

void BlockedCommand::fail(const base::Error& error) {
  all_.server_.router.leave(*this);
  BlockedClient* const client = std::exchange(client_, nullptr);
  all_.remove(*this);
  if (client != nullptr) {
    client->on_served(render_, began_, std::unexpected(error));
  }
}

void BlockedCommand::give_back(base::ByteView results) {
  const base::Buffer taken = command;
  codec::CommandReader reader(taken.view());
  Operation operation;
  codec::CommandBuilder builder;
  if (!reader.next(operation).value_or(false) || !add_return(operation, results, builder)) {
    all_.remove(*this);
    return;
  }
  submit(builder, State::returning);
}

void BlockedCommand::abandon() {
  client_ = nullptr;
  client_state_ = nullptr;
  ends_at_ = base::Instant::never();
  all_.server_.router.leave(*this);
  if (!is_being_served()) {
    all_.remove(*this);
  }
}

void BlockedCommand::unblock(Unblock how) {
  if (unblock_reason_.has_value()) {
    return;
  }
  unblock_reason_ = how;
  may_take_ = state_ != State::idle;
  if (state_ == State::waiting || state_ == State::backing_off) {
    proceed();
  } else if (is_being_served()) {
    ends_at_ = all_.server_.executor.now() + all_.server_.options.call_deadline;
    arm();
  }
}

void BlockedCommand::end(std::string_view error) {
  all_.server_.router.leave(*this);
  BlockedClient& client = *std::exchange(client_, nullptr);
  all_.remove(*this);
  client.on_unblocked(error);
}

void BlockedCommand::arm() { timer_->arm(std::min({ends_at_, retry_at_, peek_at_})); }

void BlockedCommand::on_time() {
  const base::Instant now = all_.server_.executor.now();
  if (now >= ends_at_) {
    ends_at_ = base::Instant::never();
    if (is_being_served() && unblock_reason_.has_value()) {
      give_up();
      return;
    }
    unblock(Unblock::as_timeout);
    if (client_ == nullptr) {
      return;
    }
  }
  if (state_ != State::backing_off && now >= retry_at_) {
    retry_at_ = base::Instant::never();
    if (state_ == State::waiting && end_if_forbidden()) {
      return;
    }
  }
  if (now >= peek_at_) {
    peek_at_ = base::Instant::never();
    if (state_ == State::waiting) {
      peek_again();
      return;
    }
  }
  if (state_ == State::backing_off && now >= retry_at_) {
    retry_at_ = base::Instant::never();
    if (returns_) {
      state_ = State::returning;
      if (auto relocated = relocate(all_.server_, command.view()); relocated.has_value()) {
        command = base::Buffer::take(*std::move(relocated));
      }
      all_.session_->submit(*this);
      return;
    }
    proceed();
    return;
  }
  arm();
}

// The timeout is long past and the outcome is still unknown. Any popped element is put back later.
void BlockedCommand::give_up() {
  BlockedClient& client = *std::exchange(client_, nullptr);
  client_state_ = nullptr;
  all_.server_.router.leave(*this);
  if (state_ == State::peeking) {
    client.on_unblocked(error_reply({base::ErrorCode::deadline_exceeded, {}}, Effect::read_only));
  } else {
    client.on_served(render_, began_, base::fail(base::ErrorCode::unknown_outcome));
  }
}

BlockedCommands::BlockedCommands(ServerContext& server)
    : server_(server), tasks_(server.executor) {}

BlockedCommands::~BlockedCommands() {
  ending_ = true;
  for (const auto& [number, command] : all_) {
    server_.router.leave(*command);
    command->confirming_session_.reset();
  }
  session_.reset();
}

BlockedCommand& BlockedCommands::begin(BlockedClient& client, const ClientState& state,
                                       const BlockingArguments& command) {
  if (session_ == nullptr) {
    session_ = server_.router.open_session();
  }
  auto blocked = std::make_unique<BlockedCommand>(*this, client, state, command);
  BlockedCommand& begun = *blocked;
  begun.number_ = ++last_number_;
  all_.emplace(begun.number_, std::move(blocked));
  return begun;
}

// Commands that are being served detect the migration when they continue.
void BlockedCommands::follow_databases() {
  for (const auto& [number, command] : all_) {
    if (command->state_ == BlockedCommand::State::waiting && command->has_database_migrated()) {
      command->proceed();
    }
  }
}

// A client's callback may end or add other commands, so no iterator is kept across it.
void BlockedCommands::end_forbidden() {
  for (auto next = all_.begin(); next != all_.end();) {
    const std::uint64_t number = next->first;
    if (next->second->state_ == BlockedCommand::State::waiting) {
      static_cast<void>(next->second->end_if_forbidden());
    }
    next = all_.upper_bound(number);
  }
}

bool BlockedCommands::unblock(std::uint64_t client, Unblock how) {
  const auto found = std::ranges::find_if(all_, [client](const auto& entry) {
    return entry.second->has_client() && entry.second->client_id() == client;
  });
  WaitingCommand* command = found == all_.end() ? nullptr : found->second.get();
  if (command == nullptr) {
    server_.visit_clients([&command, client](const ClientState& each) {
      command = each.id == client && each.blocked ? each.change_command : command;
    });
  }
  if (command != nullptr) {
    command->unblock(how);
  }
  return command != nullptr;
}

// The command is on the call stack, so it is destroyed in a later turn.
void BlockedCommands::remove(BlockedCommand& command) {
  const auto found = all_.find(command.number_);
  command.timer_->disarm();
  if (ended_.empty()) {
    tasks_.post([this] { ended_.clear(); });
  }
  ended_.push_back(std::move(found->second));
  all_.erase(found);
}

}  // namespace ostraka::gateway::resp
