#include "gateway/resp/connection/command_pipeline.h"

#include "codec/resp/resp_number.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/connection/slow_commands.h"
#include "gateway/resp/pubsub/keyspace_notifications.h"
#include "gateway/resp/pubsub/publishing.h"
#include "gateway/resp/server/keyspace_hits.h"
#include "gateway/resp/txn/interactive_commands.h"
#include "gateway/resp/txn/transaction_plan.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {

CommandPipeline::CommandPipeline(const ConnectionContext& context, SlotPool& pool)
    : server_(context.server),
      client_(context.client),
      socket_(context.socket),
      request_(context.request),
      host_(context.host),
      pipeline_(pool),
      // Redis Cluster clients spread a pipeline over nodes, so they cannot rely on its order.
      session_(server_.options.cluster == nullptr ? server_.router.open_ordered_session()
                                                  : server_.router.open_session()) {}

router::Session& CommandPipeline::session_for(CommandId id) {
  return client_.open == nullptr || is_outside_interactive_txn(id) ? *session_ : *client_.open;
}

void CommandPipeline::submit(Slot& slot, base::Buffer command, bool read_only) {
  prepare_call(slot, std::move(command), read_only);
  submitted_ = &slot;
  session_for(slot.id).submit(slot);
  submitted_ = nullptr;
  // The call may have completed already, and the slot may have been reused.
  if (pipeline_.is_last(slot) && !slot.done) {
    slot.account->begin_flight(slot.flight);
    keep_request(slot);
  }
}

// Copying costs more than all the rest, so a request that can be rebuilt from its operation is not
// copied: a read of one key, and SET without options.
void CommandPipeline::keep_request(Slot& slot) {
  const std::size_t args = request_.arguments().size();
  if (!(args <= 2 && slot.read_only) && !(args == 3 && slot.id == CommandId::set)) {
    slot.request.keep(request_.bytes, request_.arguments());
  }
}

void CommandPipeline::postpone(const CommandSpec& spec, Arguments args) {
  Slot& slot = begin_slot(spec.id);
  slot.is_silent = client_.is_silent() && !is_subscription(spec.id);
  slot.postponed.assign(args.begin(), args.end());
  is_held_back_ = handler_of(spec.id).is_barrier;
  slot.request.keep(request_.bytes, args);
}

void CommandPipeline::write_reply(Slot& slot, const base::Result<base::ByteView>& results) {
  if (results.has_value()) {
    largest_reply_ = std::max(results->size(), largest_reply_ - largest_reply_ / 8);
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
}

void CommandPipeline::render(Slot& slot, const base::Result<base::ByteView>& results,
                             std::string& out) {
  const std::size_t start = out.size();
  codec::RespWriter reply(out, slot.protocol);
  if (!results.has_value()) {
    reply.error(error_reply(explain_by_migration(server_, slot.command.view(), results.error()),
                            slot.read_only ? Effect::read_only : Effect::may_write));
  } else if (results->size() > server_.options.connection.output_bytes_max) {
    reply.error("ERR the reply is larger than a client may be sent");
  } else {
    if (slot.read_only) {
      count_hits(slot, count_keyspace_hits(slot.command.view(), *results));
      if (codec::begins_with_nil(*results)) {
        publish_missed_events(server_.channels, client_.database.number, slot.command.view());
      }
    }
    // Growing by doubling would copy a huge reply twice, within one turn.
    constexpr std::size_t kReservedFrom = std::size_t{1} << 20;
    if (results->size() > kReservedFrom) [[unlikely]] {
      out.reserve(out.size() + results->size() + (results->size() / 8));
    }
    codec::ResultReader reader(*results);
    if (slot.render == Render::reply) {
      publish_attached(reader, server_.channels);  // before the reply is started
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

// A postponed command runs as soon as its slot is first.
void CommandPipeline::take_finished() {
  const std::uint32_t before = pipeline_.size();
  pipeline_.pop_finished(out_);
  for (Slot* slot = pipeline_.first(); slot != nullptr && !slot->postponed.empty();
       slot = pipeline_.first()) {
    if (slot->id == CommandId::wait && begin_replica_wait(*slot)) [[unlikely]] {
      break;
    }
    const std::vector<base::ByteView> args(slot->postponed.begin(), slot->postponed.end());
    std::string reply;  // not out_, which may receive pushed messages meanwhile
    codec::RespWriter writer(reply, slot->protocol);
    LocalContext context{.server = server_, .client = client_};
    const base::Instant began = server_.executor.now();  // excludes the time in the queue
    handler_of(slot->id).local(context, args, writer);
    is_held_back_ = is_held_back_ && !handler_of(slot->id).is_barrier;
    account(slot->id, began, reply, slot);
    slot->reply = std::move(reply);
    slot->done = true;
    pipeline_.pop_finished(out_);
  }
  server_.statistics.commands_in_flight -= before - pipeline_.size();
}

bool CommandPipeline::begin_replica_wait(Slot& slot) {
  const auto wanted = codec::parse_resp_integer(slot.postponed[1]);
  const auto timeout_ms = codec::parse_resp_integer(slot.postponed[2]);
  if (!wanted || !timeout_ms || *timeout_ms < 0) {
    return false;
  }
  slot.postponed.clear();
  const base::Duration longest = server_.options.call_deadline;
  const base::Duration timeout = *timeout_ms == 0 || *timeout_ms > longest.as_milliseconds()
                                     ? longest
                                     : base::Duration::milliseconds(*timeout_ms);
  // The tracker belongs to this connection, so the closure cannot outlive it.
  client_.writes->await_replicas(*wanted, server_.executor.now() + timeout,
                                 [this, &slot](std::uint32_t replicas) {
                                   if (!socket_.is_open()) {
                                     return;
                                   }
                                   codec::RespWriter(slot.reply, slot.protocol).integer(replicas);
                                   account(slot.id, server_.executor.now(), slot.reply, &slot);
                                   is_held_back_ = false;
                                   host_.end_slot(slot);
                                 });
  return true;
}

// Sends the encoded reply of an executed command.
void CommandPipeline::answer(const CommandSpec& spec, std::string_view encoded_reply) {
  account(spec.id, server_.executor.now(), encoded_reply, nullptr);
  reply_in_order(encoded_reply);
}

void CommandPipeline::answer_error(const CommandSpec& spec, std::string_view error) {
  std::string reply;
  codec::RespWriter(reply, client_.protocol).error(error);
  answer(spec, reply);
}

// Rejects a command before execution. A transaction that is being queued will abort.
void CommandPipeline::reject(const CommandSpec* spec, std::string_view error) {
  if (client_.transaction.active) {
    client_.transaction.dirty = true;
  }
  note_refused(client_, spec, request_.arguments(), error);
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
  count_error(*charged_, reply);
  reply_in_order(reply);
}

// Under overload most requests end here, so it does no encoding and no allocation.
void CommandPipeline::refuse_busy(const CommandSpec& spec) {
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
  count_error(*charged_, kReply);
  reply_in_order(kReply);
}

// Sends the reply after the replies of all earlier commands.
void CommandPipeline::reply_in_order(std::string_view encoded_reply) {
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

void CommandPipeline::count_error(KeyspaceAccount& account, std::string_view reply) {
  static constexpr std::array<std::string_view, 8> kUnavailable{
      "TRYAGAIN", "UNKNOWN", "NOLEADER", "NOQUORUM", "BUSY", "STOREDOWN", "DISKFULL", "LOADING"};
  server_.statistics.count_error(reply);
  const std::string_view code = error_prefix_of(reply);
  account.on_error(code, std::ranges::find(kUnavailable, code) != kUnavailable.end());
}

base::Duration CommandPipeline::count_calls(CommandId id, base::Instant started, std::size_t count,
                                            std::size_t reply_bytes, Slot* slot) {
  CommandStatistics& statistics = server_.statistics.of(id);
  statistics.calls += count;
  if (statistics.latency_ns == nullptr) {
    statistics.latency_ns = std::make_unique<base::Histogram>();
  }
  const base::Instant now = server_.executor.now();
  const base::Duration took = std::max(now - started, base::Duration());
  window_.on_answer(server_.options.connection, took, pipeline_.size());
  const base::Duration cpu_time = server_.options.admission->take_cpu_time(now, took);
  statistics.own_time = statistics.own_time + cpu_time;
  KeyspaceAccount& account = slot == nullptr ? *charged_ : *slot->account;
  if (slot != nullptr && slot->flight.is_set()) {
    account.end_flight(
        slot->flight,
        may_write(id) || id == CommandId::exec ? CommandEffect::write : CommandEffect::read, now,
        took);
  }
  account.on_reply(reply_bytes, took, cpu_time, count);
  statistics.latency_ns->record(static_cast<std::uint64_t>(took.as_nanoseconds()), count);
  return took;
}

void CommandPipeline::account(CommandId id, base::Instant started, std::string_view reply,
                              Slot* slot) {
  if (reply.starts_with('-')) [[unlikely]] {
    ++server_.statistics.of(id).failed;
    count_error(slot == nullptr ? *charged_ : *slot->account, reply);
  }
  if (const base::Duration took = count_calls(id, started, 1, reply.size(), slot); is_slow(took)) {
    note_slow_command(server_, client_,
                      {.id = id,
                       .took = took,
                       .slot = slot == submitted_ ? nullptr : slot,
                       .current_request = request_.arguments()});
  }
}

}  // namespace ostraka::gateway::resp
