// SCRIPT LOAD, EXISTS, KILL and FLUSH, and EVALSHA of a script that is not in this node's cache.
// Loaded scripts are stored in the meta shard, so every node has them, even after a restart.
#include "base/digest/sha1.h"
#include "codec/command/result_value.h"
#include "codec/command/script_stop.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/pubsub/publishing.h"
#include "gateway/resp/script/script_cache.h"
#include "gateway/resp/script/script_header.h"
#include "gateway/resp/script/script_plan.h"
#include "gateway/resp/txn/transaction_plan.h"

#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

JobNext answer_error(JobContext& context, std::string_view error) {
  context.reply.error(error);
  return JobNext::done;
}

// The error reply if scripts are unavailable; otherwise empty.
std::string_view refusal_of_scripts(const ServerContext& server) {
  if (server.options.interpreter == nullptr) {
    return "ERR this node runs no scripts";
  }
  return has_collections(server) ? std::string_view() : version_error(server, text::kNoScripts);
}

class EvalshaJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    id_ = context.client.last_command;
    args_.assign(args.begin(), args.end());
    if (const std::string_view refusal = refusal_of_scripts(context.server); !refusal.empty()) {
      return answer_error(context, refusal);
    }
    digest_ = digest_from(args[1]);
    context.call.add({.code = OpCode::get, .keyspace = kScriptKeyspace, .key = digest_});
    return JobNext::call;
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    ResultReader reader(results);
    return running_ ? finish(context, reader) : run(context, reader);
  }

  bool needs_latest() const override { return true; }

 private:
  JobNext run(JobContext& context, ResultReader& results) {
    ResultValue script;
    if (!results.take(script)) {
      return answer_error(context, text::kBadResults);
    }
    if (script.kind == ValueKind::bytes) {
      context.server.scripts.put(digest_, script.bytes);
    }
    const std::vector<base::ByteView> args(args_.begin(), args_.end());
    Plan plan(context.call);
    if (!handler_of(id_).encode(make_encode_context(context.server, context.client, id_), args,
                                plan)) {
      return answer_error(context, plan.error());
    }
    running_ = true;
    return JobNext::call;
  }

  static JobNext finish(JobContext& context, ResultReader& results) {
    publish_attached(results, context.server.channels);
    if (!render_reply(Render::reply, 1, results, context.reply)) {
      context.reply.error(text::kBadResults);
    }
    return JobNext::done;
  }

  CommandId id_ = CommandId::evalsha;
  std::vector<std::string> args_;
  std::string digest_;
  bool running_ = false;
};

class ScriptLoadJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    ServerContext& server = context.server;
    if (const std::string_view refusal = refusal_of_scripts(server); !refusal.empty()) {
      return answer_error(context, refusal);
    }
    text_ = args[2];
    if (text_.size() > kScriptBytesMax) {
      return answer_error(context, text::kScriptTooLong);
    }
    const ScriptHeader header = read_script_header(text_);
    const std::string error =
        header.error.empty() ? server.options.interpreter->check(header.body) : header.error;
    if (!error.empty()) {
      return answer_error(context, error);
    }
    digest_ = base::sha1_hex(text_);
    context.call.add({.code = OpCode::exists, .keyspace = kScriptKeyspace, .key = digest_});
    context.call.add({.code = OpCode::count, .keyspace = kScriptKeyspace});
    return JobNext::call;
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    ResultReader reader(results);
    ResultValue present;
    if (!reader.take(present)) {
      return answer_error(context, text::kBadResults);
    }
    if (!storing_ && present.integer == 0) {
      ResultValue count;
      if (!reader.take(count) || count.kind != ValueKind::integer) {
        return answer_error(context, text::kBadResults);
      }
      if (count.integer >= kLoadedScriptsMax) {
        return answer_error(context, "ERR too many scripts are loaded: SCRIPT FLUSH forgets them");
      }
      storing_ = true;
      context.call.add(
          {.code = OpCode::set, .keyspace = kScriptKeyspace, .key = digest_, .value = text_});
      return JobNext::call;
    }
    context.server.scripts.put(digest_, text_);
    context.reply.bulk(digest_);
    return JobNext::done;
  }

  bool needs_latest() const override { return true; }

 private:
  std::string text_;
  std::string digest_;
  bool storing_ = false;
};

class ScriptExistsJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    if (const std::string_view refusal = refusal_of_scripts(context.server); !refusal.empty()) {
      return answer_error(context, refusal);
    }
    for (const base::ByteView word : args.subspan(2)) {
      const std::string digest = digest_from(word);
      is_known_.push_back(context.server.scripts.find(digest) != nullptr);
      context.call.add({.code = OpCode::exists, .keyspace = kScriptKeyspace, .key = digest});
    }
    return JobNext::call;
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    ResultReader reader(results);
    context.reply.array(is_known_.size());
    for (const bool known : is_known_) {
      ResultValue loaded;
      const bool fits = reader.take(loaded);
      context.reply.integer(known || (fits && loaded.integer != 0) ? 1 : 0);
    }
    return JobNext::done;
  }

  bool needs_latest() const override { return true; }

 private:
  std::vector<bool> is_known_;  // in this node's cache
};

class ScriptFlushJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    const bool fits =
        args.size() == 2 || (args.size() == 3 && (equals_ignoring_case(args[2], "sync") ||
                                                  equals_ignoring_case(args[2], "async")));
    if (!fits) {
      return answer_error(context, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    if (const std::string_view refusal = refusal_of_scripts(context.server); !refusal.empty()) {
      return answer_error(context, refusal);
    }
    context.call.add({.code = OpCode::flush_keyspace, .keyspace = kScriptKeyspace});
    return JobNext::call;
  }

  JobNext resume(JobContext& context, base::ByteView /*results*/) override {
    context.server.scripts.clear();
    context.reply.simple("OK");
    return JobNext::done;
  }
};

// Also FUNCTION KILL. A killed script has no effect, because none of its writes is in the log yet.
class ScriptKillJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments /*words*/) override {
    const bool is_killed = context.server.info.kill_scripts();
    if (is_killed || !refusal_of_scripts(context.server).empty()) {
      return answer(context, is_killed);
    }
    context.call.add(codec::script_stop(kScriptKeyspace));
    return JobNext::call;
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    ResultValue killed;
    return answer(context, ResultReader(results).take(killed) &&
                               killed.kind == ValueKind::integer && killed.integer == 1);
  }

  bool needs_latest() const override { return true; }

 private:
  static JobNext answer(JobContext& context, bool is_killed) {
    if (!is_killed) {
      return answer_error(context, text::kNoScriptRuns);
    }
    context.reply.simple("OK");
    return JobNext::done;
  }
};

}  // namespace

std::unique_ptr<Job> make_evalsha_job() { return std::make_unique<EvalshaJob>(); }
std::unique_ptr<Job> make_script_load_job() { return std::make_unique<ScriptLoadJob>(); }
std::unique_ptr<Job> make_script_exists_job() { return std::make_unique<ScriptExistsJob>(); }
std::unique_ptr<Job> make_script_kill_job() { return std::make_unique<ScriptKillJob>(); }
std::unique_ptr<Job> make_script_flush_job() { return std::make_unique<ScriptFlushJob>(); }

}  // namespace ostraka::gateway::resp
