// The life of a call, whatever its encoding: it starts the service's handler, buffers incomplete
// and paused input, enforces the time limits, and destroys the handler outside its own callbacks.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "gateway/grpc/call.h"
#include "gateway/grpc/internal/byte_queue.h"
#include "gateway/grpc/internal/context.h"
#include "gateway/grpc/internal/exchange.h"
#include "gateway/grpc/internal/grpc_wire.h"

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace ostraka::gateway::grpc {

class ServerCall : public Call, public ExchangeHandler, private Waiter {
 public:
  ServerCall(Exchange& exchange, const ServedMethod& method);
  ~ServerCall() override;

  // Starts the handler, or refuses the call.
  void start();

  [[nodiscard]] std::string_view metadata(std::string_view name) const override {
    return exchange_.head().find(name);
  }
  [[nodiscard]] std::string_view common_name() const final;
  [[nodiscard]] std::string peer_address() const final;
  void set_target(std::string_view target) final { target_ = target; }
  [[nodiscard]] base::Instant deadline() const final { return deadline_; }
  void send(base::ByteView message) final;
  [[nodiscard]] bool is_writable() const final { return is_active() && exchange_.is_writable(); }
  void set_paused(bool is_paused) final;
  void finish(const Status& status) final;

  void on_body(base::ByteView bytes) final;
  void on_body_end() final;
  void on_wake() final;
  void check_time(base::Instant now) final;
  void on_drain() final;

 protected:
  // Takes a request message from the front of `in`. The view stays valid until the next call.
  // `is_last` says that nothing follows `in`.
  [[nodiscard]] virtual NextMessage next_request(base::ByteView& in, bool is_last) = 0;
  virtual void write_message(base::ByteView message) = 0;
  virtual void write_status(const Status& status) = 0;
  // A subclass calls this from its destructor, so that the handler never sees half a call.
  void destroy_handler();

  [[nodiscard]] Exchange& exchange() const { return exchange_; }
  [[nodiscard]] const Method& method() const { return method_; }
  [[nodiscard]] const Context& context() const { return context_; }

 private:
  [[nodiscard]] bool is_active() const;
  [[nodiscard]] bool is_streaming() const {
    return method_.streams_requests || method_.streams_responses;
  }
  void notify_observer(const Status* status) const;
  void refuse(const Status& status);
  void on_turn() final {
    if (is_active()) {
      exchange_.wake();
    }
  }
  [[nodiscard]] bool awaits_admission();
  void begin_request(std::size_t bytes);
  [[nodiscard]] MethodStats& stats() const { return context_.stats.methods[method_.stats_index]; }
  void count_end(Code code, base::Instant now);
  void count_answer(const Status& status, base::Instant now);
  void read_input(base::ByteView arrived);
  void deliver(base::ByteView& in);
  void end_input(bool has_partial_message);

  Exchange& exchange_;
  Context& context_;
  const ServedMethod& method_;
  base::Instant began_at_;
  KeyspaceAccount* const account_;  // null if the method is not admitted
  base::Instant admitted_at_;
  CountedIn flight_;
  std::size_t sent_bytes_ = 0;
  base::Instant deadline_ = base::Instant::never();
  std::string target_;
  ByteQueue input_;
  std::size_t unconsumed_bytes_ = 0;  // that still occupy the flow-control window
  bool is_started_ = false;
  bool is_finished_ = false;
  bool is_paused_ = false;
  bool has_request_ = false;
  bool has_body_ended_ = false;
  bool is_half_closed_ = false;  // the handler knows that the body has ended
  bool awaits_writable_ = false;
  std::unique_ptr<CallHandler> handler_;
};

[[nodiscard]] std::unique_ptr<ServerCall> make_grpc_call(Exchange& exchange,
                                                         const ServedMethod& method);
[[nodiscard]] std::unique_ptr<ServerCall> make_json_call(Exchange& exchange,
                                                         const ServedMethod& method);
// A gRPC response that consists of a status alone ("Trailers-Only").
[[nodiscard]] codec::HttpResponse grpc_status_response(const Status& status);

}  // namespace ostraka::gateway::grpc
