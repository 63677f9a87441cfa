#include "platform/lua/internal/compiled_script_cache.h"

namespace ostraka::script {

bool CompiledScriptCache::push(lua_State* lua, const std::string& digest) const {
  const auto found = by_digest_.find(digest);
  if (found == by_digest_.end()) {
    return false;
  }
  lua_rawgeti(lua, LUA_REGISTRYINDEX, found->second.reference);
  return true;
}

void CompiledScriptCache::keep(lua_State* lua, const std::string& digest, std::size_t text_bytes) {
  if (text_bytes > options_.compiled_text_bytes_max) {
    return;
  }
  make_room(lua, text_bytes);
  lua_pushvalue(lua, -1);
  const int reference = luaL_ref(lua, LUA_REGISTRYINDEX);
  by_digest_.emplace(digest, Entry{.reference = reference, .text_bytes = text_bytes});
  order_.push_back(digest);
  text_bytes_ += text_bytes;
}

void CompiledScriptCache::make_room(lua_State* lua, std::size_t text_bytes) {
  while (!order_.empty() && (order_.size() >= options_.compiled_max ||
                             text_bytes_ + text_bytes > options_.compiled_text_bytes_max)) {
    const auto oldest = by_digest_.find(order_.front());
    luaL_unref(lua, LUA_REGISTRYINDEX, oldest->second.reference);
    text_bytes_ -= oldest->second.text_bytes;
    by_digest_.erase(oldest);
    order_.pop_front();
  }
}

}  // namespace ostraka::script
