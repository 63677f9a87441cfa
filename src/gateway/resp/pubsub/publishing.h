// What connections and transactions need to know of publish and subscribe.
#pragma once

#include "codec/command/result_value.h"
#include "codec/peer/pubsub.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/pubsub/channels.h"

#include <string>

namespace ostraka::gateway::resp {

// The end of a connection, or RESET.
void unsubscribe_all(LocalContext& context);
[[nodiscard]] inline bool publishes(CommandId id) {
  return id == CommandId::publish || id == CommandId::spublish;
}
// Whether others could see what the command does, as far as that is known before.
[[nodiscard]] inline bool has_effects(CommandId id) {
  return is_write(id) || publishes(id) || (runs_script(id) && !has_flag(spec_of(id), "readonly"));
}
// SUBSCRIBE and its kind, whose confirmations are messages.
[[nodiscard]] bool is_subscription(CommandId id);
// Of PUBLISH or SPUBLISH.
[[nodiscard]] codec::PublishedMessage message_of(Arguments args);

// What a script publishes travels with its answer, and goes out where its client is, once the
// script has been carried out. `messages`: codec::append() of each; empty: the answer stays as it
// is.
void attach_messages(base::ByteView messages, std::string& answer);
[[nodiscard]] base::ByteView attached_messages(base::ByteView answer);
void publish_messages(base::ByteView messages, Channels& channels);
// The answer without them; `channels` null: they are not published.
[[nodiscard]] base::ByteView detach_messages(base::ByteView answer, Channels* channels);
// Publishes what is attached to the next result, and leaves that where it is.
void publish_attached(codec::ResultReader results, Channels& channels);

}  // namespace ostraka::gateway::resp
