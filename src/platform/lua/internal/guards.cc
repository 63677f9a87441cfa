#include "platform/lua/internal/guards.h"

#include <algorithm>
#include <bit>
#include <cstdint>

namespace ostraka::script {
namespace {

// The low 32 bits of a number, rounded the way lua-bitop converts its arguments.
std::int32_t low_bits(double number) {
  constexpr double kMovesIntegerIntoMantissa = 0x1.8p52;
  return static_cast<std::int32_t>(
      std::bit_cast<std::uint64_t>(number + kMovesIntegerIntoMantissa));
}

}  // namespace

// Lua 5.1 does not verify bytecode, so crafted bytecode can read and write any memory.
bool is_bytecode(base::ByteView text) { return text.starts_with(LUA_SIGNATURE[0]); }

// The parser does not protect the chunk name from the garbage collector (CVE-2025-49844). Parsing
// from a buffer runs no script code that could start a collection, and the copy on the stack keeps
// the interned name alive in any case.
int compile(lua_State* lua, base::ByteView text, const char* chunk_name) {
  if (is_bytecode(text)) {
    lua_pushliteral(lua, "compiled code is not accepted");
    return LUA_ERRSYNTAX;
  }
  lua_pushstring(lua, chunk_name);
  const int status = luaL_loadbuffer(lua, text.data(), text.size(), chunk_name);
  lua_remove(lua, -2);
  return status;
}

// Lua counts the results in an int, which overflows for a wide range (CVE-2025-46817).
int checked_unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const std::int64_t first = luaL_optint(lua, 2, 1);
  const std::int64_t last = lua_isnoneornil(lua, 3) ? static_cast<std::int64_t>(lua_objlen(lua, 1))
                                                    : luaL_checkint(lua, 3);
  const std::int64_t count = std::max<std::int64_t>(last - first + 1, 0);
  if (count > LUAI_MAXCSTACK || lua_checkstack(lua, static_cast<int>(count)) == 0) {
    return luaL_error(lua, "too many results to unpack");
  }
  for (std::int64_t index = first; index <= last; ++index) {
    lua_rawgeti(lua, 1, static_cast<int>(index));
  }
  return static_cast<int>(count);
}

// lua-bitop negates a negative width before it limits the width to its buffer. The smallest int
// stays negative and passes the limit (CVE-2024-31449).
int checked_tohex(lua_State* lua) {
  constexpr std::int32_t kDigitsMax = 8;
  if (lua_isnumber(lua, 2) != 0) {
    lua_pushinteger(lua, std::clamp(low_bits(lua_tonumber(lua, 2)), -kDigitsMax, kDigitsMax));
    lua_replace(lua, 2);
  }
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

}  // namespace ostraka::script
