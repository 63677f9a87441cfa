// Runs a pipeline that the socket's reactor has grouped by shard (shard_groups.h), with one call
// for each shard and one slot for all replies. Design: docs/design/0044.
//
// Invariant: the connection has nothing else in flight, and takes no request until every group has
// been answered. Groups share no key, so the commands of a refused group can be resent one by one
// without changing the order of any key.
//
// Failures:
// - Anything but a quick, plain result *expands* the pipeline into one ordinary slot per request.
// - A shard refuses its group, or a read fails: the group's slots are submitted with their original
//   deadline. One locked, moved or oversized key therefore fails no other command.
// - A write has an unknown outcome, or the deadline has passed: each slot of the group gets the
//   error.
//
// Threads: the server's reactor. Close the session before destroying this object.
#pragma once

#include "gateway/resp/connection/command_pipeline.h"
#include "gateway/resp/connection/connection_context.h"
#include "gateway/resp/prepared/shard_groups.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

class GroupedPipeline {
 public:
  GroupedPipeline(const ConnectionContext& context, CommandPipeline& pipeline);

  // Called after each pipeline. Returns the boundaries by which the scanner should group the next
  // pipelines, or null.
  [[nodiscard]] std::shared_ptr<const router::ShardBoundaries> boundaries_for_scanner();
  // Starts the pipeline that begins with the current request, which has passed all checks, and
  // extends that request to the whole pipeline. False: the requests must run one by one.
  [[nodiscard]] bool start(CommandId id);
  [[nodiscard]] bool is_running() const { return unfinished_ > 0; }
  // The client does not wait for its replies, so grouping would delay its next requests.
  void back_off();
  // Passes the results that have arrived to ordinary slots.
  void finish_answered();

 private:
  struct GroupCall final : router::Call {
    explicit GroupCall(GroupedPipeline& pipeline) : owner(pipeline) {}
    void complete(const base::Result<base::ByteView>& results) override {
      owner.on_answer(*this, results);
    }

    GroupedPipeline& owner;
    std::optional<base::Result<std::string>> answer;  // until it has been passed on
    std::vector<Slot*> slots;                         // once the pipeline is expanded
  };

  [[nodiscard]] std::shared_ptr<const router::ShardBoundaries> usable_boundaries() const;
  void note_writes() const;
  void on_answer(GroupCall& call, const base::Result<base::ByteView>& results);
  [[nodiscard]] bool reply_to_all();
  void expand();
  void finish(GroupCall& call);

  ServerContext& server_;
  ClientState& client_;
  const ClientSocket& socket_;
  CurrentRequest& request_;
  ConnectionHost& host_;
  CommandPipeline& pipeline_;
  ShardGroups groups_;
  std::deque<GroupCall> calls_;  // by group; reused
  Slot* shared_slot_ = nullptr;  // null once the pipeline is expanded
  std::size_t unanswered_ = 0;   // groups
  std::size_t unfinished_ = 0;
  std::uint32_t backoff_ = 0;  // in pipelines
  std::uint32_t pipelines_to_skip_ = 0;
  std::unique_ptr<port::Timer> finish_timer_;  // the router expects no call within a completion
};

}  // namespace ostraka::gateway::resp
