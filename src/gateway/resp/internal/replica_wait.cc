// WAIT after writes to a keyspace with a primary or a chain: how many replicas have them is known
// only to the primary, and may still grow.
#include "codec/resp_number.h"
#include "gateway/resp/internal/connection.h"

#include <cstdint>

namespace ostraka::gateway::resp {

bool Connection::begin_replica_wait(Slot& slot) {
  const auto wanted = codec::parse_resp_integer(slot.postponed[1]);
  const auto timeout_ms = codec::parse_resp_integer(slot.postponed[2]);
  if (!wanted || !timeout_ms || *timeout_ms < 0) {
    return false;
  }
  slot.postponed.clear();
  const base::Duration longest = server_.options.call_deadline;
  const base::Duration timeout = *timeout_ms == 0 || *timeout_ms > longest.as_milliseconds()
                                     ? longest
                                     : base::Duration::milliseconds(*timeout_ms);
  // The tracker belongs to this connection, so the closure cannot outlive it.
  client_.writes->await_replicas(*wanted, server_.executor.now() + timeout,
                                 [this, &slot](std::uint32_t replicas) {
                                   if (phase_ == Phase::ended) {
                                     return;
                                   }
                                   codec::RespWriter(slot.reply, slot.protocol).integer(replicas);
                                   account(slot.id, server_.executor.now(), slot.reply, &slot);
                                   is_held_back_ = false;
                                   end_slot(slot);
                                 });
  return true;
}

}  // namespace ostraka::gateway::resp
