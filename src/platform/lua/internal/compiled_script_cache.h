// Cache of compiled scripts and libraries, keyed by the digest of their text.
//
// Bounded; the oldest entry is evicted first. The values live in the registry of one Lua state.
#pragma once

#include "platform/lua/lua_interpreter.h"

#include <lua.hpp>

#include <cstddef>
#include <deque>
#include <string>
#include <unordered_map>

namespace ostraka::script {

class CompiledScriptCache {
 public:
  explicit CompiledScriptCache(const Options& options) : options_(options) {}

  // Pushes the cached value. If there is none, returns false and pushes nothing.
  [[nodiscard]] bool push(lua_State* lua, const std::string& digest) const;
  // Caches the value on top of the stack, without popping it.
  void keep(lua_State* lua, const std::string& digest, std::size_t text_bytes);

 private:
  struct Entry {
    int reference;  // in the registry
    std::size_t text_bytes;
  };
  void make_room(lua_State* lua, std::size_t text_bytes);

  const Options& options_;
  std::unordered_map<std::string, Entry> by_digest_;
  std::deque<std::string> order_;
  std::size_t text_bytes_ = 0;
};

}  // namespace ostraka::script
