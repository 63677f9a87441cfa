// CLIENT subcommands that describe or name connections, such as LIST, INFO and SETNAME.
#include "codec/resp/resp_number.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/blocking/blocked_command.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/database/keyspace_address.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::RespWriter;

std::string flags_text(const ClientState& client) {
  std::string flags;
  if (client.is_monitor) {
    flags.push_back('O');
  }
  if (client.is_replica) {
    flags.push_back('S');
  }
  if (client.subscriptions.any()) {
    flags.push_back('P');
  }
  if (client.transaction.active) {
    flags.push_back('x');
  }
  if (client.blocked) {
    flags.push_back('b');
  }
  if (client.tracking != nullptr) {
    flags += client.tracking->is_broken ? "tR" : "t";
    flags += client.tracking->broadcasts ? "B" : "";
  }
  if (client.consistency.kind != router::ConsistencyKind::linearizable) {
    flags.push_back('r');
  }
  if (client.close_after_reply) {
    flags.push_back('c');
  }
  if (client.no_evict) {
    flags.push_back('e');
  }
  return flags.empty() ? "N" : flags;
}

struct ListFilter {
  bool by_id = false;
  std::optional<ClientType> type;
  std::vector<std::uint64_t> ids;
};

// Returns an error reply, or an empty string.
std::string read_list_filter(Arguments args, ListFilter& filter) {
  if (args.size() == 2) {
    return {};
  }
  if (args.size() == 4 && equals_ignoring_case(args[2], "type")) {
    filter.type = client_type_named(args[3]);
    return filter.type ? std::string() : unknown_client_type(args[3]);
  }
  if (args.size() > 3 && equals_ignoring_case(args[2], "id")) {
    filter.by_id = true;
    for (const base::ByteView word : args.subspan(3)) {
      const auto id = codec::parse_resp_integer(word);
      if (!id) {
        return "ERR Invalid client ID";
      }
      filter.ids.push_back(static_cast<std::uint64_t>(*id));
    }
    return {};
  }
  return std::string(text::kSyntax);
}

}  // namespace

bool is_client_name(base::ByteView name) {
  return std::ranges::all_of(name, [](char c) { return c >= '!' && c <= '~'; });
}

ClientType type_of(const ClientState& client) {
  if (client.is_replica) {
    return ClientType::replica;
  }
  return client.subscriptions.any() ? ClientType::pubsub : ClientType::normal;
}

std::optional<ClientType> client_type_named(base::ByteView name) {
  struct Named {
    std::string_view name;
    ClientType type;
  };
  constexpr Named kTypes[] = {{.name = "normal", .type = ClientType::normal},
                              {.name = "pubsub", .type = ClientType::pubsub},
                              {.name = "master", .type = ClientType::master},
                              {.name = "replica", .type = ClientType::replica},
                              {.name = "slave", .type = ClientType::replica}};
  for (const Named& each : kTypes) {
    if (equals_ignoring_case(name, each.name)) {
      return each.type;
    }
  }
  return std::nullopt;
}

std::string unknown_client_type(base::ByteView name) {
  return fmt::format("ERR Unknown client type '{}'", name);
}

std::string describe_client(const ServerContext& server, const ClientState& client,
                            base::Instant now) {
  const auto seconds = [now](base::Instant since) {
    return (now - since).as_milliseconds() / 1000;
  };
  const auto queued =
      client.transaction.active ? static_cast<std::int64_t>(client.transaction.queue.size()) : -1;
  std::string line = fmt::format(
      "id={} addr={} laddr={} fd=0 name={} age={} idle={} flags={} db={} sub={} psub={} "
      "ssub={} multi={}",
      client.id, client.address, client.local_address, client.name, seconds(client.connected_at),
      seconds(client.last_active), flags_text(client), shown_database(server, client),
      client.subscriptions.of(codec::ChannelKind::channel).size(),
      client.subscriptions.of(codec::ChannelKind::pattern).size(),
      client.subscriptions.of(codec::ChannelKind::shard).size(), queued);
  line += fmt::format(
      " qbuf=0 qbuf-free=0 argv-mem=0 multi-mem={} rbs=0 rbp=0 obl=0 oll=0 omem={} tot-mem={} "
      "events=r cmd={} user={} redir={} resp={} lib-name={} lib-ver={}",
      client.transaction.bytes, client.output_pending,
      client.output_pending + client.transaction.bytes, spec_of(client.last_command).name,
      user_name_of(client),
      client.tracking == nullptr ? -1 : static_cast<std::int64_t>(client.tracking->redirect),
      static_cast<int>(client.protocol), client.library_name, client.library_version);
  return line;
}

void answer_client_getname(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  if (context.client.name.empty()) {
    reply.null();
  } else {
    reply.bulk(context.client.name);
  }
}

void answer_client_id(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  reply.integer(static_cast<std::int64_t>(context.client.id));
}

void answer_client_info(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  reply.verbatim(describe_client(context.server, context.client, context.server.executor.now()) +
                 "\n");
}

void answer_client_list(LocalContext& context, Arguments args, RespWriter& reply) {
  ListFilter filter;
  const std::string error = read_list_filter(args, filter);
  if (!error.empty()) {
    reply.error(error);
    return;
  }
  std::string lines;
  const base::Instant now = context.server.executor.now();
  context.server.visit_clients([&](const ClientState& client) {
    const bool wanted =
        filter.type.value_or(type_of(client)) == type_of(client) &&
        (!filter.by_id || std::ranges::find(filter.ids, client.id) != filter.ids.end());
    if (wanted) {
      lines += describe_client(context.server, client, now) + "\n";
    }
  });
  reply.verbatim(lines);
}

void answer_client_no_evict(LocalContext& context, Arguments args, RespWriter& reply) {
  const bool on = equals_ignoring_case(args[2], "on");
  if (!on && !equals_ignoring_case(args[2], "off")) {
    reply.error(text::kSyntax);
    return;
  }
  context.client.no_evict = on;
  reply.simple("OK");
}

void answer_client_setinfo(LocalContext& context, Arguments args, RespWriter& reply) {
  if (!is_client_name(args[3])) {
    reply.error(
        fmt::format("ERR {} cannot contain spaces, newlines or special characters.", args[2]));
  } else if (equals_ignoring_case(args[2], "lib-name")) {
    context.client.library_name = args[3];
    reply.simple("OK");
  } else if (equals_ignoring_case(args[2], "lib-ver")) {
    context.client.library_version = args[3];
    reply.simple("OK");
  } else {
    reply.error(fmt::format("ERR Unrecognized option '{}'", args[2]));
  }
}

void answer_client_setname(LocalContext& context, Arguments args, RespWriter& reply) {
  if (!is_client_name(args[2])) {
    reply.error("ERR Client names cannot contain spaces, newlines or special characters.");
    return;
  }
  context.client.name = args[2];
  reply.simple("OK");
}

void answer_client_unblock(LocalContext& context, Arguments args, RespWriter& reply) {
  const bool as_error = args.size() == 4 && equals_ignoring_case(args[3], "error");
  if (args.size() > 4) {
    reply.error(wrong_subcommand(args));
    return;
  }
  if (args.size() == 4 && !as_error && !equals_ignoring_case(args[3], "timeout")) {
    reply.error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    return;
  }
  const auto id = codec::parse_resp_integer(args[2]);
  if (!id) {
    reply.error(text::kNotInteger);
    return;
  }
  const Unblock how = as_error ? Unblock::as_error : Unblock::as_timeout;
  BlockedCommands* const blocked = context.server.blocked;
  const bool ended = blocked != nullptr && blocked->unblock(static_cast<std::uint64_t>(*id), how);
  reply.integer(ended ? 1 : 0);
}

}  // namespace ostraka::gateway::resp
