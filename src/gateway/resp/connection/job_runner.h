// Runs the job of a connection (job.h): submits its calls one at a time, and paces a streamed reply
// (JobContext::next_chunk). No later request is parsed while a job runs.
//
// Threads: the server's reactor.
#pragma once

#include "gateway/resp/command/job.h"
#include "gateway/resp/connection/command_pipeline.h"
#include "gateway/resp/connection/connection_context.h"
#include "port/executor.h"
#include "port/task/task_group.h"

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

class JobRunner {
 public:
  JobRunner(const ConnectionContext& context, CommandPipeline& pipeline);
  ~JobRunner();
  JobRunner(const JobRunner&) = delete;
  JobRunner& operator=(const JobRunner&) = delete;

  [[nodiscard]] bool is_running() const { return job_ != nullptr; }
  // The slot of the running job.
  [[nodiscard]] Slot* slot() const { return slot_; }
  [[nodiscard]] base::Instant deadline() const { return deadline_; }
  [[nodiscard]] std::size_t held_bytes() const {
    return is_running() ? job_->argument_bytes + job_->context.held_bytes : 0;
  }

  void start(const CommandSpec& spec, JobFunction function, Arguments args);
  // For a job whose work bypasses the connection's session, which would keep the order. It begins
  // at the first call of start_if_first() after all earlier commands have finished.
  void start_in_turn(const CommandSpec& spec, JobFunction function, Arguments args);
  void start_if_first() {
    if (awaits_turn()) [[unlikely]] {
      take_turn();
    }
  }
  [[nodiscard]] bool awaits_turn() const { return is_running() && job_->deferred != nullptr; }

  // The call that completed last.
  [[nodiscard]] base::ByteView last_command() const;
  [[nodiscard]] const base::Result<std::string>& last_results() const;
  // Continues the job after a successful call.
  void resume();
  // Ends the job and answers with the error.
  void abandon(const base::Error& error);
  // Runs the job again from its request, in the new keyspace of a migrated database.
  void restart();

  // Once a streamed reply has begun, nothing else is sent on the connection.
  [[nodiscard]] bool has_long_reply() const { return pace_ != nullptr; }
  void drop_long_reply();

 private:
  class JobCall;

  // Allocated for each job, to keep idle connections small.
  struct RunningJob final : JobHost {
    RunningJob(JobRunner& owner, Arguments request);
    port::Completion<base::ByteView> submit() override;
    port::Completion<std::string*> next_chunk() override;
    port::Completion<base::ByteView> next_turn() override;

    JobRunner& runner;
    const std::vector<std::string> words;
    const std::vector<base::ByteView> args;
    std::size_t argument_bytes = 0;
    JobContext context;
    JobFunction deferred = nullptr;  // until its turn
    bool only_reads = false;  // the call that the job awaits; any other event may have an effect
    // The job's write may be applied, and the messages that go with it are not published yet.
    bool may_owe_messages = false;
    port::Completion<base::ByteView>::Callback on_results{{}};
    port::Completion<std::string*>::Callback on_chunk{{}};
    port::TaskGroup task;
  };

  void take_slot(const CommandSpec& spec);
  void take_turn();
  void spawn(JobFunction function, Arguments args);
  void run(JobFunction function);
  JobCall& job_call();
  void submit_call();
  void finish(const JobResult<>& result);
  void report_owed_messages();
  void resume_next_turn();
  void wait_for_next_chunk();
  void send_next_chunk();

  ServerContext& server_;
  ClientState& client_;
  ClientSocket& socket_;
  CurrentRequest& request_;
  ConnectionHost& host_;
  CommandPipeline& pipeline_;
  std::unique_ptr<RunningJob> job_;  // null: no job runs
  Slot* slot_ = nullptr;
  std::unique_ptr<JobCall> call_;
  base::Instant deadline_;
  std::unique_ptr<port::Timer> pace_;  // of a streamed reply
};

}  // namespace ostraka::gateway::resp
