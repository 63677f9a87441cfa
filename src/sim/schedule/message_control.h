// Gives an exact schedule control over individual protocol messages and elections.
//
// The wrapper around each protocol instance (invariants/protocol_observer.cc) consults this class
// before a message is sent. A held message has not left its sender: it is lost if the sender's
// process ends, or if the receiver is down when it is released. Each sender's messages leave in
// order. Threads: one. Ownership: values only.
#pragma once

#include "model/ids.h"
#include "protocol/core/effects.h"
#include "protocol/core/invariants/engine_probe.h"
#include "protocol/core/message.h"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

namespace ostraka::sim {

// Matches messages by kind, sender and receiver. An unset field matches everything.
struct MessageRule {
  std::uint8_t kind = 0;  // 0 = any
  bool own_term = false;  // only messages with an entry of the sender's term
  model::NodeId from;
  model::NodeId to;

  [[nodiscard]] bool matches(const protocol::Message& message) const;
};

// `name` is `any` or one of the engine's message kinds (for Raft: append, append_ack, heartbeat,
// …). The suffix `_own` also requires an entry of the sender's term. Returns false if unknown.
[[nodiscard]] bool set_kind(MessageRule& rule, std::string_view name,
                            const protocol::EngineProbe& engine);

class MessageControl {
 public:
  // Holds matching messages from now on.
  void hold(const MessageRule& rule) { rules_.push_back(rule); }
  // Lets the held messages between two nodes (none = any) leave, and keeps the rules.
  void pass(model::NodeId from, model::NodeId to);
  // Like pass(), but also removes the pair's rules.
  void release(model::NodeId from, model::NodeId to);
  // Discards the pair's held messages.
  void drop(model::NodeId from, model::NodeId to);
  // Disables or enables the node's election timer.
  void set_quiet(model::NodeId node, bool quiet);
  void end();  // releases all messages and enables all elections

  [[nodiscard]] std::size_t held(const MessageRule& rule) const;
  // Messages that left since the last forget_sent().
  [[nodiscard]] std::size_t sent(const MessageRule& rule) const;
  void forget_sent() { sent_.clear(); }
  // Senders with released messages, which leave at the sender's next event.
  [[nodiscard]] std::vector<model::NodeId> senders_to_wake() const;

  // --- For the wrapper. ---
  [[nodiscard]] bool is_quiet(model::NodeId node) const { return quiet_.contains(node); }
  // Adds released messages to the outboxes. Call before the step fills them.
  void let_go(model::NodeId sender, protocol::AppendToken durable, protocol::Effects& effects);
  // Removes the messages to be held from the outboxes, starting at the given indexes.
  void keep(model::NodeId sender, std::size_t now_from, std::size_t delayed_from,
            protocol::Effects& effects);
  void note_sent(const protocol::Message& message);
  void crashed(model::NodeId sender) { kept_.erase(sender); }

 private:
  struct Kept {
    protocol::AppendToken token;  // 0 = waits for no write
    protocol::Message message;
    bool may_leave = false;
  };
  struct Sent {
    std::uint8_t kind;
    bool own_term;
    model::NodeId from;
    model::NodeId to;
  };
  [[nodiscard]] bool is_held(const protocol::Message& message) const;

  std::vector<MessageRule> rules_;
  std::map<model::NodeId, std::deque<Kept>> kept_;
  std::set<model::NodeId> quiet_;
  std::deque<Sent> sent_;  // bounded
};

}  // namespace ostraka::sim
