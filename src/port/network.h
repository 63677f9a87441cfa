// The network interface: listeners and byte streams between processes.
//
// The user owns a Stream. The stream calls its StreamHandler until close() or on_closed(), and
// never afterwards. Destroying a Stream closes it.
//
// Threads: the reactor that owns the Network.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::port {

// Examines one piece of a stream's input and appends notes about it, such as the requests that it
// contains. It runs on another reactor, so it may use only its arguments and its own captures.
using InputScanner = std::move_only_function<void(base::ByteView bytes, std::string& notes)>;

// The SHA-256 fingerprints of a connection's certificates, in 64 lowercase hexadecimal digits each.
// Empty for a side that presented no certificate.
struct Fingerprints {
  std::string own = {};
  std::string peer = {};
};

class StreamHandler {
 public:
  StreamHandler() = default;
  StreamHandler(const StreamHandler&) = delete;
  StreamHandler& operator=(const StreamHandler&) = delete;
  virtual ~StreamHandler() = default;
  // Presents all unconsumed input. Returns the number of bytes consumed; the rest is presented
  // again with the next input. A handler that cannot accept more must pause reading.
  virtual std::size_t on_bytes(base::ByteView bytes) = 0;
  // The scanner's notes on the piece of input that starts `position` bytes after the start of the
  // stream. Called before that piece is presented, even while reading is paused. It must not call
  // the stream.
  virtual void on_notes(std::uint64_t /*position*/, base::ByteView /*notes*/) {}
  // The output queue went from above its high-water mark to empty.
  virtual void on_drained() {}
  // The peer closed the stream, or an error broke it. Called at most once, and never from inside a
  // call to the stream.
  virtual void on_closed(const base::Error& reason) = 0;
};

class Stream {
 public:
  Stream() = default;
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;
  virtual ~Stream() = default;

  // Must be called once, before anything arrives. `handler` outlives the stream or its close().
  virtual void start(StreamHandler& handler) = 0;
  // Offers work that a stream may do if another reactor reads its socket; other streams ignore it.
  // A later scanner replaces the earlier scanner after some delay.
  virtual void scan_input(InputScanner /*scanner*/) {}
  // Queues a copy of the bytes. Everything queued in a turn is sent with one system call.
  virtual void write(base::ByteView bytes) = 0;
  // Queues without copying; holds the buffer until it is sent.
  virtual void write(base::Buffer buffer) = 0;
  // Bytes that the kernel has not accepted yet. The caller must bound this queue.
  [[nodiscard]] virtual std::size_t pending_bytes() const = 0;
  // When the kernel last accepted part of the queue without emptying it. While pending_bytes() is
  // nonzero, this distinguishes a slow reader from a stalled reader.
  [[nodiscard]] virtual base::Instant partly_taken_at() const = 0;
  // Sends this stream's output before the turn's durable writes start, and before other streams. It
  // is meant for replication peers, whose disk writes are also on the commit path.
  virtual void send_first() {}
  virtual void pause_reading() = 0;
  virtual void resume_reading() = 0;
  // Sends what is queued, then closes. No callback follows.
  virtual void close() = 0;
  // Drops what is queued and resets the connection. No callback follows.
  virtual void abort() = 0;
  // From on_closed() on: whether the peer has only stopped sending, so that it may still read.
  [[nodiscard]] virtual bool is_half_closed() const { return false; }
  [[nodiscard]] virtual std::string peer_address() const = 0;
  // The host names and addresses in the peer's certificate; empty if the peer presented none. Null
  // if the stream is not encrypted.
  [[nodiscard]] virtual const std::vector<std::string>* certified_names() const { return nullptr; }
  // The common name of the peer's verified certificate; empty if there is none.
  [[nodiscard]] virtual std::string certified_common_name() const { return {}; }
  [[nodiscard]] virtual Fingerprints fingerprints() const { return {}; }
};

class Listener {
 public:
  Listener() = default;
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;
  virtual ~Listener() = default;  // stops listening
  // HOST:PORT as bound (port 0 resolved).
  [[nodiscard]] virtual std::string address() const = 0;
};

class Network {
 public:
  using OnAccept = std::move_only_function<void(std::unique_ptr<Stream>)>;
  using OnConnect = std::move_only_function<void(base::Result<std::unique_ptr<Stream>>)>;

  Network() = default;
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;
  virtual ~Network() = default;

  // Errors: address_in_use, permission_denied, invalid_argument (context names the address).
  [[nodiscard]] virtual base::Result<std::unique_ptr<Listener>> listen(const std::string& address,
                                                                       OnAccept on_accept) = 0;
  // Calls back exactly once, never synchronously.
  virtual void connect(const std::string& address, base::Instant deadline,
                       OnConnect on_connect) = 0;
};

}  // namespace ostraka::port
