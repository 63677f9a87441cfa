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
// - Another key in the read set has changed, or a computation depends on a result that is unknown
//   here: the transaction runs on the leader, like a transaction with scripts
//   (script/scripted_exec_job.cc).
// If the transaction does not run, neither do its local commands, such as SELECT or CLIENT KILL.
#include "base/assert.h"
#include "codec/command/result_value.h"
#include "codec/types/long_string.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/pubsub/publishing.h"
#include "gateway/resp/script/leader_job.h"
#include "gateway/resp/server/cluster_wide_commands.h"
#include "gateway/resp/txn/exec_transaction.h"
#include "gateway/resp/txn/reply_allowance.h"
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

// The read set of a transaction, and the writes that follow from its values.
class ComputedTransaction {
 public:
  enum class Read : std::uint8_t { fine, watched_changed, malformed };

  // Collects the keys of computing commands and resolves each SELECT. This happens once, so that a
  // keyspace created or dropped between steps cannot redirect the writes.
  ComputedTransaction(const ServerContext& server, const ExecTransaction& txn) : txn_(txn) {
    SelectedDatabase database = txn_.database;
    for (const QueuedCommand& queued : txn_.queue) {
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

  void add_reads(JobContext* job) const {
    for (const WatchedKey& watched : txn_.watched) {
      job->call.add({.code = codec::OpCode::key_version,
                     .keyspace = watched.keyspace,
                     .number = watched.version,
                     .key = watched.key});
    }
    for (const auto& [name, version] : versions_) {
      job->call.add(
          {.code = codec::OpCode::key_version, .keyspace = name.first, .key = name.second});
      job->call.add({.code = codec::OpCode::get, .keyspace = name.first, .key = name.second});
    }
    for (const auto& [field, state] : fields_) {
      add_field_read(field.first.first, field.first.second, field.second, job->call);
    }
  }

  Read take_values(ResultReader& results) {
    ResultValue version;
    ResultValue value;
    const auto next = [&results](ResultValue& into) {
      const auto more = results.next(into);
      return more.has_value() && *more;
    };
    for (const WatchedKey& watched : txn_.watched) {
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

  // Returns false, and adds nothing, if a command depends on a result that is unknown here.
  bool add_writes(JobContext* job) {
    parts_ = {};
    parts_.watch_checks = add_watch_checks(txn_.watched, job->call);
    for (const auto& [name, version] : versions_) {
      job->call.add({.code = codec::OpCode::check_version,
                     .keyspace = name.first,
                     .number = version,
                     .key = name.second});
      ++parts_.watch_checks;
    }
    job->client.database = txn_.database;
    next_choice_ = 0;
    for (const QueuedCommand& queued : txn_.queue) {
      if (!add_part(job, queued)) {
        static_cast<void>(job->call.take());
        job->client.database = txn_.database;
        return false;
      }
    }
    add_writer_id(job->client, job->call);
    return true;
  }

  // Local commands cannot be undone, so they run after the commit. Each command gets the database
  // and the protocol that the commands before it have selected.
  port::Task<> run_local_commands(JobContext* job) {
    ClientState& client = job->client;
    client.database = txn_.database;
    auto choice = choices_.begin();
    ReplyAllowance allowance(kLocalRepliesBytesMax);
    for (std::size_t i = 0; i < txn_.queue.size(); ++i) {
      const QueuedCommand& queued = txn_.queue[i];
      TransactionPart& part = parts_.parts[i];
      part.protocol = client.protocol;
      codec::RespWriter reply(part.reply, part.protocol);
      if (queued.id == CommandId::select) {
        select(*choice++, client, reply);
      } else if (handler_of(queued.id).local != nullptr && part.published.empty()) {
        LocalContext local{.server = job->server, .client = client};
        const std::vector<base::ByteView> args = views_of(queued);
        if (spans_cluster(job->server, queued.id, args)) {
          part.reply = co_await answer_across_cluster(job, queued.id, args);
        } else {
          allowance.answer_locally(local, queued.id, args, part.reply);
        }
      }
    }
  }

  [[nodiscard]] TransactionParts& parts() { return parts_; }

 private:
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

  // Returns false if a computing command depends on a value that is not known yet.
  bool add_part(JobContext* job, const QueuedCommand& queued) {
    const model::KeyspaceId keyspace = job->client.database.keyspace;
    if (queued.id == CommandId::select) {
      job->client.database = choices_[next_choice_++].value_or(job->client.database);
    }
    if (queued.id == CommandId::incrbyfloat || queued.id == CommandId::hincrbyfloat) {
      return add_float(job, keyspace, queued);
    }
    if (queued.id == CommandId::msetnx) {
      return add_msetnx(job, keyspace, queued);
    }
    parts_.parts.push_back(plan_part(job->server, job->client, queued, job->call));
    if (parts_.parts.back().operations > 0 && is_write(queued.id)) {
      note_write(job->server, keyspace, queued);
    }
    return true;
  }

  bool add_float(JobContext* job, model::KeyspaceId keyspace, const QueuedCommand& queued) {
    const bool in_hash = queued.id == CommandId::hincrbyfloat;
    const QualifiedKey name{keyspace, queued.args[1]};
    KeyState& key = states_[name];
    KeyState& state = in_hash ? fields_[{name, queued.args[2]}] : key;
    if (everything_unknown_ || key.kind == KeyState::Kind::unknown ||
        (in_hash && key.is_replaced)) {
      return false;
    }
    TransactionPart& part = add_known_part(job, queued.id);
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
      add_field_write(keyspace, name.second, queued.args[2], *sum, job->call);
      key = {.kind = KeyState::Kind::other_type};
    } else {
      job->call.add({.code = codec::OpCode::set,
                     .keyspace = keyspace,
                     .flags = codec::kSetKeepTtl,
                     .number2 = increment_event_reason(job->server),
                     .key = name.second,
                     .value = *sum});
    }
    part.operations = 1;
    reply.bulk(*sum);
    state = {.kind = KeyState::Kind::present, .value = *sum, .is_replaced = true};
    return true;
  }

  bool add_msetnx(JobContext* job, model::KeyspaceId keyspace, const QueuedCommand& queued) {
    bool any_present = false;
    for (std::size_t i = 1; i < queued.args.size(); i += 2) {
      const KeyState& state = states_[{keyspace, queued.args[i]}];
      if (everything_unknown_ || state.kind == KeyState::Kind::unknown) {
        return false;
      }
      any_present = any_present || state.kind != KeyState::Kind::absent;
    }
    TransactionPart& part = add_known_part(job, queued.id);
    codec::RespWriter reply(part.reply, part.protocol);
    const bool has_pairs = queued.args.size() % 2 == 1;
    if (!has_pairs) {
      reply.error(wrong_arity("msetnx"));
    } else if (any_present) {
      reply.integer(0);
    } else {
      Plan plan(job->call);
      const EncodeContext encode = make_encode_context(job->server, job->client, queued.id);
      const bool encoded = encode_mset(encode, views_of(queued), plan);
      OSTRAKA_ASSERT(encoded, "the arguments are pairs");
      part.operations = plan.operations();
      reply.integer(1);
      note_values(keyspace, queued, 1, 2);
    }
    return true;
  }

  TransactionPart& add_known_part(JobContext* job, CommandId id) {
    parts_.parts.push_back({.id = id, .protocol = job->client.protocol, .render = Render::fixed});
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

  const ExecTransaction& txn_;
  std::vector<DatabaseChoice> choices_;  // of each SELECT
  std::size_t next_choice_ = 0;
  std::map<QualifiedKey, std::int64_t> versions_;
  std::map<QualifiedKey, KeyState> states_;
  std::map<std::pair<QualifiedKey, std::string>, KeyState> fields_;  // for HINCRBYFLOAT
  bool everything_unknown_ = false;
  TransactionParts parts_;
};

port::Task<base::ByteView> submit_unless_empty(JobContext* job) {
  if (job->call.operation_count() == 0) {
    co_return {};
  }
  co_return co_await job->submit();
}

}  // namespace

JobTask<> run_computed_exec(JobContext* job, Arguments args) {
  using Read = ComputedTransaction::Read;
  ExecTransaction txn(job, run_computed_exec);
  ComputedTransaction computed(job->server, txn);
  std::uint32_t attempts = 0;
  do {
    computed.add_reads(job);
    ResultReader values(co_await submit_unless_empty(job));
    switch (computed.take_values(values)) {
      case Read::malformed:
        co_return reject(text::kBadResults);
      case Read::watched_changed:
        job->reply.null_array();
        co_return {};
      case Read::fine:
        break;
    }
    if ((attempts > 0 && can_finish_at_leader(job)) || !computed.add_writes(job)) {
      if (!has_collections(job->server)) {  // this cluster version has no scripts either
        co_return reject(kDependent);
      }
      // The leader sees what each command leaves for the next, and no other write comes between.
      txn.give_back(job->client);
      co_return co_await run_scripted_exec(job, args);
    }
    job->has_messages = std::ranges::any_of(
        txn.queue, [](const QueuedCommand& queued) { return publishes(queued.id); });
    const std::string results(co_await submit_unless_empty(job));  // the job may wait again
    if (ResultReader checks(results);
        read_watch_checks(computed.parts(), checks) == ExecOutcome::done) {
      co_await computed.run_local_commands(job);
    }
    std::string reply;
    codec::RespWriter writer(reply, job->reply.protocol());
    switch (render_transaction(computed.parts(), results, writer, job->server)) {
      case ExecOutcome::done:
        job->reply.out().append(reply);
        co_return {};
      case ExecOutcome::malformed:
        job->client.database = txn.database;
        co_return reject(text::kBadResults);
      case ExecOutcome::aborted:
        // The next read shows whether a watched key or another key in the read set has changed.
        job->client.database = txn.database;
        break;
    }
  } while (++attempts < job->server.options.attempts_max);
  co_return reject(text::kTooManyConflicts);
}

}  // namespace ostraka::gateway::resp
