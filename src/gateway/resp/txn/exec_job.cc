// Optimistic EXEC, for a transaction with commands that compute from what they read (INCRBYFLOAT,
// HINCRBYFLOAT, MSETNX) or that change the connection (SELECT).
//
// The job reads the keys and their versions, computes the results in the gateway, and submits all
// writes as one command with read-set checks.
//
// Invariant: the writes apply atomically, and only if no watched key and no value used in a
// computation has changed.
//
// Failures:
// - A watched key has changed: EXEC replies null.
// - Another key in the read set has changed: the job retries, up to Options::attempts_max times.
// - A computation depends on a result that is unknown here: the transaction runs on the leader,
//   like a transaction with scripts (script/scripted_exec_job.cc).
// If the transaction does not run, the selected database is unchanged.
#include "base/assert.h"
#include "codec/command/result_value.h"
#include "codec/types/long_string.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/txn/transaction_plan.h"
#include "gateway/resp/types/string/float_text.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

using QualifiedKey = std::pair<model::KeyspaceId, std::string>;

// What a key holds at a point of the transaction.
struct KeyState {
  enum class Kind : std::uint8_t { absent, present, other_type, unknown };
  Kind kind = Kind::absent;
  std::string value = {};
  bool is_replaced = false;  // replaced by the transaction, so field reads are obsolete
};

constexpr std::string_view kDependent =
    "EXECABORT Transaction discarded: INCRBYFLOAT, HINCRBYFLOAT and MSETNX must not follow, on the "
    "same key, a command of the same transaction whose result is only known when it runs.";

class ComputedExecJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments /*words*/) override {
    queue_ = std::exchange(context.client.transaction.queue, {});
    context.client.transaction.clear();
    watched_ = std::exchange(context.client.watched, {});
    database_ = context.client.database;
    collect_keys(context.server);
    return ask(context);
  }

  void abandoned(JobContext& context) override { context.client.database = database_; }

  std::unique_ptr<Job> give_back(ClientState& client) override {
    if (at_leader_ != nullptr) {
      return at_leader_->give_back(client);
    }
    client.transaction.queue = std::move(queue_);
    client.watched = std::move(watched_);
    return make_computed_exec_job();
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    if (at_leader_ != nullptr) {
      return at_leader_->resume(context, results);
    }
    if (writing_) {
      return finish(context, results);
    }
    ResultReader reader(results);
    return compute(context, reader);
  }

  bool needs_latest() const override { return true; }

 private:
  // Collects the keys of computing commands and resolves each SELECT. This happens once, so that a
  // keyspace created or dropped between steps cannot redirect the writes.
  void collect_keys(const ServerContext& server) {
    SelectedDatabase database = database_;
    for (const QueuedCommand& queued : queue_) {
      if (queued.id == CommandId::select) {
        choices_.push_back(choose_database(server, queued.args[1]));
        database = choices_.back().value_or(database);
      } else if (handler_of(queued.id).is_computed) {
        const std::vector<base::ByteView> args = views_of(queued);
        const KeyPositions keys = key_positions(spec_of(queued.id), args);
        for (std::size_t i = keys.first; i <= keys.last; i = keys.next(i)) {
          versions_.try_emplace({database.keyspace, queued.args[i]});
        }
        if (queued.id == CommandId::hincrbyfloat) {
          fields_.try_emplace({{database.keyspace, queued.args[1]}, queued.args[2]});
        }
      }
    }
  }

  JobNext ask(JobContext& context) {
    writing_ = false;
    for (const WatchedKey& watched : watched_) {
      context.call.add(
          {.code = codec::OpCode::key_version, .keyspace = watched.keyspace, .key = watched.key});
    }
    for (const auto& [name, version] : versions_) {
      context.call.add(
          {.code = codec::OpCode::key_version, .keyspace = name.first, .key = name.second});
      context.call.add({.code = codec::OpCode::get, .keyspace = name.first, .key = name.second});
    }
    for (const auto& [field, state] : fields_) {
      add_field_read(field.first.first, field.first.second, field.second, context.call);
    }
    if (context.call.operation_count() > 0) {
      return JobNext::call;
    }
    ResultReader nothing({});
    return compute(context, nothing);
  }

  enum class Read : std::uint8_t { fine, watched_changed, malformed };

  Read take_values(ResultReader& results) {
    ResultValue version;
    ResultValue value;
    const auto next = [&results](ResultValue& into) {
      const auto more = results.next(into);
      return more.has_value() && *more;
    };
    for (const WatchedKey& watched : watched_) {
      if (!next(version)) {
        return Read::malformed;
      }
      if (version.integer != watched.version) {
        return Read::watched_changed;
      }
    }
    states_.clear();
    everything_unknown_ = false;
    for (auto& [name, known_version] : versions_) {
      if (!next(version) || !next(value)) {
        return Read::malformed;
      }
      known_version = version.integer;
      states_[name] = state_from(value);
    }
    for (auto& [field, state] : fields_) {
      if (!next(value)) {
        return Read::malformed;
      }
      state = state_from(value);
    }
    return Read::fine;
  }

  static KeyState state_from(const ResultValue& value) {
    if (codec::is_string_too_large(value)) {
      return {.kind = KeyState::Kind::present};  // like the empty string, it is not a number
    }
    if (value.kind == ValueKind::failure) {
      return {.kind = KeyState::Kind::other_type};
    }
    const bool present = value.kind == ValueKind::bytes;
    return {.kind = present ? KeyState::Kind::present : KeyState::Kind::absent,
            .value = std::string(value.bytes)};
  }

  JobNext compute(JobContext& context, ResultReader& results) {
    switch (take_values(results)) {
      case Read::malformed:
        context.reply.error(text::kBadResults);
        return JobNext::done;
      case Read::watched_changed:
        context.client.database = database_;
        context.reply.null_array();
        return JobNext::done;
      case Read::fine:
        break;
    }
    parts_ = {};
    parts_.watch_checks = add_watch_checks(watched_, context.call);
    for (const auto& [name, version] : versions_) {
      context.call.add({.code = codec::OpCode::check_version,
                        .keyspace = name.first,
                        .number = version,
                        .key = name.second});
      ++parts_.watch_checks;
    }
    context.client.database = database_;
    next_choice_ = 0;
    for (const QueuedCommand& queued : queue_) {
      if (!add_part(context, queued)) {
        static_cast<void>(context.call.take());
        context.client.database = database_;
        return hand_to_leader(context);
      }
    }
    add_writer_id(context.client, context.call);
    writing_ = true;
    return context.call.operation_count() > 0 ? JobNext::call : finish(context, {});
  }

  // Only executing the commands reveals what each leaves for the next, so the leader runs them.
  JobNext hand_to_leader(JobContext& context) {
    if (!has_collections(context.server)) {  // this cluster version has no scripts either
      context.reply.error(kDependent);
      return JobNext::done;
    }
    context.client.transaction.queue = std::exchange(queue_, {});
    context.client.watched = std::exchange(watched_, {});
    at_leader_ = make_scripted_exec_job();
    return at_leader_->start(context, {});
  }

  JobNext finish(JobContext& context, base::ByteView results) {
    std::string reply;
    codec::RespWriter writer(reply, context.reply.protocol());
    switch (render_transaction(parts_, results, writer, context.server)) {
      case ExecOutcome::done:
        context.reply.out().append(reply);
        break;
      case ExecOutcome::malformed:
        context.reply.error(text::kBadResults);
        break;
      case ExecOutcome::aborted:
        // The next read shows whether a watched key or another key in the read set has changed.
        if (++attempts_ < context.server.options.attempts_max) {
          return ask(context);
        }
        context.reply.error(text::kTooManyConflicts);
        break;
    }
    return JobNext::done;
  }

  // Returns false if a computing command depends on a value that is not known yet.
  bool add_part(JobContext& context, const QueuedCommand& queued) {
    const model::KeyspaceId keyspace = context.client.database.keyspace;
    if (queued.id == CommandId::select) {
      parts_.parts.push_back({.id = queued.id, .protocol = context.client.protocol});
      codec::RespWriter reply(parts_.parts.back().reply, context.client.protocol);
      select(choices_[next_choice_++], context.client, reply);
      return true;
    }
    if (queued.id == CommandId::incrbyfloat || queued.id == CommandId::hincrbyfloat) {
      return add_float(context, keyspace, queued);
    }
    if (queued.id == CommandId::msetnx) {
      return add_msetnx(context, keyspace, queued);
    }
    parts_.parts.push_back(plan_part(context.server, context.client, queued, context.call));
    if (parts_.parts.back().operations > 0 && is_write(queued.id)) {
      note_write(context.server, keyspace, queued);
    }
    return true;
  }

  bool add_float(JobContext& context, model::KeyspaceId keyspace, const QueuedCommand& queued) {
    const bool in_hash = queued.id == CommandId::hincrbyfloat;
    const QualifiedKey name{keyspace, queued.args[1]};
    KeyState& key = states_[name];
    KeyState& state = in_hash ? fields_[{name, queued.args[2]}] : key;
    if (everything_unknown_ || key.kind == KeyState::Kind::unknown ||
        (in_hash && key.is_replaced)) {
      return false;
    }
    TransactionPart& part = add_known_part(context, queued.id);
    codec::RespWriter reply(part.reply, part.protocol);
    const auto increment = parse_float(queued.args.back());
    if (in_hash && increment && std::isinf(*increment)) {
      reply.error(text::kInfinite);
      return true;
    }
    if (state.kind == KeyState::Kind::other_type && (increment || !in_hash)) {
      reply.error(text::kWrongType);
      return true;
    }
    const auto base = state.kind == KeyState::Kind::present ? parse_float(state.value)
                                                            : std::optional<long double>(0.0L);
    if (!base || !increment) {
      reply.error(in_hash && increment ? text::kNotFloatInHash : text::kNotFloat);
      return true;
    }
    const auto sum = add_floats(*base, *increment);
    if (!sum) {
      reply.error(text::kNotFinite);
      return true;
    }
    if (in_hash) {
      add_field_write(keyspace, name.second, queued.args[2], *sum, context.call);
      key = {.kind = KeyState::Kind::other_type};
    } else {
      context.call.add({.code = codec::OpCode::set,
                        .keyspace = keyspace,
                        .flags = codec::kSetKeepTtl,
                        .number2 = increment_event_reason(context.server),
                        .key = name.second,
                        .value = *sum});
    }
    part.operations = 1;
    reply.bulk(*sum);
    state = {.kind = KeyState::Kind::present, .value = *sum, .is_replaced = true};
    return true;
  }

  bool add_msetnx(JobContext& context, model::KeyspaceId keyspace, const QueuedCommand& queued) {
    bool any_present = false;
    for (std::size_t i = 1; i < queued.args.size(); i += 2) {
      const KeyState& state = states_[{keyspace, queued.args[i]}];
      if (everything_unknown_ || state.kind == KeyState::Kind::unknown) {
        return false;
      }
      any_present = any_present || state.kind != KeyState::Kind::absent;
    }
    TransactionPart& part = add_known_part(context, queued.id);
    codec::RespWriter reply(part.reply, part.protocol);
    const bool has_pairs = queued.args.size() % 2 == 1;
    if (!has_pairs) {
      reply.error(wrong_arity("msetnx"));
    } else if (any_present) {
      reply.integer(0);
    } else {
      Plan plan(context.call);
      const EncodeContext encode = make_encode_context(context.server, context.client, queued.id);
      const bool encoded = encode_mset(encode, views_of(queued), plan);
      OSTRAKA_ASSERT(encoded, "the arguments are pairs");
      part.operations = plan.operations();
      reply.integer(1);
      note_values(keyspace, queued, 1, 2);
    }
    return true;
  }

  TransactionPart& add_known_part(JobContext& context, CommandId id) {
    parts_.parts.push_back(
        {.id = id, .protocol = context.client.protocol, .render = Render::fixed});
    return parts_.parts.back();
  }

  // Records that each key (at 1, 1 + step, …) gets the value `offset` arguments after it.
  void note_values(model::KeyspaceId keyspace, const QueuedCommand& queued, std::size_t offset,
                   std::size_t step) {
    for (std::size_t i = 1; i + offset < queued.args.size(); i += step) {
      states_[{keyspace, queued.args[i]}] = {
          .kind = KeyState::Kind::present, .value = queued.args[i + offset], .is_replaced = true};
    }
  }

  void note_write(const ServerContext& server, model::KeyspaceId keyspace,
                  const QueuedCommand& queued) {
    const CommandId id = queued.id;
    const std::size_t args = queued.args.size();
    if ((id == CommandId::getset || id == CommandId::getdel) && has_collections(server)) {
      const KeyState::Kind before = states_[{keyspace, queued.args[1]}].kind;
      if (before == KeyState::Kind::other_type || before == KeyState::Kind::unknown) {
        return;  // the command fails, or may fail
      }
    }
    if (id == CommandId::mset) {
      note_values(keyspace, queued, 1, 2);
      return;
    }
    if (id == CommandId::getset || (id == CommandId::set && args == 3)) {
      note_values(keyspace, queued, 1, args);
      return;
    }
    if (id == CommandId::setex || id == CommandId::psetex) {
      note_values(keyspace, queued, 2, args);
      return;
    }
    // COPY may write into another database.
    everything_unknown_ = everything_unknown_ || id == CommandId::copy || id == CommandId::move ||
                          id == CommandId::flushdb || id == CommandId::flushall ||
                          id == CommandId::swapdb;
    const bool removes = id == CommandId::del || id == CommandId::unlink || id == CommandId::getdel;
    const KeyState after{.kind = removes ? KeyState::Kind::absent : KeyState::Kind::unknown,
                         .is_replaced = true};
    const KeyPositions keys = key_positions(spec_of(queued.id), views_of(queued));
    for (std::size_t i = keys.first; keys.first != 0 && i <= keys.last; i = keys.next(i)) {
      states_[{keyspace, queued.args[i]}] = after;
    }
  }

  std::vector<QueuedCommand> queue_;
  std::vector<WatchedKey> watched_;
  SelectedDatabase database_;
  std::vector<DatabaseChoice> choices_;  // of each SELECT
  std::size_t next_choice_ = 0;
  std::map<QualifiedKey, std::int64_t> versions_;
  std::map<QualifiedKey, KeyState> states_;
  std::map<std::pair<QualifiedKey, std::string>, KeyState> fields_;  // for HINCRBYFLOAT
  bool everything_unknown_ = false;
  TransactionParts parts_;
  std::unique_ptr<Job> at_leader_;  // once set, this job runs the transaction
  bool writing_ = false;
  std::uint32_t attempts_ = 0;
};

}  // namespace

std::unique_ptr<Job> make_computed_exec_job() { return std::make_unique<ComputedExecJob>(); }

}  // namespace ostraka::gateway::resp
