// One HTTP request and its response, whichever version of HTTP carries them.
//
// No method of Exchange calls or destroys a handler. A service can therefore use any call at any
// time, even from another call's callback or destructor.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "codec/http/http.h"
#include "gateway/grpc/internal/request_head.h"
#include "port/http2.h"

#include <cstddef>
#include <span>
#include <string_view>

namespace ostraka::gateway::grpc {

class Connection;

// The transport's side. It owns its ExchangeHandler, and destroys the handler first.
class Exchange {
 public:
  Exchange() = default;
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;
  virtual ~Exchange() = default;

  [[nodiscard]] virtual Connection& connection() const = 0;
  [[nodiscard]] virtual const RequestHead& head() const = 0;
  [[nodiscard]] virtual bool is_http2() const = 0;

  // The response is either one respond(), or begin(), any number of write(), and end().
  virtual void respond(const codec::HttpResponse& response) = 0;
  // The status is 200.
  virtual void begin(std::string_view content_type) = 0;
  virtual void write(base::ByteView prefix, base::ByteView bytes) = 0;
  // Only HTTP/2 has trailers. They must stay valid as long as the handler.
  virtual void end(std::span<const port::Http2Header> trailers) = 0;
  // It turns false only in write(). When it turns true, on_wake() follows.
  [[nodiscard]] virtual bool is_writable() const = 0;

  // Lets the client send as many more bytes.
  virtual void consume(std::size_t bytes) = 0;
  // Sets how many bytes of the request the handler buffers. Returns false if they have grown and
  // the connection is over its limit.
  [[nodiscard]] virtual bool hold(std::size_t bytes) = 0;
  // Asks for on_wake() at the end of the turn.
  virtual void wake() = 0;
};

// The side that interprets the request.
class ExchangeHandler {
 public:
  ExchangeHandler() = default;
  ExchangeHandler(const ExchangeHandler&) = delete;
  ExchangeHandler& operator=(const ExchangeHandler&) = delete;
  virtual ~ExchangeHandler() = default;

  virtual void on_body(base::ByteView /*bytes*/) {}
  virtual void on_body_end() {}
  virtual void on_wake() {}
  // Called about once a second.
  virtual void check_time(base::Instant /*now*/) {}
  // The server has begun to drain.
  virtual void on_drain() {}
};

}  // namespace ostraka::gateway::grpc
