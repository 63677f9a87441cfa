// Local commands about the connection, such as AUTH, HELLO, PING, READONLY and WAIT.
#include "base/hash.h"
#include "codec/resp/resp_number.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/database/keyspace_address.h"
#include "gateway/resp/psync/followed_databases.h"
#include "gateway/resp/pubsub/publishing.h"
#include "gateway/resp/sentinel/reported_role.h"

#include <algorithm>

namespace ostraka::gateway::resp {
namespace {

using codec::RespProtocol;
using codec::RespWriter;

struct HelloOptions {
  RespProtocol protocol = RespProtocol::resp2;
  bool has_login = false;
  base::ByteView user = {};
  base::ByteView password = {};
  bool has_name = false;
  base::ByteView name = {};
};

// Returns an error reply, or an empty string.
std::string read_hello(Arguments args, HelloOptions& options) {
  ArgumentCursor in(args.subspan(1));
  if (in.has_more()) {
    const std::int64_t version =
        in.integer("ERR Protocol version is not an integer or out of range");
    in.require(version == 2 || version == 3, "NOPROTO unsupported protocol version");
    options.protocol = version == 3 ? RespProtocol::resp3 : RespProtocol::resp2;
  }
  while (in.has_more()) {
    if (in.take("auth", 2)) {
      options.has_login = true;
      options.user = in.word();
      options.password = in.word();
    } else if (in.take("setname", 1)) {
      options.has_name = true;
      options.name = in.word();
    } else {
      in.fail("ERR Syntax error in HELLO option '" + std::string(in.peek()) + "'");
    }
  }
  return in.error();
}

void write_greeting(const LocalContext& context, RespWriter& reply) {
  const ClientState& client = context.client;
  reply.map(7);
  reply.bulk("server");
  reply.bulk("redis");
  reply.bulk("version");
  reply.bulk(kRedisVersion);
  reply.bulk("proto");
  reply.integer(static_cast<std::int64_t>(client.protocol));
  reply.bulk("id");
  reply.integer(static_cast<std::int64_t>(client.id));
  reply.bulk("mode");
  reply.bulk(mode_of(context.server.options));
  reply.bulk("role");
  reply.bulk(reported_role(context).is_master ? "master" : "replica");
  reply.bulk("modules");
  reply.array(0);
}

}  // namespace

void answer_auth(LocalContext& context, Arguments args, RespWriter& reply) {
  if (args.size() > 3) {
    reply.error(text::kSyntax);
    return;
  }
  if (args.size() == 2 && !default_user_logs_in(context.server)) {
    reply.error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
    return;
  }
  const base::ByteView user = args.size() == 3 ? args[1] : auth::kDefaultUser;
  // The user name is the only text that a Redis replica sends and that its operator can choose.
  const std::size_t mark = user.rfind(kReplicaSelectionMark);
  const bool selects = mark != base::ByteView::npos && context.server.users().find(user) == nullptr;
  const base::ByteView selection = selects ? user.substr(mark + kReplicaSelectionMark.size()) : "";
  if (selects && (selection.empty() || selection.size() > kReplicaSelectionBytesMax)) {
    reply.error("ERR the databases to replicate must be a list of at most 1024 bytes, such as 0,3");
    return;
  }
  if (!log_in(context.server, context.client, selects ? user.substr(0, mark) : user, args.back(),
              "AUTH")) {
    reply.error(text::kWrongPass);
    return;
  }
  context.client.sync.selection = selection;
  reply.simple("OK");
}

void answer_echo(LocalContext& /*context*/, Arguments args, RespWriter& reply) {
  reply.bulk(args[1]);
}

void answer_hello(LocalContext& context, Arguments args, RespWriter& reply) {
  ClientState& client = context.client;
  HelloOptions options{.protocol = client.protocol};
  const std::string error = read_hello(args, options);
  if (!error.empty()) {
    reply.error(error);
    return;
  }
  if (options.has_login &&
      !log_in(context.server, client, options.user, options.password, "HELLO")) {
    reply.error(text::kWrongPass);
    return;
  }
  if (!client.authenticated) {
    reply.error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the "
        "RESP protocol version at the same time");
    return;
  }
  if (options.has_name && !is_client_name(options.name)) {
    reply.error("ERR Client names cannot contain spaces, newlines or special characters.");
    return;
  }
  if (options.has_name) {
    client.name = options.name;
  }
  client.protocol = options.protocol;
  RespWriter greeting(reply.out(), client.protocol);
  write_greeting(context, greeting);
}

void answer_ping(LocalContext& context, Arguments args, RespWriter& reply) {
  if (args.size() > 2) {
    reply.error(wrong_arity("ping"));
  } else if (context.client.subscriptions.any() && !reply.is_resp3()) {
    reply.array(2);  // the shape of a message, which is all that subscribed clients expect
    reply.bulk("pong");
    reply.bulk(args.size() == 2 ? args[1] : base::ByteView());
  } else if (args.size() == 2) {
    reply.bulk(args[1]);
  } else {
    reply.simple("PONG");
  }
}

void answer_quit(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  context.client.close_after_reply = true;
  reply.simple("OK");
}

void answer_reset(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  unsubscribe_all(context);
  end_tracking(context);
  context.server.monitors.remove(context.client);
  context.client.reset();
  select_address_keyspace(context.server, context.client);
  become_default_user(context.server, context.client);
  RespWriter(reply.out(), context.client.protocol).simple("RESET");
}

void answer_select(LocalContext& context, Arguments args, RespWriter& reply) {
  DatabaseChoice choice = choose_database(context.server, args[1]);
  if (choice && context.client.open != nullptr && !isolation_error(*choice).empty()) {
    choice = std::unexpected(isolation_error(*choice));
    context.client.open->fail(choice.error());
  }
  if (is_transient(choice) && context.client.open != nullptr) {
    context.client.open->fail(choice.error());
  }
  select(choice, context.client, reply);
}

// Hashes only the host of HOST:PORT, because every connection has a different port.
std::uint64_t source_of(std::string_view address) {
  return base::hash64(address.substr(0, address.rfind(':')));
}

void answer_readonly(LocalContext& context, Arguments args, RespWriter& reply) {
  base::Duration bound = context.server.options.readonly_staleness_max;
  if (args.size() > 2) {
    reply.error(wrong_arity("readonly"));
    return;
  }
  if (args.size() == 2 && equals_ignoring_case(args[1], "any")) {
    context.client.read_with({.kind = router::ConsistencyKind::stale, .max_staleness = {}});
    reply.simple("OK");
    return;
  }
  if (args.size() == 2) {
    constexpr std::int64_t kMillisecondsMax = 3'600'000;
    const auto milliseconds = codec::parse_resp_integer(args[1]);
    if (!milliseconds || *milliseconds < 0 || *milliseconds > kMillisecondsMax) {
      reply.error(text::kNotInteger);
      return;
    }
    bound = base::Duration::milliseconds(*milliseconds);
  }
  context.client.read_with({.kind = router::ConsistencyKind::bounded_staleness,
                            .max_staleness = bound,
                            .source = source_of(context.client.address)});
  reply.simple("OK");
}

void answer_readwrite(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  context.client.read_with({});
  reply.simple("OK");
}

void answer_unwatch(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  context.client.watched.clear();
  reply.simple("OK");
}

void answer_role(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  const ReportedRole role = reported_role(context);
  if (!role.is_master) {
    const char* const without_link = role.is_standby ? "sync" : "connect";
    reply.array(5);
    reply.bulk("slave");
    reply.bulk(role.master_host);
    reply.integer(role.master_port);
    reply.bulk(role.is_link_up ? "connected" : without_link);
    reply.integer(0);  // replication offset
    return;
  }
  reply.array(3);
  reply.bulk("master");
  reply.integer(0);  // replication offset; each Redis replica has its own
  const std::vector<SentinelNode> replicas = role.replicas.value_or(std::vector<SentinelNode>());
  reply.array(replicas.size());
  for (const SentinelNode& replica : replicas) {
    reply.array(3);
    reply.bulk(replica.host);
    reply.bulk_integer(replica.port);
    reply.bulk_integer(0);
  }
}

void answer_time(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  const std::int64_t now = context.server.router.log_time_now().as_milliseconds();
  reply.array(2);
  reply.bulk_integer(now / 1000);
  reply.bulk_integer(now % 1000 * 1000);
}

void answer_wait(LocalContext& context, Arguments args, RespWriter& reply) {
  const auto replicas = codec::parse_resp_integer(args[1]);
  const auto timeout = codec::parse_resp_integer(args[2]);
  if (!replicas) {
    reply.error(text::kNotInteger);
  } else if (!timeout) {
    reply.error("ERR timeout is not an integer or out of range");
  } else if (*timeout < 0) {
    reply.error("ERR timeout is negative");
  } else {
    // Replies leave in order, so every earlier write of this connection is acknowledged by now.
    WriteTracker* const writes = context.client.writes.get();
    reply.integer(writes == nullptr ? context.server.info.facts().acknowledging_replicas
                                    : writes->known_replicas());
  }
}

}  // namespace ostraka::gateway::resp
