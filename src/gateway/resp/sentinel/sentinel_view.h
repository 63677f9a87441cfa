// The topology that SENTINEL reports to clients. The composition root supplies it.
//
// The view is only a hint: every node accepts every command, so a client that follows an outdated
// view loses no guarantee. Threads: called on the gateway's reactor; must not block.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

struct SentinelNode {
  std::string id;    // 40 hexadecimal digits; stable while the node is a member
  std::string host;  // as clients reach it; IPv6 without brackets
  std::uint16_t port = 0;
  bool is_self = false;
  bool is_ready = false;  // this node reaches it, and it knows a leader
};

struct SentinelTopology {
  std::string own_id;
  // The members whose address is known, ordered by identifier.
  std::vector<SentinelNode> nodes = {};
  std::optional<std::size_t> master = {};  // index of the node that clients should use
  std::string problem = {};                // why there is no master
  std::size_t quorum = 1;                  // a majority of the voters
  std::uint64_t term = 0;
};

class SentinelView {
 public:
  SentinelView() = default;
  SentinelView(const SentinelView&) = delete;
  SentinelView& operator=(const SentinelView&) = delete;
  virtual ~SentinelView() = default;

  // The master names that clients may ask for. All of them have the same topology.
  [[nodiscard]] virtual const std::vector<std::string>& names() const = 0;
  // Whether ROLE, INFO and HELLO report the topology's roles, instead of `master` on every node.
  [[nodiscard]] virtual bool reports_roles() const = 0;
  // With the nodes' TLS addresses, or with their plaintext addresses.
  [[nodiscard]] virtual SentinelTopology topology(bool uses_tls) const = 0;
};

}  // namespace ostraka::gateway::resp
