// The base class for the handler of a call with one request.
//
// It checks the size of the request and identifies the caller before run(). The handler is
// destroyed when the client cancels, which cancels the callback of its command, so callbacks may
// capture `this`. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "codec/etcd/command.h"
#include "codec/etcd/error.h"
#include "codec/etcd/messages.h"
#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/keyspace_client.h"
#include "gateway/etcd/call/pending.h"
#include "gateway/grpc/call.h"

#include <utility>

namespace ostraka::gateway::etcd_api {

class UnaryCall : public grpc::CallHandler {
 public:
  UnaryCall(Context& context, grpc::Call& call) : context_(context), call_(call) {}

  void on_message(base::ByteView message) final;

 protected:
  // Must lead to respond() or fail(). The view is valid only until it returns.
  virtual void run(base::ByteView message) = 0;

  // Fails the call and returns false if the client's message is malformed.
  template <typename Message>
  [[nodiscard]] bool parse(base::ByteView bytes, Message& message) {
    base::Result<Message> decoded = etcd::decode<Message>(bytes);
    if (!decoded.has_value()) {
      fail_malformed_request();
      return false;
    }
    message = *std::move(decoded);
    return true;
  }

  // Fails the call and returns false unless the command succeeded.
  template <typename Message>
  [[nodiscard]] bool unpack(const Outcome& outcome, Message& message) {
    if (!outcome.ok()) {
      fail(outcome.status);
      return false;
    }
    base::Result<Message> decoded = etcd::decode<Message>(outcome.body);
    if (!decoded.has_value()) {
      fail_malformed_reply();
      return false;
    }
    message = *std::move(decoded);
    return true;
  }

  // Sends a command as caller(). It cancels the callback of the previous command.
  void send(etcd::CommandKind kind, base::ByteView request, KeyspaceClient::OnOutcome on_outcome,
            ReadMode mode = ReadMode::linearizable);

  // Sends a command whose reply is the response of the call.
  template <typename Response>
  void forward(etcd::CommandKind kind, base::ByteView request,
               ReadMode mode = ReadMode::linearizable) {
    send(
        kind, request,
        [this](const Outcome& outcome) {
          if (Response response; unpack(outcome, response)) {
            respond(response);
          }
        },
        mode);
  }

  // Completes the header, sends the response and ends the call.
  template <typename Response>
  void respond(Response& response) {
    context_.complete_header(response.header);
    respond_encoded(etcd::encode(response));
  }
  void respond_encoded(base::ByteView response);
  void fail(const grpc::Status& status);
  void fail(etcd::Error error) { fail(status_of(error)); }

  [[nodiscard]] Context& context() const { return context_; }
  [[nodiscard]] grpc::Call& call() const { return call_; }
  [[nodiscard]] const etcd::Caller& caller() const { return caller_; }

 private:
  void fail_malformed_request();
  void fail_malformed_reply();

  Context& context_;
  grpc::Call& call_;
  etcd::Caller caller_;
  Pending command_;
};

// A call that is exactly one command.
template <typename Request, typename Response>
class ForwardedCall final : public UnaryCall {
 public:
  ForwardedCall(Context& context, grpc::Call& call, etcd::CommandKind kind)
      : UnaryCall(context, call), kind_(kind) {}

 private:
  void run(base::ByteView message) override {
    if (Request request; parse(message, request)) {
      if constexpr (requires { request.user + request.role; }) {
        call().set_target(request.user + " " + request.role);
      } else if constexpr (requires { request.name + request.role; }) {
        call().set_target(request.name + " " + request.role);
      } else if constexpr (requires { call().set_target(request.name); }) {
        call().set_target(request.name);
      } else if constexpr (requires { call().set_target(request.role); }) {
        call().set_target(request.role);
      }
      forward<Response>(kind_, etcd::encode(request));
    }
  }

  etcd::CommandKind kind_;
};

}  // namespace ostraka::gateway::etcd_api
