#include "gateway/resp/script/script_runner.h"

#include "base/assert.h"
#include "gateway/auth/users.h"
#include "gateway/resp/acl/command_catalog.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/pubsub/publishing.h"
#include "gateway/resp/script/idempotency_record.h"
#include "gateway/resp/script/script_answer.h"
#include "gateway/resp/script/script_client.h"
#include "gateway/resp/txn/reply_allowance.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// Commands of a transaction that run before it yields.
constexpr std::size_t kCommandsPerTurn = 256;
// More than a log entry takes, so a transaction on one shard fails as a whole.
constexpr std::size_t kTransactionAnswerBytesMax = std::size_t{128} << 20;
// Size of the cache of parsed permissions.
constexpr std::size_t kKnownPermissionsMax = 64;

bool is_cross_database_command(base::ByteView word) {
  constexpr std::array<std::string_view, 5> kNames{"select", "move", "copy", "swapdb", "flushall"};
  return std::ranges::any_of(kNames,
                             [word](auto name) { return equals_ignoring_case(word, name); });
}

// Checks the text between any two quotes; finding the actual string literals would need a parser.
bool quotes_cross_database_command(base::ByteView text) {
  for (const char quote : {'\'', '"'}) {
    for (std::size_t from = text.find(quote); from != base::ByteView::npos;) {
      const std::size_t to = text.find(quote, from + 1);
      if (is_cross_database_command(text.substr(from + 1, to - from - 1))) {
        return true;
      }
      from = to;
    }
  }
  return false;
}

std::optional<AddressKeyspace> address_keyspace_of(const ScriptRequest& request) {
  if (!request.is_from_keyspace_address || request.steps.empty()) {
    return std::nullopt;
  }
  return AddressKeyspace{
      .database = [number = request.steps.front().database.number] { return number; },
      .missing_error = "ERR the keyspace of this address does not exist"};
}

// The router that a script's commands see. It supplies the time and metadata, but runs no calls.
class TimeOfState final : public router::Router {
 public:
  explicit TimeOfState(std::function<router::Router&()> node) : node_(std::move(node)) {}

  std::unique_ptr<router::Session> open_session() override {
    OSTRAKA_UNREACHABLE("a script has its state");
  }
  void wait(router::Waiter& /*waiter*/) override { OSTRAKA_UNREACHABLE("a script never waits"); }
  void leave(router::Waiter& /*waiter*/) override { OSTRAKA_UNREACHABLE("a script never waits"); }
  base::WallTime log_time_now() override { return now; }
  bool has_transactions() override { return !has_one_database && node_().has_transactions(); }
  bool refuse_write() override { return false; }
  bool ready() const override { return true; }
  std::optional<router::Database> database(std::uint32_t number) const override {
    return node_().database(number);
  }
  bool knows_databases() const override { return node_().knows_databases(); }

  base::WallTime now;             // the log time of the script's entry
  bool has_one_database = false;  // the client uses a Redis Cluster address

 private:
  std::function<router::Router&()> node_;
};

}  // namespace

// A server context without connections, for the commands that scripts call.
class ScriptRunner::Shared {
 public:
  Shared(const Parts& parts, Options options)
      : interpreter(parts.interpreter),
        time(parts.router),
        memory_(parts.executor, options.memory_bytes_max),
        server{.executor = parts.executor,
               .router = time,
               .info = parts.info,
               .memory = memory_,
               .channels = options.channels == nullptr ? no_channels_ : *options.channels,
               .tracking = no_tracking_,
               .options = std::move(options),
               .statistics = {},
               .prng = base::Prng(0),
               .cursors = CursorCache(),
               .address = {},
               .draining = false,
               .visit_clients = [](const auto& /*visit*/) {}} {
    server.options.cluster = nullptr;  // each script request names its own database
    server.prng = base::Prng(server.options.seed);
  }

  port::Interpreter& interpreter;
  TimeOfState time;

  // Returns null for unrestricted permissions.
  std::shared_ptr<const auth::User> user_with(base::ByteView permissions) {
    if (permissions.empty()) {
      return nullptr;
    }
    auto found = known_permissions_.find(permissions);
    if (found == known_permissions_.end()) {
      if (known_permissions_.size() == kKnownPermissionsMax) {
        known_permissions_.clear();
      }
      auto user = std::make_shared<auth::User>();
      // A rule that this release does not know grants nothing.
      for (const base::ByteView rule : auth::permission_rules(permissions)) {
        static_cast<void>(auth::apply_rule(command_catalog(), *user, rule));
      }
      found = known_permissions_.emplace(permissions, std::move(user)).first;
    }
    return found->second;
  }

 private:
  ClientMemory memory_;
  Channels no_channels_;
  Tracking no_tracking_;
  std::map<std::string, std::shared_ptr<const auth::User>, std::less<>> known_permissions_;

 public:
  ServerContext server;
};

class ScriptRunner::Run final : public port::ScriptRun {
 public:
  Run(Shared& shared, std::string encoded, port::ScriptState& state)
      : shared_(shared),
        encoded_(std::move(encoded)),
        request_(decode_script_request(encoded_)),
        state_(state),
        client_(shared.server, state, request_.has_value() && request_->has_one_database,
                shared.user_with(request_.has_value() ? request_->permissions : base::ByteView())) {
  }

  bool advance() override {
    shared_.time.now = state_.log_time();
    client_.begin_turn();
    if (!request_.has_value()) {
      fail(request_.error());
      return true;
    }
    shared_.time.has_one_database = request_->has_one_database;
    shared_.server.options.keyspace = address_keyspace_of(*request_);
    if (!has_begun_ && !are_watched_keys_unchanged()) {
      return !client_.is_waiting();
    }
    if (!has_begun_ && request_->once.has_value() && !look_up_idempotency_key()) {
      return false;
    }
    has_begun_ = true;
    for (std::size_t done = 0; at_ < request_->steps.size(); ++done) {
      if (done == kCommandsPerTurn || (done > 0 && client_.is_turn_over()) ||
          !finish_step(request_->steps[at_])) {
        return false;
      }
      ++at_;
    }
    if (record_.has_value()) {
      record_->store_reply(answer_);
      if (client_.is_waiting()) {
        return false;
      }
    }
    if (client_.failure()) {
      fail(*client_.failure());
    } else {
      attach_messages(client_.published(), answer_);
    }
    return true;
  }

  std::string take_answer() override { return std::move(answer_); }

 private:
  void fail(const base::Error& error) {
    answer_.clear();
    std::string reply;
    codec::RespWriter(reply, codec::RespProtocol::resp2)
        .error(error_reply(error, Effect::read_only));
    if (request_.has_value() && request_->is_transaction) {
      begin_transaction_answer(TransactionOutcome::failed, answer_);
      append_transaction_reply(reply, answer_);
    } else {
      answer_ = std::move(reply);
    }
  }

  // Checks the watched keys. Returns false if the transaction has ended or must wait.
  bool are_watched_keys_unchanged() {
    if (!request_->is_transaction) {
      return true;
    }
    const bool are_unchanged = client_.are_unchanged(request_->watched);
    if (client_.failure()) {
      fail(*client_.failure());
    } else if (!client_.is_waiting()) {
      begin_transaction_answer(
          are_unchanged ? TransactionOutcome::done : TransactionOutcome::aborted, answer_);
    }
    return are_unchanged;
  }

  // Returns false while waiting. A known key ends the request with the reply of its first use.
  bool look_up_idempotency_key() {
    if (!record_.has_value()) {
      record_.emplace(*request_, client_,
                      shared_.server.options.connection.requests.bulk_bytes_max);
    }
    if (std::optional<std::string> reply = record_->find_reply(); reply.has_value()) {
      answer_ = *std::move(reply);
      at_ = request_->steps.size();
      record_.reset();
    }
    return !client_.is_waiting();
  }

  // Returns false if the step has paused.
  bool finish_step(const ScriptStep& step) {
    std::string reply;
    if (!step.is_script) {
      client_.run(step, request_->protocol, reply);
    } else {
      if (running_ == nullptr && !begin_script(step, reply)) {
        return take_reply(std::move(reply));
      }
      if (!running_->advance()) {
        return false;
      }
      reply = running_->take_answer();
      running_.reset();
    }
    return take_reply(std::move(reply));
  }

  // Returns false if the reply is not ready; the step is then replayed later.
  bool take_reply(std::string reply) {
    if (client_.is_waiting()) {
      return false;
    }
    if (request_->is_transaction) {
      const ScriptStep& step = request_->steps[at_];
      const CommandSpec* const spec = step.is_script ? nullptr : resolve_command(step.args);
      allowance_.keep(reply, 0, spec == nullptr || is_write(spec->id));
      append_transaction_reply(reply, answer_);
    } else {
      answer_ = std::move(reply);
    }
    return true;
  }

  // Returns false if `reply` has an error, or if the function's library has not arrived yet.
  bool begin_script(const ScriptStep& step, std::string& reply) {
    client_.begin(step);
    program_ = {.text = step.text,
                .digest = step.digest,
                .keys = step.key_arguments(),
                .arguments = step.script_arguments(),
                .form = request_->protocol == codec::RespProtocol::resp3 ? port::ReplyForm::resp3
                                                                         : port::ReplyForm::resp2};
    if (step.is_function) {
      const std::string error = client_.find_function(step, library_, function_);
      if (!error.empty()) {
        codec::RespWriter(reply, request_->protocol).error(error);
        return false;
      }
      program_.text = body_of(library_.code);
      program_.digest = library_.digest;
      program_.function = function_;
    }
    running_ = shared_.interpreter.begin(program_, client_);
    return true;
  }

  Shared& shared_;
  std::string encoded_;
  base::Result<ScriptRequest> request_;
  port::ScriptState& state_;
  ScriptClient client_;
  std::optional<IdempotencyRecord> record_;
  port::ScriptProgram program_;
  Library library_;       // of the function that runs
  std::string function_;  // its registered name
  std::size_t at_ = 0;    // the step that runs
  bool has_begun_ = false;
  std::string answer_;
  ReplyAllowance allowance_{kTransactionAnswerBytesMax};
  std::unique_ptr<port::ScriptRun> running_;  // declared last: it uses the other members
};

ScriptRunner::ScriptRunner(const Parts& parts, Options options)
    : shared_(std::make_unique<Shared>(parts, std::move(options))) {}

ScriptRunner::~ScriptRunner() = default;

std::unique_ptr<port::ScriptRun> ScriptRunner::begin(model::KeyspaceId /*keyspace*/,
                                                     base::ByteView script,
                                                     port::ScriptState& state) {
  return std::make_unique<Run>(*shared_, std::string(script), state);
}

bool ScriptRunner::names_other_keyspaces(base::ByteView script) const {
  const base::Result<ScriptRequest> request = decode_script_request(script);
  return request.has_value() && std::ranges::any_of(request->steps, [](const ScriptStep& step) {
           return quotes_cross_database_command(step.text) ||
                  std::ranges::any_of(step.args, is_cross_database_command);
         });
}

}  // namespace ostraka::gateway::resp
