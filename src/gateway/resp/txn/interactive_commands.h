// OSTRAKA.BEGIN, COMMIT and ROLLBACK, and what may come between them.
//
// Threads: the server's reactor.
#pragma once

#include "gateway/resp/command/job.h"
#include "gateway/resp/command/local.h"

#include <memory>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

void answer_begin(LocalContext& context, Arguments args, codec::RespWriter& reply);
void answer_rollback(LocalContext& context, Arguments args, codec::RespWriter& reply);
std::unique_ptr<Job> make_commit_job();

// Why the client's open transaction does not take the command; empty: it does.
[[nodiscard]] std::string interactive_txn_error(const ClientState& client, const CommandSpec& spec);
// A command was refused before it ran: the transaction that it belongs to, or was to begin, fails.
void note_refused(ClientState& client, const CommandSpec* spec, std::string_view error);
// About the texts of scripts, which no transaction takes back.
[[nodiscard]] constexpr bool is_outside_interactive_txn(CommandId id) {
  return id == CommandId::script_load || id == CommandId::script_exists ||
         id == CommandId::script_kill || id == CommandId::function_kill;
}

}  // namespace ostraka::gateway::resp
