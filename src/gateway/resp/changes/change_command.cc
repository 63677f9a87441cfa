#include "gateway/resp/changes/change_command.h"

#include "codec/changes/change_log.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/changes/stream_names.h"
#include "gateway/resp/changes/tasks.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/txn/transaction_plan.h"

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

}  // namespace

ChangeCommand::ChangeCommand(ServerContext& server, Client client, const CommandSpec& spec,
                             Arguments args)
    : server_(server),
      client_(std::move(client)),
      spec_(spec),
      words_(args.begin(), args.end()),
      args_(words_.begin(), words_.end()),
      blocks_(has_block_option(spec, args) && !is_in_transaction(client_.state)),
      calls_(std::make_unique<router::CallbackClient>(server.executor, server.router)) {}

void ChangeCommand::start() {
  if (std::exchange(is_started_, true)) {
    return;
  }
  began_ = now();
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
  ask(std::move(probe), [this](base::ByteView results) { on_key_types(results); });
}

void ChangeCommand::on_key_types(base::ByteView results) {
  bool are_stored = true;
  codec::ResultReader types(results);
  for (codec::ResultValue type; types.take(type);) {
    are_stored = are_stored && type.kind == codec::ValueKind::integer &&
                 type.integer == static_cast<std::int64_t>(codec::DataType::stream);
  }
  if (are_stored) {
    use_ordinary_key();
    return;
  }
  base::Result<changes::Keyspace> keyspace =
      server_.options.changes->shards().named(key_.substr(kChangeStreamPrefix.size()));
  if (!keyspace.has_value()) {
    on_no_stream(keyspace.error());
    return;
  }
  keyspace_ = *std::move(keyspace);
  if (keyspace_.declares_stream) {
    on_stream_found();
    return;
  }
  // The database is unsharded, or this node's copy of the directory may be stale.
  codec::CommandBuilder question;
  question.add(codec::ChangeLogStatusStep{.keyspace = keyspace_.id}.encode());
  ask(std::move(question), [this](base::ByteView answer) {
    const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(answer);
    if (!status.has_value()) {
      fail(text::kBadResults);
    } else if (status->setting_ms != 0) {  // a stream that only a standby needs is not offered
      on_stream_found();
    } else {
      on_no_stream({base::ErrorCode::not_found,
                    "the keyspace has no change stream: enable it with 'ostraka keyspace alter " +
                        keyspace_.name + " --changes 24h'"});
    }
  });
}

// A reader gets an error, because it would otherwise wait forever for a misspelt keyspace. XADD and
// transactions work as in releases without change streams.
void ChangeCommand::on_no_stream(const base::Error& reason) {
  if (!base::is_retryable(reason.code) &&
      (spec_.id == CommandId::xadd || is_in_transaction(client_.state))) {
    use_ordinary_key();
  } else {
    fail_with(reason);
  }
}

void ChangeCommand::on_stream_found() {
  if (!check_permissions()) {
    return;
  }
  const KeyPositions keys = key_positions(spec_, args_);
  if (is_in_transaction(client_.state)) {
    fail("ERR a change stream cannot be used in a transaction");
    return;
  }
  if (keys.first != keys.last) {
    fail("ERR a change stream cannot be read together with other streams");
    return;
  }
  codec::CommandBuilder builder;
  Plan plan(builder);
  if (!handler_of(spec_.id).encode(make_encode_context(server_, client_.state, spec_.id), args_,
                                   plan)) {
    fail(plan.error());
    return;
  }
  render_ = plan.render();
  encoded_ = builder.take();
  if (!codec::CommandReader(encoded_).next(operation_).value_or(false)) {
    fail(text::kBadResults);
  } else if (operation_.code == codec::OpCode::stream_refuse) {
    fail(operation_.value);
  } else if (task_ = make_change_task(*this); task_ == nullptr) {
    fail("ERR '" + std::string(spec_.name) +
         "' does not work on a change stream, which is read-only and can only be read forwards");
  } else {
    task_->start();
  }
}

bool ChangeCommand::check_permissions() {
  std::string refusal = database_permission_error(server_, client_.state, keyspace_.database, key_);
  if (refusal.empty()) {
    refusal = permission_error(server_, client_.state, spec_, args_);
  }
  // Redis counts XREADGROUP as a read, but it takes changes away from the group's consumers.
  if (refusal.empty() && spec_.id == CommandId::xreadgroup) {
    refusal = key_permission_error(server_, client_.state, key_, /*reads=*/false, /*writes=*/true);
  }
  if (!refusal.empty()) {
    fail(refusal);
  }
  return refusal.empty();
}

void ChangeCommand::ask(codec::CommandBuilder command,
                        std::move_only_function<void(base::ByteView)> then) {
  const bool is_write = !command.is_read_only();
  calls_->ask(
      std::move(command), now() + call_deadline(),
      [this, is_write, next = std::move(then)](const base::Result<std::string>& results) mutable {
        const std::shared_ptr<ChangeCommand> self = shared_from_this();
        if (results.has_value()) {
          next(*results);
        } else if (is_write) {  // the outcome may be unknown
          release();
          client_.replies.on_served(render_, began_, std::unexpected(results.error()));
        } else {
          fail(error_reply(results.error(), Effect::read_only));
        }
      });
}

void ChangeCommand::collect(const ChangeQuery& query,
                            std::move_only_function<void(Collected)> then) {
  collect_if_retained(
      query, [this, next = std::move(then)](std::optional<Collected> collected) mutable {
        collected.has_value()
            ? next(*std::move(collected))
            : fail_with({base::ErrorCode::cursor_too_old,
                         "copy the database again, or skip the gap by reading from 0"});
      });
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the callback owns its closure

void ChangeCommand::collect_if_retained(
    const ChangeQuery& query, std::move_only_function<void(std::optional<Collected>)> then) {
  if (collector_ == nullptr) {
    collector_ =
        std::make_shared<Collector>(server_.executor, *server_.options.changes, call_deadline());
  }
  auto done = [this, next = std::move(then)](base::Result<Collected> collected) mutable {
    const std::shared_ptr<ChangeCommand> self = shared_from_this();
    began_ = std::exchange(is_waiting_, false) ? now() : began_;
    if (!collected.has_value() && collected.error().code == base::ErrorCode::history_diverged) {
      fail_with({base::ErrorCode::history_diverged,
                 "this cluster has not issued the ID, or was restarted from an older copy of its "
                 "data; copy the database again"});
    } else if (!collected.has_value() &&
               collected.error().code != base::ErrorCode::cursor_too_old) {
      fail_with(collected.error());
    } else if (check_permissions()) {  // they may have changed while the command was blocked
      next(collected.has_value() ? std::optional(*std::move(collected)) : std::nullopt);
    }
  };
  collector_->collect(keyspace_, query,
                      {.on_blocked = [this] { on_blocked(); }, .done = std::move(done)});
}

void ChangeCommand::on_blocked() {
  is_waiting_ = true;
  client_.state.blocked = true;
  if (unblock_reason_.has_value()) {
    unblock(*unblock_reason_);
  }
}

void ChangeCommand::unblock(Unblock how) {
  const std::shared_ptr<ChangeCommand> self = shared_from_this();
  unblock_reason_ = how;
  if (is_waiting_) {
    fail(how == Unblock::as_error ? "UNBLOCKED client unblocked via CLIENT UNBLOCK" : "");
  }
}

void ChangeCommand::use_ordinary_key() {
  if (blocks_ && unblock_reason_.has_value()) {  // the client has gone, and must not block again
    fail({});
    return;
  }
  release();
  client_.on_ordinary_key();
}

void ChangeCommand::reply(base::ByteView results) {
  release();
  client_.replies.on_served(render_, began_, results);
}

void ChangeCommand::fail(std::string_view error) {
  release();
  client_.state.transaction.dirty = client_.state.transaction.active;
  client_.replies.on_unblocked(error);
}

void ChangeCommand::fail_with(const base::Error& error) {
  if (error.code == base::ErrorCode::deadline_exceeded) {
    fail("TRYAGAIN the change stream is held back: " + error.context);
  } else if (error.code == base::ErrorCode::not_found ||
             error.code == base::ErrorCode::unsupported) {
    fail("ERR " + error.context);
  } else {
    fail(error_reply(error, Effect::read_only));
  }
}

void ChangeCommand::abandon() { release(); }

// No callback runs afterwards. The task stays, because it may be on the call stack.
void ChangeCommand::release() {
  calls_.reset();
  collector_.reset();
}

std::size_t ChangeCommand::held_bytes() const {
  std::size_t bytes = collector_ == nullptr ? 0 : collector_->held_bytes();
  for (const std::string& word : words_) {
    bytes += word.size();
  }
  return bytes;
}

}  // namespace ostraka::gateway::resp
