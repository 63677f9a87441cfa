// From the words of a request to what runs it.
#include "base/assert.h"
#include "gateway/resp/internal/connection.h"
#include "gateway/resp/internal/databases.h"
#include "gateway/resp/internal/encoders.h"
#include "gateway/resp/internal/errors.h"
#include "gateway/resp/internal/handlers.h"
#include "gateway/resp/internal/leaderless_commands.h"
#include "gateway/resp/internal/logins.h"
#include "gateway/resp/internal/open_commands.h"
#include "gateway/resp/internal/publishing.h"
#include "gateway/resp/internal/redirect.h"
#include "gateway/resp/internal/together.h"
#include "gateway/resp/internal/transaction_plan.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// How much of an unknown command is repeated to the client.
constexpr std::size_t kQuotedBytesMax = 128;

// Redis prints words up to their first zero byte.
base::ByteView printed(base::ByteView word, std::size_t bytes_max) {
  return word.substr(0, std::min(word.find('\0'), bytes_max));
}

std::string unknown_command(Arguments words) {
  std::string text = "ERR unknown command '";
  text.append(printed(words[0], kQuotedBytesMax)).append("', with args beginning with: ");
  std::string quoted;
  for (const base::ByteView word : words.subspan(1)) {
    if (quoted.size() >= kQuotedBytesMax) {
      break;
    }
    quoted.append("'").append(printed(word, kQuotedBytesMax - quoted.size())).append("' ");
  }
  return text + quoted;
}

std::string unknown_subcommand(const CommandSpec& container, base::ByteView name) {
  std::string upper(container.name);
  std::ranges::transform(upper, upper.begin(),
                         [](char c) { return static_cast<char>(c - 'a' + 'A'); });
  return "ERR unknown subcommand '" + std::string(printed(name, kQuotedBytesMax)) + "'. Try " +
         upper + " HELP.";
}

// A web page can make its reader's browser send a request to any address that the browser reaches.
// Its body, or a header, would be carried out as inline commands. Redis ends the connection at the
// same two words, which no such request can avoid.
bool is_http(base::ByteView word) {
  return equals_ignoring_case(word, "post") || equals_ignoring_case(word, "host:");
}

// Commands that are carried out between MULTI and EXEC instead of being queued.
bool is_immediate(CommandId id) {
  return id == CommandId::multi || id == CommandId::exec || id == CommandId::discard ||
         id == CommandId::watch || id == CommandId::quit || id == CommandId::reset;
}

// What a client may ask that gets messages between its replies and, without RESP3, could not tell
// them apart.
bool is_for_subscribers(CommandId id) {
  return is_subscription(id) || id == CommandId::ping || id == CommandId::quit ||
         id == CommandId::reset;
}

// EXEC checks the queued commands, which may begin with a SELECT. The commit of an open transaction
// must run to report that the transaction has failed.
bool needs_database(const ClientState& client, const CommandSpec& spec) {
  return spec.scope != Scope::local && !client.transaction.active &&
         spec.id != CommandId::ostraka_commit;
}

bool may_block(const Handler& handler, Arguments words) {
  return handler.blocks && (handler.blocks_with == nullptr || handler.blocks_with(words));
}

}  // namespace

void Connection::dispatch(Arguments words) {
  ++client_.commands;
  client_.begin_command();
  if (server_.draining) {
    refused_ = true;
    reject(nullptr,
           error_reply({base::ErrorCode::shutting_down, "nothing was done, ask another node"},
                       Effect::may_write));
    return;
  }
  if (server_.is_retired) [[unlikely]] {
    refused_ = true;
    reject(nullptr,
           "TRYAGAIN this node was removed from the cluster: nothing was done, ask another node");
    return;
  }
  const CommandSpec* spec = look_up(words);
  if (spec == nullptr || (client_.open != nullptr && !is_taken_by_open(*spec)) ||
      !accepts(*spec, words)) {
    return;
  }
  client_.last_command = spec->id;
  if (in_flight_earned_ > 0) {
    forfeit_in_flight_unless_cheap(spec->id);
  }
  if (client_.transaction.active && !is_immediate(spec->id)) {
    queue(*spec, words);
  } else if (client_.tracking == nullptr) [[likely]] {
    execute(*spec, words);
  } else {
    execute_tracked(*spec, words);
  }
}

// Null: refused, answered.
const CommandSpec* Connection::look_up(Arguments words) {
  const CommandSpec* spec = find_command(words[0]);
  if (spec == nullptr || is_subcommand(*spec)) {
    ++server_.statistics.unknown_commands;
    if (is_http(words[0])) {
      ++server_.statistics.connections_cut;
      cut();
      return nullptr;
    }
    reject(nullptr, unknown_command(words));
    return nullptr;
  }
  if (is_container(*spec) && words.size() > 1) {
    const CommandSpec* subcommand = find_subcommand(*spec, words[1]);
    if (subcommand == nullptr) {
      ++server_.statistics.unknown_commands;
      reject(nullptr, unknown_subcommand(*spec, words[1]));
    }
    return subcommand;
  }
  return spec;
}

// False: refused, answered.
bool Connection::is_taken_by_open(const CommandSpec& spec) {
  client_.open->fail_if_overdue(server_.executor.now());
  const std::string refusal = refusal_in_open(client_, spec);
  if (!refusal.empty()) {
    reject(&spec, refusal);
  }
  return refusal.empty();
}

bool Connection::accepts(const CommandSpec& spec, Arguments words) {
  if (!arity_matches(spec, words.size())) {
    reject(&spec, wrong_arity(spec.name));
    return false;
  }
  if (!client_.authenticated && !is_allowed_unauthenticated(spec.id)) {
    reject(&spec, text::kNoAuth);
    return false;
  }
  // Who had no right to begin a transaction must be able to get out of it.
  if (!client_.user->may_do_all() && (client_.open == nullptr || !client_.open->has_failed())) {
    if (const std::string refusal = refusal_of_rights(server_, client_, spec, words);
        !refusal.empty()) {
      reject(&spec, refusal);
      return false;
    }
  }
  if (client_.subscriptions.any() && client_.protocol == codec::RespProtocol::resp2 &&
      !is_for_subscribers(spec.id)) {
    reject(&spec, "ERR Can't execute '" + std::string(spec.name) +
                      "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed "
                      "in this context");
    return false;
  }
  if (came_with_collections(spec.id) && !has_collections(server_)) {
    reject(&spec, refusal_of_version(server_, text::kNoCollections));
    return false;
  }
  const KeyPositions keys = key_positions(spec, words);
  if (keys.first != 0) {
    const std::size_t bytes_max = server_.options.connection.key_bytes_max;
    for (std::size_t i = keys.first; i <= keys.last; i = keys.next(i)) {
      if (words[i].size() > bytes_max) {
        reject(&spec, "ERR a key is longer than " + std::to_string(bytes_max) + " bytes");
        return false;
      }
    }
  }
  if (client_.database.is_suspended && needs_database(client_, spec)) [[unlikely]] {
    reject(&spec, text::kNoDatabase);
    return false;
  }
  const bool asking = std::exchange(client_.asking, false) || spec.id == CommandId::restore_asking;
  if (server_.options.cluster != nullptr) {
    client_.database = current_database(server_, client_.database);
  }
  if (client_.database.is_cut()) {
    const std::string refusal = refusal_of_shards(spec, words, asking);
    if (!refusal.empty()) {
      reject(&spec, refusal);
    }
    return refusal.empty();
  }
  return true;
}

// Whether a database that is cut into shards is there, and can do the command from here. Empty:
// yes.
std::string Connection::refusal_of_shards(const CommandSpec& spec, Arguments words, bool asking) {
  if (client_.database.is_leaderless()) [[unlikely]] {
    return refusal_of_leaderless(server_, client_, spec, words);
  }
  if (spec.scope == Scope::local) {
    return {};
  }
  std::string refusal = missing_database(server_, client_.database);
  // Queued commands are looked at together by EXEC; clients of Redis Cluster expect it at once.
  if (refusal.empty() && !spans_shards(server_) &&
      (!client_.transaction.active || server_.options.cluster != nullptr)) {
    refusal = refusal_of(client_.database, spec, words);
  }
  return refusal.empty() ? redirection_of(server_, client_, spec, words, asking) : refusal;
}

// Refused before execution: a transaction that was being queued cannot run any more.
void Connection::reject(const CommandSpec* spec, std::string_view error) {
  if (client_.transaction.active) {
    client_.transaction.dirty = true;
  }
  note_refused(client_, spec, error);
  std::string reply;
  codec::RespWriter writer(reply, client_.protocol);
  if (spec != nullptr) {
    ++server_.statistics.of(spec->id).rejected;
  }
  if (spec != nullptr && spec->id == CommandId::exec) {
    client_.transaction.clear();
    client_.watched.clear();
    error.remove_prefix(error.starts_with("ERR ") ? 4 : 0);
    writer.error("EXECABORT Transaction discarded because of: " + std::string(error));
  } else {
    writer.error(error);
  }
  server_.statistics.count_error(reply);
  reply_in_turn(reply);
}

// Under overload most of what arrives ends here: no encoding, no allocation.
void Connection::refuse_busy(const CommandSpec& spec) {
  static const std::string kReply = [] {
    std::string reply;
    codec::RespWriter(reply, codec::RespProtocol::resp2)
        .error(error_reply({base::ErrorCode::busy, {}}, Effect::may_write));
    return reply;
  }();
  if (client_.open != nullptr) [[unlikely]] {
    client_.open->fail(error_reply({base::ErrorCode::busy, {}}, Effect::may_write));
  }
  client_.last = {.id = spec.id, .failure = base::Certainty::definite};
  ++server_.statistics.of(spec.id).rejected;
  server_.statistics.count_error(kReply);
  reply_in_turn(kReply);
}

// Behind the replies of the commands before it.
void Connection::reply_in_turn(std::string_view encoded_reply) {
  if (pipeline_.empty()) {
    if (!client_.is_silent()) {
      out_.append(encoded_reply);
    }
    return;
  }
  Slot& slot = begin_slot(client_.last_command);
  slot.reply = encoded_reply;
  slot.done = true;
}

void Connection::execute(const CommandSpec& spec, Arguments words) {
  if (server_.monitors.any() && !show(spec, words)) {
    return;
  }
  const Handler& handler = handler_of(spec.id);
  if (spec.id == CommandId::multi) {
    multi(spec);
  } else if (spec.id == CommandId::exec) {
    exec(spec);
  } else if (spec.id == CommandId::discard) {
    discard(spec);
  } else if (spec.id == CommandId::wait && client_.writes != nullptr &&
             client_.writes->has_to_ask()) {
    postpone(spec, words);
    take_finished();
  } else if (handler.in_turn && !pipeline_.empty()) {
    postpone(spec, words);
  } else if (handler.local != nullptr && handler.job == nullptr) {
    execute_local(spec, handler.local, words);
  } else if (handler.has_joined_steps != nullptr && handler.has_joined_steps(words, false)) {
    execute_plan(spec, encode_at_leader, words);
  } else if (handler.job != nullptr &&
             (handler.needs_no_job == nullptr || !handler.needs_no_job(server_, words))) {
    execute_job(spec, handler.job(), words);
  } else if (handler.encode != nullptr && (!may_block(handler, words) || client_.open != nullptr)) {
    execute_plan(spec, handler.encode, words);
  } else if (handler.encode != nullptr) {
    execute_blocking(spec, handler.encode, words);
  } else {
    OSTRAKA_UNREACHABLE("every command has a handler");
  }
}

void Connection::execute_local(const CommandSpec& spec, LocalFunction function, Arguments words) {
  const base::Instant started = server_.executor.now();
  LocalContext context{.server = server_, .client = client_};
  if (pipeline_.empty() && !client_.is_silent()) {
    const std::size_t start = out_.size();
    codec::RespWriter reply(out_, client_.protocol);
    function(context, words, reply);
    account(spec.id, started, std::string_view(out_).substr(start), nullptr);
  } else {
    Slot& slot = begin_slot(spec.id);
    codec::RespWriter reply(slot.reply, client_.protocol);
    function(context, words, reply);
    account(spec.id, started, slot.reply, nullptr);
    slot.is_silent = client_.is_silent() && !is_subscription(spec.id);  // REPLY ON is answered
    slot.done = true;
    take_finished();
  }
  parser_.set_unauthenticated(!client_.authenticated);
}

Slot& Connection::begin_slot(CommandId id) {
  Slot& slot = pipeline_.push(*this);
  ++server_.statistics.commands_in_flight;
  slot.id = id;
  slot.protocol = client_.protocol;
  slot.is_silent = client_.is_silent();
  return slot;
}

void Connection::postpone(const CommandSpec& spec, Arguments words) {
  Slot& slot = begin_slot(spec.id);
  slot.is_silent = client_.is_silent() && !is_subscription(spec.id);
  slot.postponed.assign(words.begin(), words.end());
  is_held_back_ = handler_of(spec.id).holds_back;
  slot.request.keep(request_, words);
}

void Connection::execute_plan(const CommandSpec& spec, EncodeFunction encode, Arguments words) {
  if (may_write(spec.id) && !client_.database.is_leaderless() && server_.router.refuse_write()) {
    refuse_busy(spec);
    return;
  }
  const base::Instant started = client_.last_active;  // when it was read
  Plan plan(builder_);
  if (!encode(make_encode_context(server_, client_, spec.id), words, plan)) {
    answer_error(spec, plan.error());
    return;
  }
  Slot& slot = begin_slot(spec.id);
  slot.render = plan.render();
  slot.operations = plan.operations();
  slot.started = started;
  const bool read_only = builder_.is_read_only();
  // What runs at the leader has to be the only operation, and says itself who writes.
  if (client_.tracking != nullptr && plan.render() != Render::reply) {
    sign_write(client_, builder_);
  }
  submit(slot, builder_.take(), read_only);
}

void Connection::execute_job(const CommandSpec& spec, std::unique_ptr<Job> job, Arguments words) {
  Slot& slot = begin_slot(spec.id);
  slot.started = server_.executor.now();
  slot.request.keep(request_, parser_.arguments());
  running_.job = std::move(job);
  running_.slot = &slot;
  running_.deadline = slot.started + server_.options.call_deadline;
  codec::RespWriter reply(slot.reply, slot.protocol);
  JobContext context{.server = server_, .client = client_, .call = builder_, .reply = reply};
  run_job(running_.job->start(context, words));
}

router::Session& Connection::session_for(CommandId id) {
  return client_.open == nullptr || is_beside_open(id) ? *session_ : *client_.open;
}

void Connection::submit(Slot& slot, std::string command, bool read_only) {
  slot.command = base::Buffer::take(std::move(command));
  slot.read_only = read_only;
  slot.consistency = client_.consistency;
  slot.began = slot.started;
  slot.is_followed = has_more_input_;
  slot.deadline = slot.started + server_.options.call_deadline;
  client_.note_last(slot.id, slot);
  submitted_ = &slot;
  session_for(slot.id).submit(slot);
  submitted_ = nullptr;
  // It may have its answer by now, and the slot be somebody else's.
  if (pipeline_.is_last(slot) && !slot.done) {
    keep_request(slot);
  }
}

// A finished reply of a command that was executed.
void Connection::answer(const CommandSpec& spec, std::string_view encoded_reply) {
  account(spec.id, server_.executor.now(), encoded_reply, nullptr);
  reply_in_turn(encoded_reply);
}

void Connection::answer_error(const CommandSpec& spec, std::string_view error) {
  std::string reply;
  codec::RespWriter(reply, client_.protocol).error(error);
  answer(spec, reply);
}

}  // namespace ostraka::gateway::resp
