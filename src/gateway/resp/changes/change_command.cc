#include "gateway/resp/changes/change_command.h"

#include "codec/changes/change_log.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/changes/stream_names.h"
#include "gateway/resp/changes/tasks.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/txn/transaction_plan.h"
#include "routing/changes/streams.h"
#include "routing/router/shard_client.h"

#include <utility>

namespace ostraka::gateway::resp {
namespace {

bool has_block_option(const CommandSpec& spec, Arguments args) {
  const Handler& handler = handler_of(spec.id);
  return handler.blocks_with != nullptr && handler.blocks_with(args);
}

bool is_in_transaction(const ClientState& client) {
  return client.transaction.active || client.open != nullptr;
}

std::unexpected<std::string> reject_read(const base::Error& error) {
  if (error.code == base::ErrorCode::deadline_exceeded) {
    return reject("TRYAGAIN the change stream is held back: " + error.context);
  }
  if (error.code == base::ErrorCode::not_found || error.code == base::ErrorCode::unsupported) {
    return reject("ERR " + error.context);
  }
  return reject(error_reply(error, Effect::read_only));
}

std::unexpected<std::string> reject_unblocked(Unblock how) {
  return reject(how == Unblock::as_error ? "UNBLOCKED client unblocked via CLIENT UNBLOCK" : "");
}

}  // namespace

ChangeCommand::ChangeCommand(ServerContext& server, Client client, const CommandSpec& spec,
                             Arguments args)
    : server_(server),
      client_(std::move(client)),
      spec_(spec),
      words_(args.begin(), args.end()),
      args_(words_.begin(), words_.end()),
      blocks_(has_block_option(spec, args) && !is_in_transaction(client_.state)) {}

void ChangeCommand::start() {
  if (std::exchange(is_started_, true)) {
    return;
  }
  began_ = now();
  tasks_.spawn(run(), [this](const Outcome& outcome) { finish(outcome); });
}

port::Task<ChangeCommand::Outcome> ChangeCommand::run() {
  OSTRAKA_CO_ASSIGN(const bool is_change_stream, co_await find_stream());
  if (!is_change_stream) {
    if (blocks_ && unblock_reason_.has_value()) {  // the client has gone, and must not block again
      co_return reject_unblocked(Unblock::as_timeout);
    }
    co_return std::nullopt;
  }
  OSTRAKA_CO_TRY(check_permissions());
  OSTRAKA_CO_TRY(encode_operation());
  const ChangeFunction function = change_function_of(spec_.id);
  if (function == nullptr) {
    co_return reject(
        "ERR '" + std::string(spec_.name) +
        "' does not work on a change stream, which is read-only and can only be read forwards");
  }
  co_return co_await function(this);
}

port::Task<ChangeResult<bool>> ChangeCommand::find_stream() {
  codec::CommandBuilder probe;
  const KeyPositions keys = key_positions(spec_, args_);
  for (std::size_t i = keys.first; i <= keys.last; i = keys.next(i)) {
    if (args_[i].starts_with(kChangeStreamPrefix)) {
      key_ = key_.empty() ? args_[i] : key_;
      probe.add({.code = codec::OpCode::type_of,
                 .keyspace = client_.state.database.keyspace,
                 .key = args_[i]});
    }
  }
  OSTRAKA_CO_ASSIGN(const std::string results, co_await ask(std::move(probe)));
  bool are_stored = true;
  codec::ResultReader types(results);
  for (codec::ResultValue type; types.take(type);) {
    are_stored = are_stored && type.kind == codec::ValueKind::integer &&
                 type.integer == static_cast<std::int64_t>(codec::DataType::stream);
  }
  if (are_stored) {
    co_return false;
  }
  base::Result<changes::Keyspace> keyspace =
      server_.options.changes->shards().named(key_.substr(kChangeStreamPrefix.size()));
  if (!keyspace.has_value()) {
    co_return without_stream(keyspace.error());
  }
  keyspace_ = *std::move(keyspace);
  if (keyspace_.declares_stream) {
    co_return true;
  }
  // The database is unsharded, or this node's copy of the directory may be stale.
  codec::CommandBuilder question;
  question.add(codec::ChangeLogStatusStep{.keyspace = keyspace_.id}.encode());
  OSTRAKA_CO_ASSIGN(const std::string answer, co_await ask(std::move(question)));
  const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(answer);
  if (!status.has_value()) {
    co_return reject(text::kBadResults);
  }
  if (status->setting_ms != 0) {  // a stream that only a standby needs is not offered
    co_return true;
  }
  co_return without_stream(
      {base::ErrorCode::not_found,
       "the keyspace has no change stream: enable it with 'ostraka keyspace alter " +
           keyspace_.name + " --changes 24h'"});
}

// A reader gets an error, because it would otherwise wait forever for a misspelt keyspace. XADD and
// transactions work as in releases without change streams.
ChangeResult<bool> ChangeCommand::without_stream(const base::Error& reason) const {
  if (!base::is_retryable(reason.code) &&
      (spec_.id == CommandId::xadd || is_in_transaction(client_.state))) {
    return false;
  }
  return reject_read(reason);
}

ChangeResult<void> ChangeCommand::encode_operation() {
  const KeyPositions keys = key_positions(spec_, args_);
  if (is_in_transaction(client_.state)) {
    return reject("ERR a change stream cannot be used in a transaction");
  }
  if (keys.first != keys.last) {
    return reject("ERR a change stream cannot be read together with other streams");
  }
  codec::CommandBuilder builder;
  Plan plan(builder);
  if (!handler_of(spec_.id).encode(make_encode_context(server_, client_.state, spec_.id), args_,
                                   plan)) {
    return reject(plan.error());
  }
  render_ = plan.render();
  encoded_ = builder.take();
  if (!codec::CommandReader(encoded_).next(operation_).value_or(false)) {
    return reject(text::kBadResults);
  }
  if (operation_.code == codec::OpCode::stream_refuse) {
    return reject(operation_.value);
  }
  return {};
}

ChangeResult<void> ChangeCommand::check_permissions() {
  std::string refusal = database_permission_error(server_, client_.state, keyspace_.database, key_);
  if (refusal.empty()) {
    refusal = permission_error(server_, client_.state, spec_, args_);
  }
  // Redis counts XREADGROUP as a read, but it takes changes away from the group's consumers.
  if (refusal.empty() && spec_.id == CommandId::xreadgroup) {
    refusal = key_permission_error(server_, client_.state, key_, /*reads=*/false, /*writes=*/true);
  }
  return reject_if(refusal);
}

ChangeResult<void> ChangeCommand::check_tag(codec::StreamId id) const {
  if (changes::tag_of(id).value_or(keyspace_.id_tag) == keyspace_.id_tag) {
    return {};
  }
  return reject_read({base::ErrorCode::history_diverged,
                      "the ID is from another cluster, or from before a restore; copy the database "
                      "again, or start at a time in milliseconds"});
}

port::Task<ChangeResult<>> ChangeCommand::ask(codec::CommandBuilder command) {
  const bool is_write = !command.is_read_only();
  base::Result<std::string> results = co_await router::ShardClient(server_.router)
                                          .call(std::move(command), now() + call_deadline());
  if (!results.has_value() && !is_write) {
    co_return reject(error_reply(results.error(), Effect::read_only));
  }
  co_return std::move(results);
}

port::Task<ChangeResult<Collected>> ChangeCommand::collect(ChangeQuery query) {
  OSTRAKA_CO_ASSIGN(std::optional<Collected> collected, co_await collect_if_retained(query));
  if (!collected.has_value()) {
    co_return reject_read({base::ErrorCode::cursor_too_old,
                           "copy the database again, or skip the gap by reading from 0"});
  }
  co_return *std::move(collected);
}

port::Task<ChangeResult<std::optional<Collected>>> ChangeCommand::collect_if_retained(
    ChangeQuery query) {
  OSTRAKA_ASSERT(reader_ == nullptr, "one query at a time");
  reader_ = server_.options.changes->open(keyspace_, query.start);
  if (!query.block_until.has_value()) {
    reader_->catch_up();
  }
  co_await port::yield();  // a series of queries must not keep other clients waiting
  const auto filled = co_await fill_batch(query);
  if (!filled.has_value()) {
    co_return reject_unblocked(*unblock_reason_);
  }
  const base::Result<changes::Progress>& progress = *filled;
  std::optional<Collected> collected;
  if (progress.has_value()) {
    for (changes::Event& event : batch_.events) {
      event.id_tag = keyspace_.id_tag;
    }
    collected = Collected{.batch = std::move(batch_),
                          .progress = *progress,
                          .position = *reader_->position(),
                          .oldest_cursor = reader_->oldest_cursor()};
  }
  batch_ = {};
  server_.options.changes->park(std::move(reader_));
  began_ = std::exchange(is_waiting_, false) ? now() : began_;
  if (!progress.has_value() && progress.error().code == base::ErrorCode::history_diverged) {
    co_return reject_read(
        {base::ErrorCode::history_diverged,
         "this cluster has not issued the ID, or was restarted from an older copy of its "
         "data; copy the database again"});
  }
  if (!progress.has_value() && progress.error().code != base::ErrorCode::cursor_too_old) {
    co_return reject_read(progress.error());
  }
  OSTRAKA_CO_TRY(check_permissions());  // they may have changed while the command was blocked
  co_return collected;
}

port::Task<std::optional<base::Result<changes::Progress>>> ChangeCommand::fill_batch(
    ChangeQuery query) {
  using changes::Progress;
  base::Instant gives_up_at = base::Instant::never();  // while shards keep the reader waiting
  bool must_confirm = query.block_until.has_value() && !query.is_poll;
  while (true) {
    const base::Result<Progress> progress = reader_->take(batch_, query.limits);
    const base::Instant time = now();
    const bool has_part = !batch_.events.empty() && query.accepts_part;
    if (!progress.has_value()) {
      co_return has_part ? Progress::full : progress;  // the next query meets the error again
    }
    const bool is_loading = *progress == Progress::loading;
    const bool is_empty = *progress == Progress::caught_up && batch_.events.empty();
    const bool blocks = is_empty && time < query.block_until.value_or(time);
    if (is_empty && !blocks && std::exchange(must_confirm, false)) {
      reader_->catch_up();  // a shard without a leader is silent too
      continue;
    }
    if (!is_loading && !blocks) {
      co_return progress;
    }
    gives_up_at =
        is_loading ? std::min(gives_up_at, time + call_deadline()) : base::Instant::never();
    if (time >= gives_up_at) {
      const auto blocker = reader_->holdup();
      co_return has_part
          ? base::Result<Progress>(Progress::full)
          : base::fail(base::ErrorCode::deadline_exceeded,
                       blocker.has_value() ? blocker->to_string() : "its shards are slow");
    }
    if (blocks) {
      is_waiting_ = true;
      client_.state.blocked = true;
      if (unblock_reason_.has_value()) {
        co_return std::nullopt;
      }
    }
    reader_->wait(tasks_.guard([this] { reader_progress_.notify_all(); }));
    co_await reader_progress_.wait(is_loading ? gives_up_at : *query.block_until);
  }
}

void ChangeCommand::unblock(Unblock how) {
  unblock_reason_ = how;
  if (is_waiting_) {
    tasks_.cancel();
    finish(reject_unblocked(how));
  }
}

void ChangeCommand::finish(const Outcome& outcome) {
  if (outcome.has_value() && outcome->has_value()) {
    client_.replies.on_served(render_, began_, base::ByteView(**outcome));
  } else if (outcome.has_value()) {
    std::exchange(client_.on_ordinary_key, nullptr)();
  } else if (const auto* const error = std::get_if<base::Error>(&outcome.error())) {
    client_.replies.on_served(render_, began_, std::unexpected(*error));
  } else {
    client_.state.transaction.dirty = client_.state.transaction.active;
    client_.replies.on_unblocked(std::get<std::string>(outcome.error()));
  }
}

std::size_t ChangeCommand::held_bytes() const {
  std::size_t bytes = batch_.bytes + (reader_ == nullptr ? 0 : reader_->held_bytes());
  for (const std::string& word : words_) {
    bytes += word.size();
  }
  return bytes;
}

}  // namespace ostraka::gateway::resp
