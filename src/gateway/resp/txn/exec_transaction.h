// The queued transaction that an EXEC job takes from its client.
#pragma once

#include "gateway/resp/command/job.h"
#include "gateway/resp/connection/client_state.h"

#include <cstddef>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {

// Must exist whenever the job waits. A failed call undoes the transaction's SELECT commands, and a
// restart runs `retry` on the same transaction.
struct ExecTransaction {
  ExecTransaction(JobContext* job, JobFunction retry)
      : queue(std::exchange(job->client.transaction.queue, {})),
        watched(std::exchange(job->client.watched, {})),
        database(job->client.database),
        bytes(job->client.transaction.bytes) {
    job->held_bytes = bytes;  // the queue stays in the client memory budget
    job->client.transaction.clear();
    job->needs_latest = true;
    job->on_failure = [this, job] { job->client.database = database; };
    job->on_restart = [this, job, retry] {
      give_back(job->client);
      return retry;
    };
  }
  ExecTransaction(const ExecTransaction&) = delete;
  ExecTransaction& operator=(const ExecTransaction&) = delete;
  ~ExecTransaction() = default;

  void give_back(ClientState& client) {
    client.transaction.queue = std::exchange(queue, {});
    client.transaction.bytes = bytes;
    client.watched = std::exchange(watched, {});
  }

  std::vector<QueuedCommand> queue;
  std::vector<WatchedKey> watched;
  const SelectedDatabase database;  // selected before the transaction
  const std::size_t bytes;          // of the queue
};

}  // namespace ostraka::gateway::resp
