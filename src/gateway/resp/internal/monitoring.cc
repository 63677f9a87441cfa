// What a connection has to do with MONITOR: its commands are shown, and it may watch those of
// others.
#include "codec/resp_number.h"
#include "gateway/resp/internal/connection.h"
#include "gateway/resp/internal/publishing.h"

#include <utility>

namespace ostraka::gateway::resp {

void answer_monitor(LocalContext& context, Arguments /*words*/, codec::RespWriter& reply) {
  if (!context.client.is_monitor) {  // the second one has no answer, as with Redis
    context.server.monitors.add(context.client);
    reply.simple("OK");
  }
}

// False: the command is not to be carried out.
bool Connection::show(const CommandSpec& spec, Arguments words) {
  if (client_.is_monitor && (has_effects(spec.id) || has_flag(spec, "readonly"))) {
    reject(&spec, "ERR Replica can't interact with the keyspace");
    return false;
  }
  if (spec.id == CommandId::reset) {
    server_.monitors.remove(client_);  // it expects the reply, not a line
  }
  const base::WallTime now = server_.executor.wall_now();
  std::uint32_t database = client_.database.number;
  if (spec.id == CommandId::exec && !client_.transaction.dirty) {
    for (const QueuedCommand& queued : client_.transaction.queue) {
      const std::vector<base::ByteView> queued_words(queued.words.begin(), queued.words.end());
      if (!has_flag(spec_of(queued.id), "admin")) {
        server_.monitors.show(now, client_, database, queued_words);
      }
      if (queued.id == CommandId::select) {
        const auto number = codec::parse_resp_integer(queued_words[1]);
        database = number ? static_cast<std::uint32_t>(*number) : database;
      }
    }
  }
  if (!has_flag(spec, "admin")) {
    server_.monitors.show(now, client_, database, words);
  }
  return phase_ == Phase::open;  // it may have been too slow a watcher itself
}

bool Connection::on_line(base::ByteView line) {
  const std::size_t waiting = out_.size() + stream_->pending_bytes();
  if (waiting + line.size() > server_.options.connection.monitor_bytes_max) {
    return false;
  }
  push(line);
  return true;
}

void Connection::on_late() {
  ++server_.statistics.connections_cut;
  cut();
}

// Replies are written whole, so a message fits between any two.
void Connection::push(base::ByteView message) {
  if (phase_ != Phase::open || has_long_reply()) {
    return;
  }
  out_.append(message);
  if (processing_ || std::exchange(flushes_later_, true)) {
    return;
  }
  server_.executor.post_end_of_turn([weak = weak_from_this()] {
    if (const auto connection = weak.lock(); connection != nullptr) {
      connection->flushes_later_ = false;
      connection->flush();
    }
  });
}

}  // namespace ostraka::gateway::resp
