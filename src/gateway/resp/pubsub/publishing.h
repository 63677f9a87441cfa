// Pub/sub helpers for connections, transactions and scripts.
#pragma once

#include "codec/command/result_value.h"
#include "codec/peer/pubsub.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/pubsub/channels.h"

#include <string>

namespace ostraka::gateway::resp {

// Called when a connection closes, and for RESET.
void unsubscribe_all(LocalContext& context);
[[nodiscard]] inline bool publishes(CommandId id) {
  return id == CommandId::publish || id == CommandId::spublish;
}
// Whether the command may have effects that other clients can see.
[[nodiscard]] inline bool has_effects(CommandId id) {
  return is_write(id) || publishes(id) || (runs_script(id) && !has_flag(spec_of(id), "readonly"));
}
// True for SUBSCRIBE and related commands, whose confirmations are messages.
[[nodiscard]] bool is_subscription(CommandId id);
// The message of a PUBLISH or SPUBLISH command.
[[nodiscard]] codec::PublishedMessage message_of(Arguments args);

// Messages that a script publishes travel with its answer. The client's node publishes them after
// the script has committed. `messages` is a sequence of codec::append() outputs; if it is empty,
// the answer is unchanged.
void attach_messages(base::ByteView messages, std::string& answer);
[[nodiscard]] base::ByteView attached_messages(base::ByteView answer);
void publish_messages(base::ByteView messages, Channels& channels);
// Returns the answer without its messages, and publishes them unless `channels` is null.
[[nodiscard]] base::ByteView detach_messages(base::ByteView answer, Channels* channels);
// Publishes the messages attached to the next result, without consuming that result.
void publish_attached(codec::ResultReader results, Channels& channels);

// Whether the call runs a script or a transaction whose answer may carry messages.
[[nodiscard]] bool may_carry_messages(const router::Call& call);
// Whether the call may have been applied although its answer will not be rendered.
[[nodiscard]] inline bool is_answer_lost(const base::Result<base::ByteView>& results,
                                         bool has_client) {
  return results.has_value()
             ? !has_client
             : base::certainty_of(results.error().code) == base::Certainty::indefinite;
}

}  // namespace ostraka::gateway::resp
