// CLIENT TRACKING, CACHING, TRACKINGINFO, GETREDIR.
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/tracking/tracking.h"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::RespWriter;

constexpr std::size_t kPrefixesMax = 1024;

struct Wanted {
  TrackedClient client;
  std::vector<base::ByteView> prefixes = {};
};

bool is_connected(const ServerContext& server, std::uint64_t id) {
  bool found = false;
  server.visit_clients([&](const ClientState& client) { found = found || client.id == id; });
  return found;
}

void read_redirect(const ServerContext& server, ArgumentCursor& in, TrackedClient& wanted) {
  in.require(wanted.redirect == 0, "ERR A client can only redirect to a single other client");
  const std::int64_t id = in.integer();
  wanted.redirect = static_cast<std::uint64_t>(id);
  in.require(id >= 0 && is_connected(server, wanted.redirect),
             "ERR The client ID you want redirect to does not exist");
}

// This function and those below return an error reply, or an empty string.
std::string read_tracking_options(const ServerContext& server, Arguments options, Wanted& wanted) {
  ArgumentCursor in(options);
  while (in.has_more()) {
    if (in.take("redirect", 1)) {
      read_redirect(server, in, wanted.client);
    } else if (in.take("prefix", 1)) {
      wanted.prefixes.push_back(in.word());
    } else if (in.take("bcast")) {
      wanted.client.broadcasts = true;
    } else if (in.take("optin")) {
      wanted.client.opts_in = true;
    } else if (in.take("optout")) {
      wanted.client.opts_out = true;
    } else if (in.take("noloop")) {
      wanted.client.no_loop = true;
    } else {
      in.fail();
    }
  }
  return in.error();
}

bool overlap(base::ByteView a, base::ByteView b) { return a.starts_with(b) || b.starts_with(a); }

std::string refusal_of_prefixes(const Wanted& wanted, const TrackedClient* present) {
  for (std::size_t i = 0; i < wanted.prefixes.size(); ++i) {
    const base::ByteView prefix = wanted.prefixes[i];
    if (present != nullptr) {
      for (const std::string& other : present->prefixes) {
        if (overlap(prefix, other)) {
          return fmt::format(
              "ERR Prefix '{}' overlaps with an existing prefix '{}'. Prefixes for a single client "
              "must not overlap.",
              prefix, other);
        }
      }
    }
    for (std::size_t j = i + 1; j < wanted.prefixes.size(); ++j) {
      if (overlap(prefix, wanted.prefixes[j])) {
        return fmt::format(
            "ERR Prefix '{}' overlaps with another provided prefix '{}'. Prefixes for a single "
            "client must not overlap.",
            prefix, wanted.prefixes[j]);
      }
    }
  }
  const std::size_t count =
      wanted.prefixes.size() + (present == nullptr ? 0 : present->prefixes.size());
  return count > kPrefixesMax
             ? fmt::format("ERR a connection has at most {} prefixes", kPrefixesMax)
             : std::string();
}

std::string refusal_of(const Wanted& wanted, const TrackedClient* present) {
  const TrackedClient& client = wanted.client;
  if (!client.broadcasts && !wanted.prefixes.empty()) {
    return "ERR PREFIX option requires BCAST mode to be enabled";
  }
  if (present != nullptr && present->broadcasts != client.broadcasts) {
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  }
  if (client.broadcasts && (client.opts_in || client.opts_out)) {
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  }
  if (client.opts_in && client.opts_out) {
    return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  }
  if (present != nullptr &&
      ((client.opts_in && present->opts_out) || (client.opts_out && present->opts_in))) {
    return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  }
  return client.broadcasts ? refusal_of_prefixes(wanted, present) : std::string();
}

void begin_tracking(LocalContext& context, Wanted& wanted) {
  Tracking& tracking = context.server.tracking;
  std::unique_ptr<TrackedClient>& present = context.client.tracking;
  if (present == nullptr) {
    wanted.client.number = context.server.prng.next() | 1U;
  } else {
    wanted.client.number = present->number;
    wanted.client.prefixes = std::move(present->prefixes);
  }
  if (wanted.client.broadcasts && wanted.prefixes.empty()) {
    wanted.prefixes.emplace_back();
  }
  for (const base::ByteView prefix : wanted.prefixes) {
    wanted.client.prefixes.emplace(prefix);
    tracking.add_prefix(wanted.client.number, prefix);
  }
  tracking.add(wanted.client.number, *context.client.subscriber, wanted.client.no_loop);
  present = std::make_unique<TrackedClient>(std::move(wanted.client));
}

}  // namespace

void end_tracking(LocalContext& context) {
  if (context.client.tracking == nullptr) {
    return;
  }
  const TrackedClient& client = *context.client.tracking;
  for (const std::string& prefix : client.prefixes) {
    context.server.tracking.remove_prefix(client.number, prefix);
  }
  context.server.tracking.remove(client.number);
  context.client.tracking.reset();
}

void answer_client_tracking(LocalContext& context, Arguments args, RespWriter& reply) {
  Wanted wanted;
  std::string error = read_tracking_options(context.server, args.subspan(3), wanted);
  const bool begins = equals_ignoring_case(args[2], "on");
  if (error.empty() && begins) {
    error = refusal_of(wanted, context.client.tracking.get());
  } else if (error.empty() && !equals_ignoring_case(args[2], "off")) {
    error = text::kSyntax;
  }
  if (!error.empty()) {
    reply.error(error);
    return;
  }
  if (begins) {
    begin_tracking(context, wanted);
  } else {
    end_tracking(context);
  }
  reply.simple("OK");
}

void answer_client_caching(LocalContext& context, Arguments args, RespWriter& reply) {
  TrackedClient* const client = context.client.tracking.get();
  const bool yes = equals_ignoring_case(args[2], "yes");
  if (client == nullptr) {
    reply.error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  } else if (!yes && !equals_ignoring_case(args[2], "no")) {
    reply.error(text::kSyntax);
  } else if (yes && !client->opts_in) {
    reply.error("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  } else if (!yes && !client->opts_out) {
    reply.error("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  } else {
    client->caching_for = context.client.commands + 1;
    reply.simple("OK");
  }
}

void answer_client_getredir(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  const TrackedClient* const client = context.client.tracking.get();
  reply.integer(client == nullptr ? -1 : static_cast<std::int64_t>(client->redirect));
}

void answer_client_trackinginfo(LocalContext& context, Arguments args, RespWriter& reply) {
  const TrackedClient* const client = context.client.tracking.get();
  std::vector<std::string_view> flags;
  if (client == nullptr) {
    flags.emplace_back("off");
  } else {
    const bool is_named = client->caching_for > context.client.commands;
    const std::pair<bool, std::string_view> states[] = {
        {true, "on"},
        {client->broadcasts, "bcast"},
        {client->opts_in, "optin"},
        {client->opts_in && is_named, "caching-yes"},
        {client->opts_out, "optout"},
        {client->opts_out && is_named, "caching-no"},
        {client->no_loop, "noloop"},
        {client->is_broken, "broken_redirect"}};
    for (const auto& [is_set, name] : states) {
      if (is_set) {
        flags.push_back(name);
      }
    }
  }
  reply.map(3);
  reply.bulk("flags");
  reply.set(flags.size());
  for (const std::string_view flag : flags) {
    reply.bulk(flag);
  }
  reply.bulk("redirect");
  answer_client_getredir(context, args, reply);
  reply.bulk("prefixes");
  reply.array(client == nullptr ? 0 : client->prefixes.size());
  if (client != nullptr) {
    for (const std::string& prefix : client->prefixes) {
      reply.bulk(prefix);
    }
  }
}

}  // namespace ostraka::gateway::resp
