// Values of Lua that were made of a text (functions, libraries), by the digest of the text.
//
// Bounded; the oldest goes first. They live in the registry of one state of Lua.
#pragma once

#include "script/lua_interpreter.h"

#include <lua.hpp>

#include <cstddef>
#include <deque>
#include <string>
#include <unordered_map>

namespace ostraka::script {

class CompiledScriptCache {
 public:
  explicit CompiledScriptCache(const Options& options) : options_(options) {}

  // Pushes the value; false: there is none, nothing was pushed.
  [[nodiscard]] bool push(lua_State* lua, const std::string& digest) const;
  // Keeps the value on the top, which stays there.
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
