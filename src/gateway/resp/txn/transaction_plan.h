// A queued transaction as one command: guards of watched keys, then the operations of its parts;
// and its results as EXEC's reply.
#pragma once

#include "codec/command/operation.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/connection/pipeline.h"
#include "gateway/resp/server/server_context.h"

#include <vector>

namespace ostraka::gateway::resp {

[[nodiscard]] EncodeContext make_encode_context(ServerContext& server, const ClientState& client,
                                                CommandId id);
// What the writes of a client carry that is not to be told of them (NOLOOP); else 0.
[[nodiscard]] std::int64_t writer_of(const ClientState& client);
// Adds that to a command that writes; its result comes behind the others.
void add_writer_id(const ClientState& client, codec::CommandBuilder& command);

[[nodiscard]] std::vector<base::ByteView> views_of(const QueuedCommand& queued);

// One check_version for each key; returns how many.
std::uint32_t add_watch_checks(const std::vector<WatchedKey>& watched,
                               codec::CommandBuilder& builder);
// Carries a local command out, or adds the operations of any other; in the latter case the reply is
// made when the results are there.
[[nodiscard]] TransactionPart plan_part(ServerContext& server, ClientState& client,
                                        const QueuedCommand& queued,
                                        codec::CommandBuilder& builder);

enum class ExecOutcome : std::uint8_t { done, aborted, malformed };
// Writes EXEC's reply: an array, or null when a guard did not hold; publishes what was to be
// published. `malformed`: nothing promised of the reply. Errors within the array are counted.
[[nodiscard]] ExecOutcome render_transaction(TransactionParts& transaction, base::ByteView results,
                                             codec::RespWriter& reply, ServerContext& server);

}  // namespace ostraka::gateway::resp
