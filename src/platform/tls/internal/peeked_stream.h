// A stream whose first bytes are inspected, but not consumed, before its user starts it.
//
// Threads: the reactor's.
#pragma once

#include "port/executor.h"
#include "port/network.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::tls::internal {

class PeekedStream final : public port::Stream, public port::StreamHandler {
 public:
  // Receives the first bytes, or an empty view if the stream ended without data.
  using OnFirst = std::move_only_function<void(base::ByteView)>;

  PeekedStream(port::Executor& executor, std::unique_ptr<port::Stream> stream, OnFirst on_first)
      : executor_(executor), stream_(std::move(stream)), on_first_(std::move(on_first)) {
    stream_->start(*this);
  }

  // on_first is not called after this.
  void start(port::StreamHandler& handler) override {
    on_first_ = nullptr;
    handler_ = &handler;
    stream_->resume_reading();
    if (early_end_.has_value()) {
      // A copy, because the handler may destroy this stream.
      report_end_ = executor_.make_timer([this] { on_closed(base::Error(*early_end_)); });
      report_end_->arm(executor_.now());
    }
  }
  void write(base::ByteView bytes) override { stream_->write(bytes); }
  void write(base::Buffer buffer) override { stream_->write(std::move(buffer)); }
  [[nodiscard]] std::size_t pending_bytes() const override { return stream_->pending_bytes(); }
  [[nodiscard]] base::Instant partly_taken_at() const override {
    return stream_->partly_taken_at();
  }
  void send_first() override { stream_->send_first(); }
  void pause_reading() override { stream_->pause_reading(); }
  void resume_reading() override { stream_->resume_reading(); }
  void close() override {
    handler_ = nullptr;
    stream_->close();
  }
  void abort() override {
    handler_ = nullptr;
    stream_->abort();
  }
  [[nodiscard]] bool is_half_closed() const override { return stream_->is_half_closed(); }
  [[nodiscard]] std::string peer_address() const override { return stream_->peer_address(); }

  // The handler may destroy this stream, so no member is used after a callback.
  std::size_t on_bytes(base::ByteView bytes) override {
    if (handler_ != nullptr) {
      return handler_->on_bytes(bytes);
    }
    stream_->pause_reading();
    if (on_first_) {
      std::exchange(on_first_, nullptr)(bytes);
    }
    return 0;
  }
  void on_drained() override {
    if (handler_ != nullptr) {
      handler_->on_drained();
    }
  }
  void on_closed(const base::Error& reason) override {
    if (handler_ != nullptr) {
      std::exchange(handler_, nullptr)->on_closed(reason);
      return;
    }
    early_end_ = reason;
    if (on_first_) {
      std::exchange(on_first_, nullptr)({});
    }
  }

 private:
  port::Executor& executor_;
  std::unique_ptr<port::Stream> stream_;
  port::StreamHandler* handler_ = nullptr;  // null: not started
  OnFirst on_first_;
  std::optional<base::Error> early_end_;  // the stream ended before start()
  std::unique_ptr<port::Timer> report_end_;
};

}  // namespace ostraka::tls::internal
