// Both ends of a call for unit tests, without a transport.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "codec/etcd/messages.h"
#include "gateway/grpc/call.h"
#include "port/executor.h"

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::etcd_api::testing {

using Metadata = std::map<std::string, std::string, std::less<>>;

class FakeCall final : public grpc::Call {
 public:
  FakeCall(port::Executor& executor, Metadata metadata);
  ~FakeCall() override;

  // The client's end. Messages wait while the handler has paused the call.
  void start(const grpc::Method& method) { handler_ = method.start(*this); }
  void write(base::ByteView message);
  void half_close();
  void set_writable(bool is_writable);
  void cancel() { handler_.reset(); }
  [[nodiscard]] bool is_paused() const { return is_paused_; }

  // Decodes and removes the responses so far.
  template <typename Response>
  [[nodiscard]] std::vector<Response> take() {
    std::vector<Response> decoded;
    decoded.reserve(responses.size());
    for (const std::string& response : responses) {
      decoded.push_back(etcd::decode<Response>(response).value());
    }
    responses.clear();
    return decoded;
  }

  std::string certificate_name;  // the result of common_name()
  std::vector<std::string> responses;
  std::optional<grpc::Status> status;  // set when the call has finished

  // The handler's end.
  [[nodiscard]] std::string_view metadata(std::string_view name) const override;
  [[nodiscard]] std::string_view common_name() const override { return certificate_name; }
  [[nodiscard]] base::Instant deadline() const override { return base::Instant::never(); }
  void send(base::ByteView message) override;
  [[nodiscard]] bool is_writable() const override { return is_writable_; }
  void set_paused(bool is_paused) override;
  void finish(const grpc::Status& final_status) override;

 private:
  void deliver();

  port::Executor& executor_;
  Metadata metadata_;
  std::deque<std::optional<std::string>> unread_;  // nullopt: the half-close
  bool is_paused_ = false;
  bool is_writable_ = true;
  std::unique_ptr<port::Timer> later_;  // resumes delivery, and destroys a finished handler
  std::unique_ptr<grpc::CallHandler> handler_;
};

}  // namespace ostraka::gateway::etcd_api::testing
