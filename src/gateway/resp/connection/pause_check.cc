#include "gateway/resp/connection/pause_check.h"

#include "gateway/resp/pubsub/publishing.h"
#include "gateway/resp/script/script_header.h"

#include <algorithm>
#include <string>

namespace ostraka::gateway::resp {
namespace {

// The flags of functions and of uncached scripts are known only on the node where they run.
template <typename Words>
bool may_have_effects(const ServerContext& server, CommandId id, const Words& args) {
  if (id == CommandId::eval) {
    return args[1].size() > kScriptBytesMax || !read_script_header(args[1]).no_writes;
  }
  if (id == CommandId::evalsha) {
    const std::string* const text = server.scripts.find(args[1]);
    return text == nullptr || !read_script_header(*text).no_writes;
  }
  return runs_script(id) ? id == CommandId::fcall : has_effects(id);
}

}  // namespace

// A request that will be rejected anyway is not held back.
bool is_held_by_pause(const ServerContext& server, const ClientState& client, Arguments args) {
  const CommandSpec* const spec = args.empty() ? nullptr : resolve_command(args);
  if (spec == nullptr || !arity_matches(*spec, args.size()) ||
      (!client.authenticated && !is_allowed_unauthenticated(spec->id))) {
    return false;
  }
  // An operator who pauses the clients before a switchover needs the standby to catch up.
  if (spec->id == CommandId::ostraka_standby || spec->id == CommandId::ostraka_site ||
      spec->id == CommandId::auth) {
    return false;
  }
  const auto& queue = client.transaction.queue;
  const bool commits = spec->id == CommandId::ostraka_commit && client.open != nullptr &&
                       !client.open->is_read_only();
  const bool writes =
      commits || may_have_effects(server, spec->id, args) ||
      (spec->id == CommandId::exec && std::ranges::any_of(queue, [&server](const auto& queued) {
         return may_have_effects(server, queued.id, queued.args);
       }));
  return server.pause.holds(writes);
}

}  // namespace ostraka::gateway::resp
