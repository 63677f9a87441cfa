// CLIENT KILL, PAUSE and UNPAUSE, which cover the whole cluster, and CLIENT REPLY.
#include "codec/resp/resp_number.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/server/cluster_wide_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::RespWriter;

// The filter of CLIENT KILL. A client must match every field that is set.
struct KillFilter {
  std::optional<std::uint64_t> id;
  std::optional<base::ByteView> address;
  std::optional<base::ByteView> local_address;
  std::optional<ClientType> type;
  std::optional<std::string_view> user;
  bool spares_self = true;

  [[nodiscard]] bool fits(const ClientState& client) const {
    return id.value_or(client.id) == client.id &&
           address.value_or(client.address) == client.address &&
           local_address.value_or(client.local_address) == client.local_address &&
           type.value_or(type_of(client)) == type_of(client) &&
           user.value_or(user_name_of(client)) == user_name_of(client);
  }
};

// Returns an error reply, or an empty string.
std::string read_filter(Arguments options, KillFilter& filter) {
  ArgumentCursor in(options);
  while (in.has_more()) {
    if (in.take("id", 1)) {
      filter.id =
          static_cast<std::uint64_t>(in.integer_from(1, "ERR client-id should be greater than 0"));
    } else if (in.take("type", 1)) {
      const base::ByteView name = in.word();
      filter.type = in.value_of(client_type_named(name), unknown_client_type(name));
    } else if (in.take("addr", 1)) {
      filter.address = in.word();
    } else if (in.take("laddr", 1)) {
      filter.local_address = in.word();
    } else if (in.take("user", 1)) {
      filter.user = in.word();
    } else if (in.take("skipme", 1)) {
      filter.spares_self = in.take("yes");
      in.require(filter.spares_self || in.take("no"));
    } else {
      in.fail();
    }
  }
  return in.error();
}

// A parsed CLIENT KILL, PAUSE or UNPAUSE.
struct ClientControl {
  std::optional<KillFilter> kill = {};
  bool is_old_kill = false;           // by an address alone
  PauseKind pause = PauseKind::none;  // none, without `kill`: UNPAUSE
  base::Duration length = {};
};

JobResult<ClientControl> read_pause(Arguments args) {
  constexpr std::int64_t kYear = std::int64_t{365} * 24 * 3600 * 1000;
  const bool only_writes = args.size() == 4 && equals_ignoring_case(args[3], "write");
  if (args.size() > 4) {
    return reject(wrong_subcommand(args));
  }
  if (args.size() == 4 && !only_writes && !equals_ignoring_case(args[3], "all")) {
    return reject("ERR CLIENT PAUSE mode must be WRITE or ALL");
  }
  const auto milliseconds = codec::parse_resp_integer(args[2]);
  if (!milliseconds) {
    return reject("ERR timeout is not an integer or out of range");
  }
  if (*milliseconds < 0) {
    return reject("ERR timeout is negative");
  }
  return ClientControl{.pause = only_writes ? PauseKind::writes : PauseKind::all,
                       .length = base::Duration::milliseconds(std::min(*milliseconds, kYear))};
}

JobResult<ClientControl> read_control(Arguments args) {
  if (args.size() < 3) {
    return ClientControl();
  }
  if (equals_ignoring_case(args[1], "pause")) {
    return read_pause(args);
  }
  KillFilter filter;
  if (args.size() == 3) {
    filter.address = args[2];
    filter.spares_self = false;
  } else if (const std::string error = read_filter(args.subspan(2), filter); !error.empty()) {
    return reject(error);
  }
  return ClientControl{.kill = filter, .is_old_kill = args.size() == 3};
}

// Another node may not know the user yet, or no longer, so only the caller's node checks it.
JobResult<ClientControl> read_checked_control(const ServerContext& server, Arguments args) {
  JobResult<ClientControl> control = read_control(args);
  if (control.has_value() && control->kill && control->kill->user &&
      server.users().find(*control->kill->user) == nullptr) {
    return reject(fmt::format("ERR No such user '{}'", *control->kill->user));
  }
  return control;
}

// Returns the number of clients killed. The connection of `caller`, which is null at another
// address, closes after the reply.
std::uint64_t apply_control(ServerContext& server, const ClientControl& control,
                            ClientState* caller) {
  if (!control.kill.has_value()) {
    control.pause == PauseKind::none || server.draining
        ? server.pause.end()
        : server.pause.begin(control.pause, server.executor.now() + control.length);
    return 0;
  }
  const auto is_caller = [caller](std::uint64_t id) {
    return caller != nullptr && id == caller->id;
  };
  std::vector<std::uint64_t> chosen;
  server.visit_clients([&](const ClientState& client) {
    if (control.kill->fits(client) && !(control.kill->spares_self && is_caller(client.id))) {
      chosen.push_back(client.id);
    }
  });
  for (const std::uint64_t id : chosen) {
    if (is_caller(id)) {
      caller->close_after_reply = true;
    } else {
      server.end_client(id);
    }
  }
  return chosen.size();
}

void write_control_reply(const ClientControl& control, std::uint64_t killed, RespWriter& reply) {
  if (control.is_old_kill && killed == 0) {
    reply.error("ERR No such client");
  } else if (control.kill.has_value() && !control.is_old_kill) {
    reply.integer(static_cast<std::int64_t>(killed));
  } else {
    reply.simple("OK");
  }
}

}  // namespace

port::Task<bool> await_earlier_writes(ServerContext* server, base::Instant paused_at,
                                      const ClientState* caller) {
  // Less than another node waits for the answer.
  const base::Instant deadline = paused_at + base::Duration::seconds(3);
  while (server->pause.is_on() && server->is_writing(paused_at, caller)) {
    if (server->executor.now() >= deadline) {
      co_return false;
    }
    co_await port::delay(base::Duration::milliseconds(2));
  }
  co_return !server->pause.has_unknown_outcome_since(paused_at);
}

// An ID names a connection of this address, and a client's address only one connection.
bool is_client_control_local(const ServerContext& server, Arguments args) {
  const JobResult<ClientControl> control = read_checked_control(server, args);
  if (control.has_value() && control->pause != PauseKind::none && server.is_writing != nullptr &&
      server.is_writing(server.executor.now(), nullptr)) {
    return false;
  }
  if (server.cluster_link == nullptr || server.cluster_link->is_alone()) {
    return true;
  }
  if (!control.has_value() || !control->kill.has_value()) {
    return !control.has_value();
  }
  bool is_here = control->kill->id.has_value();
  if (const std::optional<base::ByteView> address = control->kill->address; address.has_value()) {
    server.visit_clients(
        [&](const ClientState& client) { is_here = is_here || client.address == *address; });
  }
  return is_here;
}

void answer_client_control(LocalContext& context, Arguments args, RespWriter& reply) {
  const JobResult<ClientControl> control = read_checked_control(context.server, args);
  if (!control.has_value()) {
    reply.error(control.error());
  } else if (!is_client_control_local(context.server, args)) {
    reply.error(fmt::format("ERR the command was not run: {}", kNotBesideScripts));
  } else {
    write_control_reply(*control, apply_control(context.server, *control, &context.client), reply);
  }
}

JobTask<> run_client_control(JobContext* job, Arguments args) {
  OSTRAKA_CO_ASSIGN(const ClientControl control, read_checked_control(job->server, args));
  std::vector<std::string> words(args.begin(), args.end());
  if (control.pause != PauseKind::none) {
    words[2] = std::to_string(control.length.as_milliseconds());
  }
  const base::Instant began = job->server.executor.now();
  std::uint64_t killed = apply_control(job->server, control, &job->client);
  ClusterLink::Outcome elsewhere;
  if (job->server.cluster_link != nullptr) {
    port::Completion<ClusterLink::Outcome> done;
    job->server.cluster_link->control_clients(std::move(words), done.callback());
    elsewhere = co_await job->wait_for(std::move(done));
  }
  killed += elsewhere.killed;
  if (!elsewhere.missed.empty() && !(control.kill && control.kill->address && killed > 0)) {
    co_return reject(
        fmt::format("UNKNOWN the command took effect on only a part of the cluster{}: {}",
                    control.kill ? fmt::format(", where it closed {} connections", killed) : "",
                    elsewhere.missed));
  }
  if (control.pause != PauseKind::none) {
    const bool are_finished =
        co_await job->wait_for(await_earlier_writes(&job->server, began, &job->client));
    if (!are_finished || elsewhere.is_writing) {
      co_return reject(
          "UNKNOWN the pause is in effect, but earlier writes may still be applied: check the "
          "cluster's health, and repeat the command");
    }
  }
  write_control_reply(control, killed, job->reply);
  co_return {};
}

std::uint64_t control_local_clients(ServerContext& server, Arguments args) {
  const JobResult<ClientControl> control = read_control(args);
  return control.has_value() ? apply_control(server, *control, nullptr) : 0;
}

// OFF and SKIP get no reply themselves.
void answer_client_reply(LocalContext& context, Arguments args, RespWriter& reply) {
  Replies& replies = context.client.replies;
  if (equals_ignoring_case(args[2], "on")) {
    replies = Replies::on;
    reply.simple("OK");
  } else if (equals_ignoring_case(args[2], "off")) {
    replies = Replies::off;
  } else if (!equals_ignoring_case(args[2], "skip")) {
    reply.error(text::kSyntax);
  } else if (replies != Replies::off) {
    replies = Replies::skip_next;
  }
}

}  // namespace ostraka::gateway::resp
