#include "gateway/resp/connection/slow_commands.h"

#include "codec/command/operation.h"

#include <algorithm>
#include <array>
#include <string>

namespace ostraka::gateway::resp {
namespace {

// The command's arguments in the format of slow_log_arguments().
std::string request_of(const SlowCommand& command) {
  const Slot* const slot = command.slot;
  if (slot == nullptr) {
    return slow_log_arguments(command.current_request);
  }
  if (!slot->request.empty()) {
    return slot->request.args();
  }
  const CommandSpec& spec = spec_of(slot->id);
  std::string name(spec.name);
  std::ranges::transform(name, name.begin(), [](char c) {
    return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  });
  codec::CommandReader operations(slot->command.view());
  codec::Operation operation;
  const bool has_key = has_keys(spec) && operations.next(operation).value_or(false);
  const std::array<base::ByteView, 3> args = {name, operation.key, operation.value};
  const std::size_t count = slot->id == CommandId::set ? 3 : 2;
  return slow_log_arguments(Arguments(args).first(has_key ? count : 1));
}

}  // namespace

void note_slow_command(ServerContext& server, const ClientState& client,
                       const SlowCommand& command) {
  if (command.id == CommandId::ostraka_standby || command.id == CommandId::ostraka_site) {
    return;  // it waits for changes, and would displace all other entries
  }
  const base::Duration took = command.took;
  const Options& options = server.options;
  const std::int64_t now = server.executor.wall_now().as_milliseconds() / 1000;
  if (took >= options.latency_event_from) {
    server.latency_events.add(has_flag(spec_of(command.id), "fast") ? "fast-command" : "command",
                              {.unix_seconds = now, .milliseconds = took.as_milliseconds()});
  }
  if (took >= options.slow_log_from) {
    server.slow_log.add({.unix_seconds = now,
                         .microseconds = took.as_microseconds(),
                         .args = request_of(command),
                         .address = client.address,
                         .name = client.name,
                         .command = command.id,
                         .database = client.database.number},
                        options.slow_log_entries_max);
  }
}

}  // namespace ostraka::gateway::resp
