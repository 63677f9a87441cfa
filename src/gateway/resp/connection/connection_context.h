// What the parts of one connection share, and how they call back into the connection.
//
// Threads: the server's reactor.
#pragma once

#include "base/bytes.h"
#include "codec/resp/resp_parser.h"
#include "gateway/resp/connection/client_socket.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/connection/pipeline.h"
#include "gateway/resp/prepared/prepared_requests.h"
#include "gateway/resp/server/server_context.h"

#include <memory>

namespace ostraka::gateway::resp {

// The request that was parsed last. Its views are valid only while the input is being processed.
struct CurrentRequest {
  explicit CurrentRequest(const codec::RespLimits& limits) : parser(limits) {}

  [[nodiscard]] bool is_prepared() const { return prepared.spec != nullptr; }
  [[nodiscard]] Arguments arguments() const {
    return is_prepared() ? Arguments(prepared.arguments) : parser.arguments();
  }
  [[nodiscard]] std::size_t size() const {
    return is_prepared() ? prepared.size : parser.consumed();
  }
  // Discards the request and invalidates its views.
  void next() {
    parser.next();
    if (is_prepared()) {
      prepared.spec = nullptr;
      prepared.command = {};
      prepared.groups = {};
    }
  }

  codec::RespRequestParser parser;
  PreparedRequest prepared;     // replaces the parser's result if is_prepared()
  base::ByteView bytes;         // as received
  bool has_more_input = false;  // more bytes follow it
};

// The connection as its parts see it. An ordinary command uses only SlotOwner::on_complete().
// A posted closure holds a weak pointer, because it may run after the connection has ended.
class ConnectionHost : public SlotOwner, public std::enable_shared_from_this<ConnectionHost> {
 public:
  // The reply of the slot is written: sends the replies that are ready and continues reading.
  virtual void end_slot(Slot& slot) = 0;
  // See GroupedPipeline::start().
  [[nodiscard]] virtual bool start_grouped(CommandId id) = 0;
  // The call of the running job has completed.
  virtual void resume_job() = 0;
  // Passes the output to the stream. The connection may have ended afterwards.
  virtual void flush() = 0;
  virtual void close_if_requested() = 0;
  virtual void resume_reading_if_possible() = 0;
  // Disconnects at once and discards the pending output.
  virtual void disconnect() = 0;
};

// Passed to constructors only. Each part keeps the references that it needs.
struct ConnectionContext {
  ServerContext& server;
  ClientState& client;
  ClientSocket& socket;
  CurrentRequest& request;
  ConnectionHost& host;
};

}  // namespace ostraka::gateway::resp
