// What a copy does when it is asked: reads, merges and forgets records, and shows its tree.
//
// It keeps nothing between two requests. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "leaderless/internal/context.h"
#include "leaderless/messages.h"
#include "model/ids.h"

namespace ostraka::leaderless {

// To a request of this epoch. With an error nothing was answered.
[[nodiscard]] base::Status respond(Context& context, Keyspace& keyspace, model::NodeId from,
                                   const Message& request);

// Of pairs of key and record; durable with the ticket.
[[nodiscard]] base::Result<Ticket> merge_all(Context& context, const Keyspace& keyspace,
                                             base::ByteView pairs);
// The record goes if it has this hash.
[[nodiscard]] base::Result<bool> forget(Context& context, Keyspace& keyspace, base::ByteView key,
                                        std::uint64_t hash);
// Whether writes here would be later than it, also after a restart: another owner may give it back.
[[nodiscard]] bool may_forget(const Context& context, const CachedRecord& kept);

}  // namespace ostraka::leaderless
