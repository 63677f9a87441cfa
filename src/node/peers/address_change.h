// Members that moved: the cluster learns their new addresses.
//
// A node that is started elsewhere greets the others with its address (greeting.h), and they look
// for it there as well (Transport::try_address). Whoever answers proves by its greeting that it is
// this member with this disk. The leader then writes the address into the membership: an entry with
// the same id and incarnation. So a cluster that moved as a whole finds itself by what its nodes
// were told at their start, elects a leader, and keeps the new addresses from then on.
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

  // The members of --cluster are looked for where it says that they are.
  void begin();
  // A member greets: it may say where it is.
  void on_greeting(base::ByteView body);
  // True while the membership has this node elsewhere than it says.
  [[nodiscard]] bool is_pending();
  // The leader writes the addresses where members were found. `own`: where others reach this node.
  void persist_address(const std::string& own);

 private:
  [[nodiscard]] std::string found_at(const model::Member& member, const std::string& own) const;

  NodeContext& node_;
  bool reported_ = false;  // the operator, that the address is another one
  bool writing_ = false;
};

}  // namespace ostraka::node
