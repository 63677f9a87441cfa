// What a connection does while commands are not begun: CLIENT PAUSE.
#include "gateway/resp/internal/connection.h"
#include "gateway/resp/internal/publishing.h"
#include "gateway/resp/internal/script_header.h"

#include <algorithm>

namespace ostraka::gateway::resp {
namespace {

// Flags of functions, and of scripts that this node has not seen, are known only where they run.
template <typename Words>
bool may_have_effects(const ServerContext& server, CommandId id, const Words& words) {
  if (id == CommandId::eval) {
    return words[1].size() > kScriptBytesMax || !read_script_header(words[1]).no_writes;
  }
  if (id == CommandId::evalsha) {
    const std::string* const text = server.scripts.find(words[1]);
    return text == nullptr || !read_script_header(*text).no_writes;
  }
  return runs_script(id) ? id == CommandId::fcall : has_effects(id);
}

}  // namespace

// What is refused anyway is refused at once.
bool Connection::is_held(Arguments words) const {
  const CommandSpec* const spec = words.empty() ? nullptr : find_called(words);
  if (spec == nullptr || !arity_matches(*spec, words.size()) ||
      (!client_.authenticated && !is_allowed_unauthenticated(spec->id))) {
    return false;
  }
  const auto& queue = client_.transaction.queue;
  const bool commits = spec->id == CommandId::ostraka_commit && client_.open != nullptr &&
                       !client_.open->is_read_only();
  const bool writes =
      commits || may_have_effects(server_, spec->id, words) ||
      (spec->id == CommandId::exec && std::ranges::any_of(queue, [this](const auto& queued) {
         return may_have_effects(server_, queued.id, queued.words);
       }));
  return server_.pause.holds(writes);
}

// The request stays in the stream, and is presented again.
void Connection::wait_for_pause() {
  parser_.next();
  is_paused_ = true;
  client_.blocked = true;
  stop_reading();
}

void Connection::end_pause() {
  if (is_paused_) {
    is_paused_ = false;
    client_.blocked = false;
    read_on_next_turn();
  }
}

}  // namespace ostraka::gateway::resp
