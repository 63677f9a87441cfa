// Test fixture: a network whose open streams a test can inspect and break one by one. It also fails
// as the TLS network does if its handshake cannot end before the deadline.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/executor.h"
#include "port/network.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::peer {

struct TappedStream final : port::Stream {
  TappedStream(std::unique_ptr<port::Stream> stream, std::vector<TappedStream*>& list)
      : plain(std::move(stream)), open(list) {
    open.push_back(this);
  }
  ~TappedStream() override { std::erase(open, this); }
  void start(port::StreamHandler& user) override {
    handler = &user;
    plain->start(user);
  }
  void write(base::ByteView bytes) override {
    written.append(bytes);
    plain->write(bytes);
  }
  void write(base::Buffer buffer) override { write(buffer.view()); }
  [[nodiscard]] std::size_t pending_bytes() const override { return plain->pending_bytes(); }
  [[nodiscard]] base::Instant partly_taken_at() const override { return plain->partly_taken_at(); }
  void pause_reading() override { plain->pause_reading(); }
  void resume_reading() override { plain->resume_reading(); }
  void close() override { plain->close(); }
  void abort() override { plain->abort(); }
  [[nodiscard]] std::string peer_address() const override { return plain->peer_address(); }
  // Resets the connection. The handler may destroy this stream.
  void reset() {
    plain->abort();
    handler->on_closed({base::ErrorCode::connection_closed, "reset by the test"});
  }

  std::unique_ptr<port::Stream> plain;
  std::vector<TappedStream*>& open;
  port::StreamHandler* handler = nullptr;
  std::string written;
};

struct TappedNetwork final : port::Network {
  TappedNetwork(port::Executor& on, port::Network& over) : executor(on), plain(over) {}
  base::Result<std::unique_ptr<port::Listener>> listen(const std::string& address,
                                                       OnAccept on_accept) override {
    return plain.listen(address, [this, then = std::move(on_accept)](auto stream) mutable {
      then(std::make_unique<TappedStream>(std::move(stream), accepted));
    });
  }
  void connect(const std::string& address, base::Instant deadline, OnConnect on_connect) override {
    if (executor.now() + handshake <= deadline) {
      plain.connect(address, deadline, [this, then = std::move(on_connect)](auto stream) mutable {
        if (stream.has_value()) {
          *stream = std::make_unique<TappedStream>(std::move(*stream), dialled);
        }
        then(std::move(stream));
      });
      return;
    }
    executor.post([address, then = std::move(on_connect)]() mutable {
      then(base::fail(base::ErrorCode::deadline_exceeded, address + ": no TLS handshake"));
    });
  }
  [[nodiscard]] std::vector<TappedStream*> streams() const {
    std::vector<TappedStream*> all = dialled;
    all.insert(all.end(), accepted.begin(), accepted.end());
    return all;
  }

  port::Executor& executor;
  port::Network& plain;
  base::Duration handshake;
  std::vector<TappedStream*> dialled;
  std::vector<TappedStream*> accepted;
};

}  // namespace ostraka::peer
