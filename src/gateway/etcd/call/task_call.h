// The handler of a unary call of several steps. It runs a task, which returns the response or the
// failure, and is cancelled when the client cancels the call. Threads: one reactor.
#pragma once

#include "base/assert.h"
#include "codec/etcd/internal_messages.h"
#include "gateway/etcd/call/command_task.h"
#include "gateway/etcd/call/unary_call.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"

#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::gateway::etcd_api {

// Returns the result of TaskCall::encode_response().
using ResponseTask = port::Task<CallResult<std::string>>;

class TaskCall final : public UnaryCall {
 public:
  using Serve = std::function<ResponseTask(TaskCall*)>;

  TaskCall(Context& context, grpc::Call& call, Serve serve)
      : UnaryCall(context, call), serve_(std::move(serve)), tasks_(context.executor) {}

  using UnaryCall::call;
  using UnaryCall::context;

  template <typename Request>
  [[nodiscard]] CallResult<Request> parse_request() const {
    OSTRAKA_ASSERT(message_.has_value(), "the task parses its request before it first waits");
    base::Result<Request> decoded = etcd::decode<Request>(*message_);
    if (!decoded.has_value()) {
      return std::unexpected(status_of(etcd::Error::malformed));
    }
    return *std::move(decoded);
  }

  // Executes a command as the caller.
  template <typename Reply>
  port::Task<CallResult<Reply>> execute(etcd::CommandKind kind, std::string request,
                                        ReadMode mode = ReadMode::linearizable) {
    const CommandOutcome outcome =
        co_await execute_command(&context().client, kind, caller(), std::move(request), mode);
    co_return outcome.unpack<Reply>();
  }

  // For calls that the node answers by itself: checks the caller with check_user or check_admin,
  // and reads the store's status, which supplies the header. In the mode `replica`, a node with a
  // replica answers even without a leader.
  port::Task<CallResult<etcd::StoreStatus>> read_status(etcd::CommandKind check,
                                                        ReadMode mode = ReadMode::replica);

  // For a method that streams responses: sends one before the task's own, and then waits until the
  // client has read enough.
  port::Task<> send_part(std::string response);
  void on_writable() override { writable_.notify_all(); }

  // Also completes the header.
  template <typename Response>
  [[nodiscard]] std::string encode_response(Response response) const {
    context().complete_header(response.header);
    return etcd::encode(response);
  }

 private:
  void run(base::ByteView message) override;

  const Serve serve_;
  std::optional<base::ByteView> message_;  // during run()
  port::Condition writable_;
  port::TaskGroup tasks_;
};

}  // namespace ostraka::gateway::etcd_api
