// Propagates the new address of a member that has moved.
//
// A node that starts at a new address announces it in its greetings (peer_handshake.h), and its
// peers also dial that address (Transport::try_address). The connection handshake proves that it is
// the same member with the same disk. The leader then writes the address into the membership, with
// the same id and incarnation. So even a cluster whose nodes all moved reconnects using their
// startup flags, elects a leader, and stores the new addresses.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "node/lifecycle/node_context.h"

#include <string>

namespace ostraka::node {

class AddressChange {
 public:
  explicit AddressChange(NodeContext& node) : node_(node) {}

  // Also dials the members at the addresses given in --cluster.
  void begin();
  // A member's greeting may contain its new address.
  void on_greeting(base::ByteView body);
  // True while this node's address in the membership differs from its advertised address.
  [[nodiscard]] bool is_pending();
  // On the leader, stores the addresses at which members were found. `own`: this node's address.
  void persist_address(const std::string& own);

 private:
  [[nodiscard]] std::string found_at(const model::Member& member, const std::string& own) const;

  NodeContext& node_;
  bool reported_ = false;  // the address change was logged
  bool writing_ = false;
};

}  // namespace ostraka::node
