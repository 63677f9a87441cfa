// EXEC of a transaction with scripts. All commands except local commands go to the leader as one
// script request. Scripts that are not in this node's cache are looked up first.
#include "codec/command/result_value.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/pubsub/publishing.h"
#include "gateway/resp/script/script_answer.h"
#include "gateway/resp/script/script_cache.h"
#include "gateway/resp/script/script_plan.h"
#include "gateway/resp/txn/transaction_plan.h"

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

class ScriptedExecJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments /*words*/) override {
    queue_ = std::exchange(context.client.transaction.queue, {});
    context.client.transaction.clear();
    watched_ = std::exchange(context.client.watched, {});
    database_ = context.client.database;
    known_.resize(queue_.size());
    return prepare(context);
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    ResultReader reader(results);
    if (running_) {
      return finish(context, reader);
    }
    if (loading_ != nullptr) {
      return load(context, results) == JobNext::call ? JobNext::call : prepare(context);
    }
    for (const std::string& digest : unseen_) {
      ResultValue script;
      if (reader.take(script) && script.kind == ValueKind::bytes) {
        context.server.scripts.put(digest, script.bytes);
      }
    }
    return run(context);
  }

  void abandoned(JobContext& context) override { context.client.database = database_; }
  std::unique_ptr<Job> give_back(ClientState& client) override {
    client.transaction.queue = std::move(queue_);
    client.watched = std::move(watched_);
    return make_scripted_exec_job();
  }
  bool needs_latest() const override { return true; }

 private:
  // A reply that is known before the leader answers; empty if the leader supplies it.
  using KnownReply = std::string;

  // SCRIPT LOAD runs before the transaction. It changes no key, so an abort does not matter.
  JobNext prepare(JobContext& context) {
    while (prepared_ < queue_.size()) {
      if (queue_[prepared_].id != CommandId::script_load) {
        ++prepared_;
      } else if (load(context, {}) == JobNext::call) {
        return JobNext::call;
      }
    }
    for (const QueuedCommand& queued : queue_) {
      if (!is_evalsha(queued.id)) {
        continue;
      }
      if (std::string digest = digest_from(queued.args[1]);
          context.server.scripts.find(digest) == nullptr) {
        unseen_.insert(std::move(digest));
      }
    }
    for (const std::string& digest : unseen_) {
      context.call.add({.code = codec::OpCode::get, .keyspace = kScriptKeyspace, .key = digest});
    }
    return unseen_.empty() ? run(context) : JobNext::call;
  }

  // Advances the current SCRIPT LOAD.
  JobNext load(JobContext& context, base::ByteView results) {
    codec::RespWriter reply(known_[prepared_], context.client.protocol);
    JobContext own{
        .server = context.server, .client = context.client, .call = context.call, .reply = reply};
    const bool begins = loading_ == nullptr;
    if (begins) {
      loading_ = make_script_load_job();
    }
    const JobNext next =
        begins ? loading_->start(own, views_of(queue_[prepared_])) : loading_->resume(own, results);
    if (next == JobNext::done) {
      loading_.reset();
      ++prepared_;
    }
    return next;
  }

  // Commands that change the connection or the node wait until the transaction has committed.
  // SELECT runs at once, because later commands need it, and is undone on an abort.
  static bool is_answered_last(const QueuedCommand& queued) {
    return handler_of(queued.id).local != nullptr && !publishes(queued.id) &&
           queued.id != CommandId::select;
  }

  JobNext run(JobContext& context) {
    running_ = true;
    const std::string permissions = script_permissions(context.server, context.client.user.get());
    ScriptRequest request{.protocol = context.client.protocol,
                          .has_one_database = context.server.options.cluster != nullptr,
                          .is_transaction = true,
                          .permissions = permissions};
    for (const WatchedKey& watched : watched_) {
      request.watched.push_back(
          {.keyspace = watched.keyspace, .version = watched.version, .key = watched.key});
      note_place(watched.keyspace, watched.key);
    }
    for (std::size_t i = 0; i < queue_.size(); ++i) {
      if (known_[i].empty() && !is_answered_last(queue_[i])) {
        known_[i] = add_step(context, queue_[i], request);
      }
    }
    steps_ = request.steps.size();
    const SelectedDatabase& first = steps_ == 0 ? database_ : request.steps.front().database;
    const std::string encoded = encode_script_request(request);
    context.call.add({.code = codec::OpCode::run_script,
                      .keyspace = place_ ? place_->first : first.keyspace,
                      .number = writer_of(context.client),
                      .key = place_ ? place_->second : base::ByteView(),
                      .key2 = keys_named_in(context.server, request),
                      .value = encoded});
    return JobNext::call;
  }

  KnownReply add_step(JobContext& context, const QueuedCommand& queued, ScriptRequest& request) {
    KnownReply known;
    codec::RespWriter reply(known, context.client.protocol);
    args_.push_back(views_of(queued));
    const std::vector<base::ByteView>& args = args_.back();
    if (queued.id == CommandId::select) {
      LocalContext local{.server = context.server, .client = context.client};
      handler_of(queued.id).local(local, args, reply);
      return known;
    }
    ScriptStep step;
    step.args = args;
    if (runs_script(queued.id)) {
      PlannedScript planned = plan_script(context.server, queued.id, args, digests_.emplace_back());
      if (!planned.error.empty()) {
        reply.error(planned.error);
        return known;
      }
      step = std::move(planned.step);
      if (is_evalsha(queued.id)) {
        // Copied, because a later EVAL may evict the text from the cache.
        step.text = texts_.try_emplace(digests_.back(), step.text).first->second;
      } else if (!step.is_function) {
        context.server.scripts.put(digests_.back(), args[1]);
      }
    }
    step.database = context.client.database;
    const KeyPositions keys = key_positions(spec_of(queued.id), args);
    if (keys.first != 0) {
      note_place(step.database.keyspace, args[keys.first]);
    }
    request.steps.push_back(std::move(step));
    return known;
  }

  // The first key selects the shard that runs the transaction if all keys are colocated.
  void note_place(model::KeyspaceId keyspace, base::ByteView key) {
    if (!place_) {
      place_ = {keyspace, key};
    }
  }

  JobNext finish(JobContext& context, ResultReader& results) {
    ResultValue value;
    const bool has_value = results.take(value);
    if (has_value && value.kind == ValueKind::failure) {
      return undo(context, failure_reply(static_cast<codec::Failure>(value.integer)));
    }
    const auto answer =
        has_value && value.kind == ValueKind::bytes
            ? read_transaction_answer(detach_messages(value.bytes, &context.server.channels))
            : std::nullopt;
    if (!answer) {
      return undo(context, text::kBadResults);
    }
    if (answer->outcome == TransactionOutcome::aborted) {
      context.client.database = database_;
      context.reply.null_array();
      return JobNext::done;
    }
    const bool failed = answer->outcome == TransactionOutcome::failed;
    if (answer->replies.size() != (failed ? 1 : steps_)) {
      return undo(context, text::kBadResults);
    }
    if (failed) {
      context.client.database = database_;
      context.reply.out().append(answer->replies.front());
      return JobNext::done;
    }
    context.reply.array(known_.size());
    auto reply = answer->replies.begin();
    for (std::size_t i = 0; i < queue_.size(); ++i) {
      KnownReply& known = known_[i];
      if (is_answered_last(queue_[i])) {
        LocalContext local{.server = context.server, .client = context.client};
        codec::RespWriter own(known, context.client.protocol);
        handler_of(queue_[i].id).local(local, views_of(queue_[i]), own);
      }
      const bool is_step = known.empty() && !is_answered_last(queue_[i]);
      const base::ByteView text = is_step ? *reply++ : base::ByteView(known);
      context.server.statistics.count_error(text);
      context.reply.out().append(text);
    }
    return JobNext::done;
  }

  // Restores the selected database if the transaction does not run.
  JobNext undo(JobContext& context, std::string_view error) const {
    context.client.database = database_;
    context.reply.error(error);
    return JobNext::done;
  }

  std::vector<QueuedCommand> queue_;
  std::vector<WatchedKey> watched_;
  SelectedDatabase database_;
  std::size_t prepared_ = 0;                  // index into the queue
  std::unique_ptr<Job> loading_;              // the SCRIPT LOAD at that index
  std::set<std::string> unseen_;              // uncached digests to look up
  std::map<std::string, std::string> texts_;  // for EVALSHA, by digest
  std::deque<std::vector<base::ByteView>> args_;
  std::deque<std::string> digests_;
  std::vector<KnownReply> known_;
  std::optional<std::pair<model::KeyspaceId, base::ByteView>> place_;
  std::size_t steps_ = 0;  // commands that the leader answers
  bool running_ = false;
};

}  // namespace

std::unique_ptr<Job> make_scripted_exec_job() { return std::make_unique<ScriptedExecJob>(); }

}  // namespace ostraka::gateway::resp
