// A request to a peer address, which need not be a member's: a greeting, a question to a seed, or a
// request to join. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/rpc/admin_frame.h"
#include "port/task/wait.h"
#include "replication/peer/transport.h"

#include <string>

namespace ostraka::node {

// The caller continues with the transport on the stack. A refusal is a reply, not an error.
inline port::Task<base::Result<cluster::JoinReply>> call_peer(peer::Transport* transport,
                                                              std::string address,
                                                              cluster::AdminRequest request,
                                                              base::Instant deadline) {
  const port::Completion<base::Result<base::Buffer>> answered;
  transport->call_address(address, peer::FrameType::join_request, encode(request), deadline,
                          answered.callback());
  OSTRAKA_CO_ASSIGN(const base::Buffer reply, co_await answered);
  co_return cluster::decode_join_reply(reply.view());
}

}  // namespace ostraka::node
