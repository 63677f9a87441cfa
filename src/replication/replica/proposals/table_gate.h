// Admits the commands of a shard with shared storage to its proposal queue.
//
// Entries apply in order, so an entry that waits for the object store would stop all later writes
// and all linearizable reads of the shard. A command therefore waits here until the leader has its
// data. If the store fails, or the unflushed data is at its limit, a command that only reports the
// error takes its place (codec/command/store_failure.h). A session's later commands wait behind it,
// so routers ask for the data before they send a command (routing/router/forward/held_writes.h).
//
// Threads: the shard's reactor. Limits: Options::proposal_bytes_max of waiting commands.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "port/cold_read.h"
#include "replication/replica/driver/driver.h"
#include "replication/replica/listener.h"
#include "replication/replica/options.h"
#include "replication/replica/proposals/proposal_queue.h"
#include "storage/kv/state_machine.h"

#include <cstddef>
#include <list>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::replica {

class TableGate {
 public:
  struct Environment {
    model::ShardId shard;
    Driver& driver;
    kv::StateMachine& state_machine;
    ProposalQueue& queue;
    const Options& options;
    port::EngineCache* engine_cache;
  };
  explicit TableGate(const Environment& environment) : env_(environment) {}

  void set_sessions(SessionListener* sessions) { sessions_ = sessions; }
  // As Replica::set_backlog_error().
  void set_backlog_error(std::optional<base::Error> error) { backlog_error_ = std::move(error); }
  // As ProposalQueue::add_commands().
  [[nodiscard]] base::Status add_commands(model::SessionId session, model::Serial first_serial,
                                          model::Serial acknowledged,
                                          std::span<const base::ByteView> commands);
  // Refuses the waiting commands with `code`.
  void end_leadership(base::ErrorCode code);
  [[nodiscard]] bool is_idle() const { return waiting_.empty(); }

 private:
  struct Batch {
    model::SessionId session;
    model::Serial first_serial;
    model::Serial acknowledged;
    std::vector<std::string> commands;
    std::size_t bytes = 0;
    port::ColdRead cold = {};
    std::size_t fetched = 0;  // the first commands, which have their data or their error
  };

  [[nodiscard]] bool is_ready(std::span<const base::ByteView> commands);
  [[nodiscard]] std::optional<base::Error> error_for(base::ByteView command);
  // Returns true once the batch's commands can be proposed.
  bool fetch(Batch& batch);
  void release(model::SessionId session);
  void refuse(const Batch& batch, base::ErrorCode code);

  Environment env_;
  SessionListener* sessions_ = nullptr;
  std::optional<base::Error> backlog_error_;
  std::map<model::SessionId, std::list<Batch>> waiting_;
  std::size_t waiting_bytes_ = 0;
};

}  // namespace ostraka::replica
