// CLIENT KILL, PAUSE, UNPAUSE and REPLY.
#include "codec/resp/resp_number.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"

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

// Returns the number of clients killed. The caller's own connection closes after the reply.
std::int64_t kill(LocalContext& context, const KillFilter& filter) {
  std::vector<std::uint64_t> chosen;
  context.server.visit_clients([&](const ClientState& client) {
    if (filter.fits(client) && !(filter.spares_self && client.id == context.client.id)) {
      chosen.push_back(client.id);
    }
  });
  for (const std::uint64_t id : chosen) {
    if (id == context.client.id) {
      context.client.close_after_reply = true;
    } else {
      context.server.end_client(id);
    }
  }
  return static_cast<std::int64_t>(chosen.size());
}

}  // namespace

void answer_client_kill(LocalContext& context, Arguments args, RespWriter& reply) {
  KillFilter filter;
  if (args.size() == 3) {  // the old form: an address
    filter.address = args[2];
    filter.spares_self = false;
    if (kill(context, filter) == 0) {
      reply.error("ERR No such client");
    } else {
      reply.simple("OK");
    }
    return;
  }
  std::string error = read_filter(args.subspan(2), filter);
  if (error.empty() && filter.user && context.server.users().find(*filter.user) == nullptr) {
    error = fmt::format("ERR No such user '{}'", *filter.user);
  }
  if (!error.empty()) {
    reply.error(error);
    return;
  }
  reply.integer(kill(context, filter));
}

void answer_client_pause(LocalContext& context, Arguments args, RespWriter& reply) {
  constexpr std::int64_t kYear = std::int64_t{365} * 24 * 3600 * 1000;
  const bool only_writes = args.size() == 4 && equals_ignoring_case(args[3], "write");
  if (args.size() > 4) {
    reply.error(wrong_subcommand(args));
    return;
  }
  if (args.size() == 4 && !only_writes && !equals_ignoring_case(args[3], "all")) {
    reply.error("ERR CLIENT PAUSE mode must be WRITE or ALL");
    return;
  }
  const auto milliseconds = codec::parse_resp_integer(args[2]);
  if (!milliseconds) {
    reply.error("ERR timeout is not an integer or out of range");
    return;
  }
  if (*milliseconds < 0) {
    reply.error("ERR timeout is negative");
    return;
  }
  const auto length = base::Duration::milliseconds(std::min(*milliseconds, kYear));
  context.server.pause.begin(only_writes ? PauseKind::writes : PauseKind::all,
                             context.server.executor.now() + length);
  reply.simple("OK");
}

void answer_client_unpause(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  context.server.pause.end();
  reply.simple("OK");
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
