// One client connection of the HTTP server.
//
// The server owns it, and a pending Responder may outlive it. finish() releases the stream at once.
#pragma once

#include "base/time.h"
#include "codec/http/http.h"
#include "gateway/http/server.h"
#include "port/network.h"
#include "port/task/task_group.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::gateway::http {

class Connection final : public port::StreamHandler, public MemoryConsumer {
 public:
  Connection(Server& server, std::uint64_t id, std::unique_ptr<port::Stream> stream);
  void start() { stream_->start(*this); }
  void finish();
  void respond(const Response& response);
  // Returns true if a timeout has expired. A client that sends its request too slowly gets 408.
  [[nodiscard]] bool check_time(base::Instant now);
  // False from the start of a request's handler until its response.
  [[nodiscard]] bool is_idle() const { return !handling_; }
  [[nodiscard]] base::Instant last_active() const { return last_active_; }

  std::size_t on_bytes(base::ByteView bytes) override;
  void on_drained() override;
  void on_closed(const base::Error& reason) override;

  [[nodiscard]] base::Instant last_progress() override;
  void on_memory_reserved() override {}  // never reserves; only reports its usage
  void evict_for_memory() override;

 private:
  void take_request();
  void count_memory();
  void refuse(int status, const std::string& text);

  Server& server_;
  std::uint64_t id_;
  std::unique_ptr<port::Stream> stream_;  // null when finished
  codec::HttpRequestParser parser_;
  std::optional<MemoryShare> share_;  // none: not counted, or finished
  base::Instant last_active_;
  base::Instant request_began_ = base::Instant::never();  // never: no partial request
  bool handling_ = false;
  bool keep_alive_ = true;
  bool head_only_ = false;
  bool backed_up_ = false;  // responses are not being read, so no request is parsed
  bool in_parse_ = false;   // on_bytes is on the stack and will continue parsing
  port::TaskGroup tasks_;
};

}  // namespace ostraka::gateway::http
