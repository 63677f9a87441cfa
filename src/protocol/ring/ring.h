// The consistent-hash ring: maps the 64-bit hash space to nodes.
//
// A node has tokens (virtual nodes), which are positions on the ring. A token owns the range from
// just after the preceding token up to itself, so a position belongs to the first token at or
// clockwise of it. A node of weight w has w * tokens_per_weight tokens (Karger et al. 1997; Dynamo
// 2007, section 4.2).
//
// Tokens are not hashes of the node's name: with 160 random tokens a node's share would deviate by
// 8 % from its fair share. A joining node takes its fair share in equal pieces from the most
// overloaded nodes. When a node leaves, each of its ranges is divided between the adjacent tokens.
// The ring therefore depends on its history, and is stored and distributed as its tokens instead of
// being recomputed from the member list. The same changes in the same order give the same ring on
// every machine.
//
// Threads: none; readers may share an unchanging ring. A value type. Units: positions are hash64
// values of keys, computed by the caller. Limits: kTokensMax tokens in total. Errors: an argument
// out of range is a programming error and aborts.
#pragma once

#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

namespace ostraka::protocol::ring {

struct Token {
  std::uint64_t position = 0;
  model::NodeId node;
  friend bool operator==(const Token&, const Token&) = default;
};

inline constexpr std::uint32_t kTokensPerWeight = 160;
inline constexpr std::size_t kTokensMax = std::size_t{1} << 20;

class Ring {
 public:
  explicit Ring(std::uint32_t tokens_per_weight = kTokensPerWeight);

  // Adds a node, removes it (weight 0) or changes its weight. Positions move only to or from
  // `node`. Costs O(changed tokens * (nodes + all tokens)).
  void set_weight(model::NodeId node, std::uint32_t weight);

  // None when the ring is empty.
  [[nodiscard]] model::NodeId owner(std::uint64_t position) const;
  // The preference list: the owner and the next distinct nodes clockwise, at most `count`.
  [[nodiscard]] std::vector<model::NodeId> preference(std::uint64_t position,
                                                      std::size_t count) const;

  // Sorted by position; positions are distinct.
  [[nodiscard]] const std::vector<Token>& tokens() const { return tokens_; }
  [[nodiscard]] const std::map<model::NodeId, std::uint32_t>& weights() const { return weights_; }
  // Each node's share, in units of 2^-56 of the ring. Rounded down once per token.
  [[nodiscard]] std::map<model::NodeId, std::uint64_t> shares() const;

 private:
  [[nodiscard]] std::size_t first_at(std::uint64_t position) const;
  [[nodiscard]] std::size_t position_before(std::size_t place) const {
    return (place == 0 ? tokens_.size() : place) - 1;
  }
  [[nodiscard]] std::size_t position_after(std::size_t place) const {
    return (place + 1) % tokens_.size();
  }
  [[nodiscard]] std::uint64_t width(std::size_t place) const;  // of the token's range
  [[nodiscard]] std::map<model::NodeId, std::uint64_t> fair_shares() const;
  void enter_first(model::NodeId node, std::size_t count);
  void take(model::NodeId node, std::size_t count);
  void drop(model::NodeId node, std::size_t count);
  void join(std::vector<std::uint64_t>& leaving);
  void hand_over(const std::vector<std::uint64_t>& leaving);
  [[nodiscard]] std::size_t range_to_split(model::NodeId owner, std::uint64_t enough,
                                           std::size_t start) const;

  std::uint32_t tokens_per_weight_;
  std::vector<Token> tokens_;
  std::map<model::NodeId, std::uint32_t> weights_;  // > 0
};

}  // namespace ostraka::protocol::ring
