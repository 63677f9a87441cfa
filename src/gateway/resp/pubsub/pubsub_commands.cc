// SUBSCRIBE and related commands, PUBLISH and PUBSUB.
#include "base/glob.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/pubsub/publishing.h"

#include <algorithm>
#include <iterator>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::ChannelKind;
using codec::RespWriter;

// The properties of a subscription command that follow from its name.
struct Family {
  ChannelKind kind;
  std::string_view subscribe;
  std::string_view unsubscribe;
};

constexpr Family kFamilies[] = {
    {.kind = ChannelKind::channel, .subscribe = "subscribe", .unsubscribe = "unsubscribe"},
    {.kind = ChannelKind::pattern, .subscribe = "psubscribe", .unsubscribe = "punsubscribe"},
    {.kind = ChannelKind::shard, .subscribe = "ssubscribe", .unsubscribe = "sunsubscribe"},
};

const Family& family_of(base::ByteView command) {
  for (const Family& family : kFamilies) {
    if (equals_ignoring_case(command, family.subscribe) ||
        equals_ignoring_case(command, family.unsubscribe)) {
      return family;
    }
  }
  return kFamilies[0];
}

// Patterns are counted with channels.
std::size_t count_with(const Subscriptions& subscriptions, ChannelKind kind) {
  return kind == ChannelKind::shard ? subscriptions.of(ChannelKind::shard).size()
                                    : subscriptions.of(ChannelKind::channel).size() +
                                          subscriptions.of(ChannelKind::pattern).size();
}

void confirm(LocalContext& context, ChannelKind kind, std::string_view done,
             std::optional<base::ByteView> name, RespWriter& reply) {
  reply.push(3);
  reply.bulk(done);
  if (name) {
    reply.bulk(*name);
  } else {
    reply.null();
  }
  reply.integer(static_cast<std::int64_t>(count_with(context.client.subscriptions, kind)));
}

void unsubscribe(LocalContext& context, ChannelKind kind, base::ByteView name) {
  Subscriptions& subscriptions = context.client.subscriptions;
  auto& names = subscriptions.of(kind);
  if (const auto found = names.find(name); found != names.end()) {
    context.server.channels.unsubscribe(kind, name, *subscriptions.listener);
    subscriptions.bytes -= Subscriptions::cost_of(name);
    names.erase(found);
  }
}

ChannelKind kind_of_question(base::ByteView subcommand) {
  return subcommand.starts_with('s') || subcommand.starts_with('S') ? ChannelKind::shard
                                                                    : ChannelKind::channel;
}

}  // namespace

void answer_subscribe(LocalContext& context, Arguments args, RespWriter& reply) {
  const Family& family = family_of(args[0]);
  Subscriptions& subscriptions = context.client.subscriptions;
  subscriptions.listener->cluster = context.server.options.cluster;
  const std::optional<AddressKeyspace>& keyspace = context.server.options.keyspace;
  subscriptions.listener->keyspace = keyspace.has_value() ? &*keyspace : nullptr;
  const ConnectionLimits& limits = context.server.options.connection;
  for (const base::ByteView name : args.subspan(1)) {
    if (!subscriptions.of(family.kind).contains(name)) {
      if (name.size() > limits.channel_bytes_max) {
        reply.error("ERR a channel's name is longer than " +
                    std::to_string(limits.channel_bytes_max) + " bytes");
        return;
      }
      if (subscriptions.size() >= limits.subscriptions_max) {
        reply.error("ERR a connection has at most " + std::to_string(limits.subscriptions_max) +
                    " subscriptions");
        return;
      }
      subscriptions.of(family.kind).emplace(name);
      subscriptions.bytes += Subscriptions::cost_of(name);
      context.server.channels.subscribe(family.kind, name, *subscriptions.listener);
    }
    confirm(context, family.kind, family.subscribe, name, reply);
  }
}

void answer_unsubscribe(LocalContext& context, Arguments args, RespWriter& reply) {
  const Family& family = family_of(args[0]);
  const auto& present = context.client.subscriptions.of(family.kind);
  std::vector<std::string> names(args.begin() + 1, args.end());
  if (names.empty()) {
    names.assign(present.begin(), present.end());
  }
  if (names.empty()) {
    confirm(context, family.kind, family.unsubscribe, std::nullopt, reply);
    return;
  }
  for (const std::string& name : names) {
    unsubscribe(context, family.kind, name);
    confirm(context, family.kind, family.unsubscribe, name, reply);
  }
}

void unsubscribe_all(LocalContext& context) {
  for (const Family& family : kFamilies) {
    auto& names = context.client.subscriptions.of(family.kind);
    while (!names.empty()) {
      unsubscribe(context, family.kind, std::string(*names.begin()));
    }
  }
}

bool is_subscription(CommandId id) {
  constexpr CommandId kAll[] = {CommandId::subscribe,  CommandId::unsubscribe,
                                CommandId::psubscribe, CommandId::punsubscribe,
                                CommandId::ssubscribe, CommandId::sunsubscribe};
  return std::ranges::find(kAll, id) != std::end(kAll);
}

codec::PublishedMessage message_of(Arguments args) {
  const bool to_shard = equals_ignoring_case(args[0], "spublish");
  return {.kind = to_shard ? ChannelKind::shard : ChannelKind::channel,
          .channel = args[1],
          .message = args[2]};
}

void answer_publish(LocalContext& context, Arguments args, RespWriter& reply) {
  Channels& channels = context.server.channels;
  const codec::PublishedMessage message = message_of(args);
  if (context.client.open == nullptr) {
    reply.integer(static_cast<std::int64_t>(channels.publish(message)));
    return;
  }
  std::string encoded;
  codec::append(message, encoded);
  if (context.client.open->hold_back(encoded)) {
    reply.integer(static_cast<std::int64_t>(channels.receivers(message.kind, message.channel)));
  } else {
    reply.error(InteractiveTransaction::kTooManyMessages);
  }
}

void answer_pubsub_channels(LocalContext& context, Arguments args, RespWriter& reply) {
  if (args.size() > 3) {
    reply.error(wrong_arity("pubsub|channels"));
    return;
  }
  std::vector<base::ByteView> names;
  context.server.channels.visit(kind_of_question(args[1]), [&](base::ByteView name) {
    if (args.size() == 2 || (name.empty() ? args[2].empty() : base::glob_matches(args[2], name))) {
      names.push_back(name);
    }
  });
  reply.array(names.size());
  for (const base::ByteView name : names) {
    reply.bulk(name);
  }
}

void answer_pubsub_numpat(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  reply.integer(static_cast<std::int64_t>(context.server.channels.names(ChannelKind::pattern)));
}

void answer_pubsub_numsub(LocalContext& context, Arguments args, RespWriter& reply) {
  const Arguments names = args.subspan(2);
  reply.array(2 * names.size());
  for (const base::ByteView name : names) {
    reply.bulk(name);
    reply.integer(static_cast<std::int64_t>(
        context.server.channels.listeners(kind_of_question(args[1]), name)));
  }
}

}  // namespace ostraka::gateway::resp
