// The replica's side of requests: reads, merges and deletes records, and serves its Merkle tree.
//
// It keeps no state between requests. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "routing/leaderless/internal/context.h"
#include "routing/leaderless/messages.h"

namespace ostraka::leaderless {

// Answers a request of the current epoch. After an error no reply was sent, and the request can be
// answered again.
[[nodiscard]] base::Status respond(Context& context, Keyspace& keyspace, model::NodeId from,
                                   const Message& request);

// Merges pairs of key and record. They are durable when the returned ticket is.
[[nodiscard]] base::Result<Ticket> merge_all(Context& context, const Keyspace& keyspace,
                                             base::ByteView pairs);
// Deletes the record if it has this hash.
[[nodiscard]] base::Result<bool> forget(Context& context, Keyspace& keyspace, base::ByteView key,
                                        std::uint64_t hash);
// Whether local writes would be later than the record, even after a restart. This is required
// because another owner may send the record back.
[[nodiscard]] bool may_forget(const Context& context, const CachedRecord& kept);

}  // namespace ostraka::leaderless
