#include "gateway/resp/connection/push_sender.h"

#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/acl/database_permissions.h"
#include "gateway/resp/database/databases.h"

#include <utility>

namespace ostraka::gateway::resp {

PushSender::PushSender(const ConnectionContext& context, CommandPipeline& pipeline,
                       const JobRunner& jobs)
    : server_(context.server),
      client_(context.client),
      socket_(context.socket),
      host_(context.host),
      pipeline_(pipeline),
      jobs_(jobs) {}

// A message can go between any two replies.
void PushSender::push(base::ByteView message) {
  if (has_gap_ || !socket_.is_open() || jobs_.has_long_reply() ||
      !may_stay_connected(server_, client_)) {
    return;
  }
  pipeline_.output_for_messages().append(message);
  if (socket_.is_processing_input() || std::exchange(is_flush_posted_, true)) {
    return;
  }
  // The connection owns this object, so `this` is valid while the weak pointer can be locked.
  server_.executor.post_end_of_turn([this, weak = host_.weak_from_this()] {
    if (const auto connection = weak.lock(); connection != nullptr) {
      is_flush_posted_ = false;
      connection->flush();
    }
  });
}

// An address with one keyspace calls it database 0.
bool PushSender::may_hear_of(std::uint32_t database) const {
  if (keyspace != nullptr && keyspace->database().has_value()) {
    database = *keyspace->database();
  }
  const DatabaseChoice choice = cluster != nullptr && database == 0
                                    ? DatabaseChoice(current_database(server_, client_.database))
                                    : find_database(server_, database);
  return choice.has_value() && may_use_database(server_, *client_.user, *choice);
}

void PushSender::on_message(ChannelMessage& message) {
  if (client_.user->has_all_databases ||
      message.database()
          .transform([this](auto number) { return may_hear_of(number); })
          .value_or(true)) {
    push(message.encoded(client_.protocol));
  }
}

void PushSender::on_gap() {
  if (std::exchange(has_gap_, true)) {
    return;
  }
  ++server_.statistics.connections_dropped;
  server_.executor.post([weak = host_.weak_from_this()] {
    if (const auto connection = weak.lock(); connection != nullptr) {
      connection->disconnect();
    }
  });
}

bool PushSender::on_monitor_line(base::ByteView line) {
  const std::size_t waiting = pipeline_.output().size() + socket_.pending_bytes();
  if (waiting + line.size() > server_.options.connection.monitor_bytes_max) {
    return false;
  }
  push(line);
  return true;
}

void PushSender::on_monitor_overflow() {
  ++server_.statistics.connections_dropped;
  host_.disconnect();
}

}  // namespace ostraka::gateway::resp
