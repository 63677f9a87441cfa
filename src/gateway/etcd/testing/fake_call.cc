#include "gateway/etcd/testing/fake_call.h"

#include <utility>

namespace ostraka::gateway::etcd_api::testing {

FakeCall::FakeCall(port::Executor& executor, Metadata metadata)
    : executor_(executor), metadata_(std::move(metadata)), later_(executor.make_timer([this] {
        deliver();
        if (status.has_value()) {
          handler_.reset();
        }
      })) {}

FakeCall::~FakeCall() = default;

void FakeCall::write(base::ByteView message) {
  unread_.emplace_back(std::string(message));
  deliver();
}

void FakeCall::half_close() {
  unread_.emplace_back(std::nullopt);
  deliver();
}

void FakeCall::set_writable(bool is_writable) {
  const bool was_writable = std::exchange(is_writable_, is_writable);
  if (is_writable && !was_writable && handler_ != nullptr && !status.has_value()) {
    handler_->on_writable();
  }
}

std::string_view FakeCall::metadata(std::string_view name) const {
  const auto found = metadata_.find(name);
  return found == metadata_.end() ? std::string_view() : found->second;
}

void FakeCall::send(base::ByteView message) {
  if (!status.has_value()) {
    responses.emplace_back(message);
  }
}

void FakeCall::set_paused(bool is_paused) {
  if (std::exchange(is_paused_, is_paused) && !is_paused) {
    later_->arm(executor_.now());
  }
}

void FakeCall::finish(const grpc::Status& final_status) {
  if (!status.has_value()) {
    status = final_status;
    later_->arm(executor_.now());
  }
}

void FakeCall::deliver() {
  while (!unread_.empty() && !is_paused_ && handler_ != nullptr && !status.has_value()) {
    const std::optional<std::string> message = std::move(unread_.front());
    unread_.pop_front();
    if (message.has_value()) {
      handler_->on_message(*message);
    } else {
      handler_->on_half_close();
    }
  }
}

}  // namespace ostraka::gateway::etcd_api::testing
