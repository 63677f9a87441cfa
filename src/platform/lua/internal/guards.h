// Guards that keep scripts away from known bugs of Lua 5.1.5 and lua-bitop. SECURITY.md lists the
// advisories. The guards of lua-cjson are in json.cc.
#pragma once

#include "base/bytes.h"

#include <lua.hpp>

namespace ostraka::script {

// The only way in which text reaches Lua's parser. Pushes the compiled function or an error
// message, and returns the status of luaL_loadbuffer(). Bytecode is a syntax error.
[[nodiscard]] int compile(lua_State* lua, base::ByteView text, const char* chunk_name);
[[nodiscard]] bool is_bytecode(base::ByteView text);

// Replaces Lua's unpack().
int checked_unpack(lua_State* lua);
// Wraps bit.tohex(), which is its first upvalue.
int checked_tohex(lua_State* lua);

}  // namespace ostraka::script
