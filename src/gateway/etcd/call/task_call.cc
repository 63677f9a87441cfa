#include "gateway/etcd/call/task_call.h"

namespace ostraka::gateway::etcd_api {

void TaskCall::run(base::ByteView message) {
  message_ = message;
  tasks_.spawn(serve_(this), [this](const CallResult<std::string>& response) {
    response.has_value() ? respond_encoded(*response) : fail(response.error());
  });
  message_.reset();
}

port::Task<> TaskCall::send_part(std::string response) {
  call().send(response);
  co_await port::yield();
  while (!call().is_writable()) {
    co_await writable_.wait();
  }
}

port::Task<CallResult<etcd::StoreStatus>> TaskCall::read_status(etcd::CommandKind check,
                                                                ReadMode mode) {
  CommandOutcome checked = co_await execute_command(&context().client, check, caller(), {}, mode);
  if (checked.error != etcd::Error::none && mode == ReadMode::replica &&
      context().host.has_leader()) {
    mode = ReadMode::leader;  // the local replica may not know a user that was just added
    checked = co_await execute_command(&context().client, check, caller(), {}, mode);
  }
  if (!checked.ok()) {
    co_return std::unexpected(checked.status);
  }
  OSTRAKA_CO_ASSIGN(auto status,
                    co_await execute<etcd::StoreStatus>(etcd::CommandKind::status, {}, mode));
  status.header.revision = context().client.highest_revision();  // the replica may be behind
  co_return status;
}

}  // namespace ostraka::gateway::etcd_api
