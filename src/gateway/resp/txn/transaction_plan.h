// Encodes a MULTI transaction as one command (version checks of the watched keys, then the
// operations of each part), and renders its results as the reply of EXEC.
#pragma once

#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/connection/pipeline.h"
#include "gateway/resp/server/server_context.h"

#include <vector>

namespace ostraka::gateway::resp {

[[nodiscard]] EncodeContext make_encode_context(ServerContext& server, const ClientState& client,
                                                CommandId id);
// The writer id that the writes of a NOLOOP client carry; 0 for other clients.
[[nodiscard]] std::int64_t writer_of(const ClientState& client);
// Appends the writer id to a write command. Its result follows the other results.
void add_writer_id(const ClientState& client, codec::CommandBuilder& command);

[[nodiscard]] std::vector<base::ByteView> views_of(const QueuedCommand& queued);

// One check_version for each key; returns how many.
std::uint32_t add_watch_checks(const std::vector<WatchedKey>& watched,
                               codec::CommandBuilder& builder);
// Adds the command's operations. A local command has none; the caller runs it after the commit.
[[nodiscard]] TransactionPart plan_part(ServerContext& server, const ClientState& client,
                                        const QueuedCommand& queued,
                                        codec::CommandBuilder& builder);

enum class ExecOutcome : std::uint8_t { done, aborted, malformed };
// Consumes the results of the version checks, which show whether the transaction has committed.
[[nodiscard]] ExecOutcome read_watch_checks(const TransactionParts& transaction,
                                            codec::ResultReader& reader);
// Writes EXEC's reply (an array, or null if a check failed) and publishes the queued messages.
// Errors within the array are counted. After `malformed` the reply's contents are unspecified.
[[nodiscard]] ExecOutcome render_transaction(TransactionParts& transaction, base::ByteView results,
                                             codec::RespWriter& reply, ServerContext& server);

}  // namespace ostraka::gateway::resp
