// A command of KeyspaceClient as a task, for work of several steps. Threads: one reactor.
#pragma once

#include "codec/etcd/command.h"
#include "codec/etcd/error.h"
#include "codec/etcd/messages.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/grpc/call.h"
#include "port/task/task.h"

#include <expected>
#include <string>
#include <utility>

namespace ostraka::gateway::etcd_api {

// A value, or the status with which the client's call fails.
template <typename T>
using CallResult = std::expected<T, grpc::Status>;

// An Outcome that owns its body.
struct CommandOutcome {
  grpc::Status status;
  etcd::Error error = etcd::Error::none;
  std::string body;

  [[nodiscard]] bool ok() const { return status.code == grpc::Code::ok; }

  template <typename Message>
  [[nodiscard]] CallResult<Message> unpack() const {
    if (!ok()) {
      return std::unexpected(status);
    }
    base::Result<Message> decoded = etcd::decode<Message>(body);
    if (!decoded.has_value()) {
      return std::unexpected(status_of_malformed_reply());
    }
    return *std::move(decoded);
  }
};

// If the task is cancelled, the command still runs.
port::Task<CommandOutcome> execute_command(KeyspaceClient* client, etcd::CommandKind kind,
                                           etcd::Caller caller, std::string request,
                                           ReadMode mode = ReadMode::linearizable);

}  // namespace ostraka::gateway::etcd_api
