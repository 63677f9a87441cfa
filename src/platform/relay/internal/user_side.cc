#include "platform/relay/internal/user_side.h"

#include <algorithm>
#include <variant>

namespace ostraka::relay::internal {
namespace {

class RelayedStream final : public port::Stream {
 public:
  RelayedStream(std::shared_ptr<UserEnd> end, PeerFacts peer)
      : end_(std::move(end)), peer_(std::move(peer)) {}
  ~RelayedStream() override { end_->close(/*is_abort=*/false); }

  void start(port::StreamHandler& handler) override { end_->start(handler); }
  void scan_input(port::InputScanner scanner) override { end_->scan_input(std::move(scanner)); }
  void write(base::ByteView bytes) override { end_->write(bytes); }
  void write(base::Buffer buffer) override { end_->write(std::move(buffer)); }
  [[nodiscard]] std::size_t pending_bytes() const override { return end_->pending_bytes(); }
  [[nodiscard]] base::Instant partly_taken_at() const override { return end_->partly_taken_at(); }
  void pause_reading() override { end_->pause_reading(); }
  void resume_reading() override { end_->resume_reading(); }
  void close() override { end_->close(/*is_abort=*/false); }
  void abort() override { end_->close(/*is_abort=*/true); }
  [[nodiscard]] bool is_half_closed() const override { return end_->is_half_closed(); }
  [[nodiscard]] std::string peer_address() const override { return peer_.address; }
  [[nodiscard]] const std::vector<std::string>* certified_names() const override {
    return peer_.certified_names.has_value() ? &*peer_.certified_names : nullptr;
  }
  [[nodiscard]] std::string certified_common_name() const override {
    return peer_.certified_common_name;
  }

 private:
  std::shared_ptr<UserEnd> end_;
  PeerFacts peer_;
};

}  // namespace

void UserSide::on_event(StreamId stream, SocketEvent& event, base::ByteView bytes) {
  if (const auto* const accepted = std::get_if<std::unique_ptr<Accepted>>(&event)) {
    accept(stream, **accepted);
    return;
  }
  const std::shared_ptr<UserEnd> end = streams_[stream].lock();
  if (end == nullptr) {
    return;  // the event was sent before the socket's reactor got the Close
  }
  if (const auto* const input = std::get_if<Input>(&event)) {
    const std::size_t size = bytes.size() - input->notes_size;
    end->on_input(bytes.substr(0, size), bytes.substr(size));
  } else if (const auto* const sent = std::get_if<Sent>(&event)) {
    end->on_sent(sent->position);
  } else {
    end->on_ended(std::get<Ended>(std::move(event)));
  }
}

void UserSide::accept(StreamId stream, Accepted& accepted) {
  auto end = std::make_shared<UserEnd>(outbox_, stream);
  streams_.resize(std::max(streams_.size(), std::size_t{stream} + 1));
  streams_[stream] = end;
  on_stream_(accepted.listener,
             std::make_unique<RelayedStream>(std::move(end), std::move(accepted.peer)));
}

}  // namespace ostraka::relay::internal
