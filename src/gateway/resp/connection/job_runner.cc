#include "gateway/resp/connection/job_runner.h"

#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/connection/watched_keys.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/pubsub/publishing.h"

#include <utility>

namespace ostraka::gateway::resp {
namespace {

// No further chunk is produced while the client has this much unread output.
constexpr std::size_t kUntakenBytesMax = std::size_t{1} << 20;
// Leaves about half of the reactor's time for other work.
constexpr base::Duration kChunkInterval = base::Duration::milliseconds(1);

// Their time grows with the data, so the deadline applies to each step.
bool scans_all_keys(CommandId id) {
  return id == CommandId::keys || id == CommandId::dbsize || id == CommandId::info ||
         id == CommandId::cluster_countkeysinslot || id == CommandId::cluster_getkeysinslot;
}

}  // namespace

// The completion only stores the results. The job continues in a separate turn, so that no call is
// submitted from within the completion of another call.
class JobRunner::JobCall final : public router::Call {
 public:
  explicit JobCall(JobRunner& runner) : runner_(runner) {}

  void complete(const base::Result<base::ByteView>& results) override {
    if (results.has_value()) {
      results_ = std::string(*results);
    } else {
      results_ = std::unexpected(results.error());
    }
    if (!results.has_value() && !is_answer_lost(results, true)) {
      if (runner_.job_ != nullptr) {
        runner_.job_->may_owe_messages = false;
      }
    } else if (!results.has_value() && !read_only) {
      runner_.server_.pause.note_unknown_outcome();
    }
    if (!runner_.socket_.is_open()) {
      return;
    }
    if (!results.has_value()) {
      runner_.client_.note_failure(*this, results.error());
    }
    if (runner_.client_.has_session()) {
      follow_session(runner_.server_, runner_.client_, *this, results);
    }
    runner_.resume_next_turn();
  }
  void clear() { results_ = std::string(); }
  [[nodiscard]] const base::Result<std::string>& results() const { return results_; }

 private:
  JobRunner& runner_;
  base::Result<std::string> results_;
};

JobRunner::RunningJob::RunningJob(JobRunner& owner, Arguments request)
    : runner(owner),
      words(request.begin(), request.end()),
      args(words.begin(), words.end()),
      context{.host = *this,
              .id = owner.slot_->id,
              .server = owner.server_,
              .client = owner.client_,
              .call = owner.pipeline_.builder(),
              .reply = codec::RespWriter(owner.slot_->reply, owner.slot_->protocol)},
      task(owner.server_.executor) {
  for (const std::string& word : words) {
    argument_bytes += sizeof(std::string) + sizeof(base::ByteView) + word.size();
  }
}

port::Completion<base::ByteView> JobRunner::RunningJob::submit() {
  return port::completion<base::ByteView>([this](auto done) {
    on_results = std::move(done);
    only_reads = context.call.is_read_only();
    runner.submit_call();
  });
}

port::Completion<std::string*> JobRunner::RunningJob::next_chunk() {
  OSTRAKA_ASSERT(context.client.close_after_reply, "a streamed reply is the last one");
  return port::completion<std::string*>([this](auto done) {
    on_chunk = std::move(done);
    runner.wait_for_next_chunk();
  });
}

port::Completion<base::ByteView> JobRunner::RunningJob::next_turn() {
  return port::completion<base::ByteView>([this](auto done) {
    on_results = std::move(done);
    runner.job_call().clear();
    runner.resume_next_turn();
  });
}

JobRunner::JobRunner(const ConnectionContext& context, CommandPipeline& pipeline)
    : server_(context.server),
      client_(context.client),
      socket_(context.socket),
      request_(context.request),
      host_(context.host),
      pipeline_(pipeline) {}

JobRunner::~JobRunner() { report_owed_messages(); }

void JobRunner::report_owed_messages() {
  if (job_ != nullptr && std::exchange(job_->may_owe_messages, false)) {
    server_.channels.publish_gap(kGapOfPublishers);
  }
}

base::ByteView JobRunner::last_command() const { return call_->command.view(); }

const base::Result<std::string>& JobRunner::last_results() const { return call_->results(); }

void JobRunner::start(const CommandSpec& spec, JobFunction function, Arguments args) {
  take_slot(spec);
  spawn(function, args);
}

void JobRunner::start_in_turn(const CommandSpec& spec, JobFunction function, Arguments args) {
  take_slot(spec);
  job_ = std::make_unique<RunningJob>(*this, args);
  job_->deferred = function;
  take_turn();
}

void JobRunner::take_turn() {
  if (pipeline_.slots().is_first(*slot_)) {
    run(std::exchange(job_->deferred, nullptr));
  }
}

void JobRunner::take_slot(const CommandSpec& spec) {
  OSTRAKA_ASSERT(!is_running(), "no request is parsed while a job runs");
  Slot& slot = pipeline_.begin_slot(spec.id);
  slot.started = server_.executor.now();
  slot.request.keep(request_.bytes, request_.arguments());
  slot.account->begin_flight(slot.flight);
  slot_ = &slot;
  deadline_ = slot.started + server_.options.call_deadline;
}

void JobRunner::spawn(JobFunction function, Arguments args) {
  job_ = std::make_unique<RunningJob>(*this, args);
  run(function);
}

void JobRunner::run(JobFunction function) {
  job_->task.spawn(function(&job_->context, job_->args),
                   [this](const JobResult<>& result) { finish(result); });
}

JobRunner::JobCall& JobRunner::job_call() {
  if (call_ == nullptr) {
    call_ = std::make_unique<JobCall>(*this);
  }
  return *call_;
}

void JobRunner::submit_call() {
  const JobContext& job = job_->context;
  JobCall& call = job_call();
  call.read_only = pipeline_.builder().is_read_only();
  call.command = base::Buffer::take(pipeline_.builder().take());
  call.consistency = job.needs_latest ? router::Consistency() : client_.consistency;
  call.deadline = deadline_;
  call.began = slot_->started;
  job_->may_owe_messages = !call.read_only && (job.has_messages || may_carry_messages(call));
  client_.note_last(slot_->id, call);
  if (slot_->id == CommandId::ostraka_commit) {  // the call is a placeholder for the commit
    client_.last.read_only = !client_.open->may_have_written();
    client_.last.is_of_snapshot = client_.open->is_snapshot();
  }
  (job.bypasses_interactive_txn ? pipeline_.session() : pipeline_.session_for(slot_->id))
      .submit(call);
}

void JobRunner::finish(const JobResult<>& result) {
  if (!result.has_value()) {
    job_->context.reply.error(result.error());
  }
  Slot& slot = *slot_;
  pipeline_.account(slot.id, slot.started, slot.reply, &slot);
  slot.done = true;
  job_.reset();
  slot_ = nullptr;
  request_.parser.set_unauthenticated(!client_.authenticated);
  pipeline_.take_finished();
}

void JobRunner::resume_next_turn() {
  server_.executor.post([weak = host_.weak_from_this()] {
    if (const auto connection = weak.lock(); connection != nullptr) {
      connection->resume_job();
    }
  });
}

void JobRunner::resume() {
  if (scans_all_keys(slot_->id)) {
    deadline_ = server_.executor.now() + server_.options.call_deadline;
  }
  job_->only_reads = false;
  job_->on_results(*call_->results());
}

void JobRunner::abandon(const base::Error& error) {
  report_owed_messages();
  slot_->is_parked = false;
  if (job_->context.on_failure != nullptr) {
    job_->context.on_failure();
  }
  finish(reject(error_reply(error, job_->only_reads ? Effect::read_only : Effect::may_write)));
}

// Restarting is safe, because only the last call of a job writes to a database.
void JobRunner::restart() {
  Slot& slot = *slot_;
  slot.reply.clear();
  JobContext& job = job_->context;
  if (job.on_failure != nullptr) {
    job.on_failure();
  }
  const JobFunction function =
      job.on_restart != nullptr ? job.on_restart() : handler_of(slot.id).job;
  client_.database = current_database(server_, client_.database);
  codec::RespRequestParser request(server_.options.connection.requests);
  static_cast<void>(request.parse(slot.request.raw_request()));  // parsed successfully before
  if (slot.id == CommandId::exec && abort_if_watched_key_moved(server_, client_)) {
    job.reply.null_array();
    finish({});
  } else {
    spawn(function, request.arguments());
  }
}

void JobRunner::wait_for_next_chunk() {
  if (pace_ == nullptr) {
    pace_ = server_.executor.make_timer([this] { send_next_chunk(); });
  }
  pace_->arm(server_.executor.now() + kChunkInterval);
}

void JobRunner::send_next_chunk() {
  Slot& slot = *slot_;
  if (!pipeline_.slots().is_first(slot) || socket_.pending_bytes() > kUntakenBytesMax) {
    wait_for_next_chunk();
    return;
  }
  socket_.note_large_reply();
  job_->on_chunk(&pipeline_.output());
  host_.flush();
  host_.close_if_requested();
}

// Destroys the job at once, because the connection may outlive the data that the job reads.
void JobRunner::drop_long_reply() {
  if (has_long_reply()) {
    pace_->disarm();
    report_owed_messages();
    job_.reset();
  }
}

}  // namespace ostraka::gateway::resp
