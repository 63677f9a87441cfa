#include "platform/lua/internal/sandbox.h"

#include "platform/lua/internal/guards.h"
#include "platform/lua/internal/machine.h"

#include <cmath>
#include <initializer_list>
#include <utility>

extern "C" {
#include <lua-bitop.h>
}

namespace ostraka::script {
namespace {

// A protected table is an empty proxy for the real table. Its metatable holds the real table under
// the address of this constant.
const char kRealTable = 0;
// Registry: the real table of globals.
const char kGlobals = 0;
// Registry: the globals that function libraries see.
const char kLibraryGlobals = 0;

constexpr const char* kReadOnly = "Attempt to modify a readonly table";

// Pushes the real table of a proxy. For any other value, returns false and pushes nothing.
bool push_real(lua_State* lua, int index) {
  if (!lua_istable(lua, index) || lua_getmetatable(lua, index) == 0) {
    return false;
  }
  lua_pushlightuserdata(lua, const_cast<char*>(&kRealTable));
  lua_rawget(lua, -2);
  lua_remove(lua, -2);
  if (lua_istable(lua, -1)) {
    return true;
  }
  lua_pop(lua, 1);
  return false;
}

int refuse_assignment(lua_State* lua) { return luaL_error(lua, "%s", kReadOnly); }

int refuse_unknown_global(lua_State* lua) {
  const char* const name = lua_tostring(lua, 2);
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    name == nullptr ? "?" : name);
}

// Replaces the table on top of the stack with a read-only proxy.
void protect(lua_State* lua) {
  lua_newtable(lua);           // real, proxy
  lua_createtable(lua, 0, 4);  // real, proxy, metatable
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pushlightuserdata(lua, const_cast<char*>(&kRealTable));
  lua_pushvalue(lua, -4);
  lua_rawset(lua, -3);
  lua_pushcfunction(lua, refuse_assignment);
  lua_setfield(lua, -2, "__newindex");
  lua_pushboolean(lua, 0);
  lua_setfield(lua, -2, "__metatable");  // hides it from getmetatable()
  lua_setmetatable(lua, -2);
  lua_remove(lua, -2);
}

// Calls the function that a guard wraps, which is its first upvalue. Lua's library functions need
// no frame of their own.
int call_guarded(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(1))(lua); }

int change_first(lua_State* lua) {
  return is_protected(lua, 1) ? refuse_change(lua) : call_guarded(lua);
}

int read_first(lua_State* lua) {
  if (push_real(lua, 1)) {
    lua_replace(lua, 1);
  }
  return call_guarded(lua);
}

// Wraps the named fields of the table on top of the stack with a guard.
void guard(lua_State* lua, lua_CFunction function, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    lua_getfield(lua, -1, name);
    lua_pushcclosure(lua, function, 1);
    lua_setfield(lua, -2, name);
  }
}

// pairs() of a protected table iterates over the real table, but must not expose it.
int pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushvalue(lua, lua_upvalueindex(1));  // next, guarded
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

// pcall() as in Redis 7: an error table from redis.call() is returned as its text.
int protected_call(lua_State* lua) {
  luaL_checkany(lua, 1);
  const int status = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0);
  if (status != 0 && lua_istable(lua, -1)) {
    lua_getfield(lua, -1, "err");
    if (lua_isstring(lua, -1) != 0) {
      lua_replace(lua, -2);
    } else {
      lua_pop(lua, 1);
    }
  }
  lua_pushboolean(lua, status == 0 ? 1 : 0);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

int load_text(lua_State* lua, const char* text, std::size_t size, const char* name) {
  if (compile(lua, {text, size}, name) == 0) {
    return 1;
  }
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int load_string(lua_State* lua) {
  std::size_t size = 0;
  const char* const text = luaL_checklstring(lua, 1, &size);
  return load_text(lua, text, size, luaL_optstring(lua, 2, text));
}

// load(function): concatenates the chunks first, so that bytecode can be detected.
int load_chunks(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  const char* const name = luaL_optstring(lua, 2, "=(load)");
  luaL_Buffer text;  // has no destructor, which matters because the script may pause here
  luaL_buffinit(lua, &text);
  while (true) {
    lua_pushvalue(lua, 1);
    lua_call(lua, 0, 1);
    if (lua_isnil(lua, -1) || (lua_isstring(lua, -1) != 0 && lua_objlen(lua, -1) == 0)) {
      break;
    }
    if (lua_isstring(lua, -1) == 0) {
      return luaL_error(lua, "reader function must return a string");
    }
    luaL_addvalue(&text);
  }
  lua_pop(lua, 1);
  luaL_pushresult(&text);
  std::size_t size = 0;
  const char* const whole = lua_tolstring(lua, -1, &size);
  return load_text(lua, whole, size, name);
}

// Supports collecting and counting. Options that would affect later scripts are ignored.
int collect_garbage(lua_State* lua) {
  static const char* const kOptions[] = {"collect", "count",    "step",       "stop",
                                         "restart", "setpause", "setstepmul", nullptr};
  const int option = luaL_checkoption(lua, 1, "collect", kOptions);
  if (option == 1) {
    lua_pushnumber(lua, lua_gc(lua, LUA_GCCOUNT, 0) + lua_gc(lua, LUA_GCCOUNTB, 0) / 1024.0);
    return 1;
  }
  if (option == 0 || option == 2) {
    Machine::of(lua).spend(static_cast<std::uint32_t>(lua_gc(lua, LUA_GCCOUNT, 0)));
    lua_gc(lua, LUA_GCCOLLECT, 0);
  }
  lua_pushinteger(lua, 0);
  return 1;
}

// The drand48() generator as Redis uses it; returns 31 bits.
std::uint32_t draw(std::uint64_t& state) {
  constexpr std::uint64_t kMask = (std::uint64_t{1} << 48U) - 1;
  state = (state * 0x5DEECE66D + 0xB) & kMask;
  return static_cast<std::uint32_t>(state >> 17U);
}

int math_random(lua_State* lua) {
  constexpr std::uint32_t kMax = 0x7fffffff;
  const double drawn = static_cast<double>(draw(Machine::of(lua).random) % kMax) / kMax;
  const int arguments = lua_gettop(lua);
  if (arguments == 0) {
    lua_pushnumber(lua, drawn);
    return 1;
  }
  if (arguments > 2) {
    return luaL_error(lua, "wrong number of arguments");
  }
  const double low = arguments == 1 ? 1 : luaL_checkint(lua, 1);
  const double high = luaL_checkint(lua, arguments);
  luaL_argcheck(lua, low <= high, arguments, "interval is empty");
  lua_pushnumber(lua, std::floor(drawn * (high - low + 1)) + low);
  return 1;
}

int math_randomseed(lua_State* lua) {
  const auto seed = static_cast<std::uint32_t>(luaL_checkint(lua, 1));
  Machine::of(lua).random = (std::uint64_t{seed} << 16U) | 0x330E;
  return 0;
}

void open_library(lua_State* lua, const char* name, lua_CFunction open) {
  lua_pushcfunction(lua, open);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

// Copies the named globals into the table on top of the stack.
void take_over(lua_State* lua, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    lua_getglobal(lua, name);
    lua_setfield(lua, -2, name);
  }
}

// Copies a library likewise, after modifying it with `adapt` and protecting it.
void take_library(lua_State* lua, const char* name, void (*adapt)(lua_State*)) {
  lua_getglobal(lua, name);
  adapt(lua);
  protect(lua);
  lua_setfield(lua, -2, name);
}

void set_function(lua_State* lua, const char* name, lua_CFunction function) {
  lua_pushcfunction(lua, function);
  lua_setfield(lua, -2, name);
}

void adapt_table(lua_State* lua) { guard(lua, change_first, {"insert", "remove", "sort"}); }

void adapt_string(lua_State* lua) {
  replace_searches(lua);
  // ("x"):upper() finds the functions here; scripts cannot reach this table.
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_pushboolean(lua, 0);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 2);
}

void adapt_math(lua_State* lua) {
  set_function(lua, "random", math_random);
  set_function(lua, "randomseed", math_randomseed);
}

void adapt_bit(lua_State* lua) { guard(lua, checked_tohex, {"tohex"}); }

void leave_as_is(lua_State* /*lua*/) {}

// Copies the functions of the base library into the globals table on top of the stack.
void take_functions(lua_State* lua) {
  take_over(lua, {"assert", "error", "gcinfo", "getmetatable", "ipairs", "next", "rawequal",
                  "rawget", "rawset", "select", "setmetatable", "tonumber", "tostring", "type",
                  "xpcall", "_VERSION"});
  guard(lua, change_first, {"rawset", "setmetatable"});
  guard(lua, read_first, {"rawget", "next"});
  lua_getfield(lua, -1, "next");
  lua_pushcclosure(lua, pairs, 1);
  lua_setfield(lua, -2, "pairs");
  set_function(lua, "unpack", checked_unpack);
  set_function(lua, "pcall", protected_call);
  set_function(lua, "load", load_chunks);
  set_function(lua, "loadstring", load_string);
  set_function(lua, "collectgarbage", collect_garbage);
}

// Makes the table on top of the stack read-only, with _G referring to itself.
void finish_globals(lua_State* lua) {
  lua_pushvalue(lua, -1);
  protect(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "_G");
  lua_insert(lua, -2);  // proxy, real
  lua_createtable(lua, 0, 1);
  lua_pushcfunction(lua, refuse_unknown_global);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);
  lua_pop(lua, 1);
}

// Creates the globals for function libraries, which differ only in `redis`. The globals table is on
// top of the stack and stays there.
void open_library_globals(lua_State* lua) {
  lua_newtable(lua);
  for (lua_pushnil(lua); lua_next(lua, -3) != 0;) {
    lua_pushvalue(lua, -2);
    lua_insert(lua, -2);
    lua_rawset(lua, -4);
  }
  lua_pushcfunction(lua, open_redis);
  lua_call(lua, 0, 1);
  set_function(lua, "register_function", register_function);
  protect(lua);
  lua_setfield(lua, -2, "redis");
  finish_globals(lua);
  lua_pushlightuserdata(lua, const_cast<char*>(&kLibraryGlobals));
  lua_insert(lua, -2);
  lua_rawset(lua, LUA_REGISTRYINDEX);
}

}  // namespace

bool is_protected(lua_State* lua, int index) {
  if (!push_real(lua, index)) {
    return false;
  }
  lua_pop(lua, 1);
  return true;
}

int refuse_change(lua_State* lua) {
  lua_pushstring(lua, kReadOnly);
  return lua_error(lua);
}

void set_global(lua_State* lua, const char* name) {
  lua_pushlightuserdata(lua, const_cast<char*>(&kGlobals));
  lua_rawget(lua, LUA_REGISTRYINDEX);
  lua_insert(lua, -2);
  lua_pushstring(lua, name);
  lua_insert(lua, -2);
  lua_rawset(lua, -3);
  lua_pop(lua, 1);
}

void open_sandbox(lua_State* lua) {
  open_library(lua, "", luaopen_base);
  open_library(lua, LUA_TABLIBNAME, luaopen_table);
  open_library(lua, LUA_STRLIBNAME, luaopen_string);
  open_library(lua, LUA_MATHLIBNAME, luaopen_math);
  const std::pair<const char*, lua_CFunction> more[] = {{"cjson", open_json},
                                                        {"bit", luaopen_bit},
                                                        {"cmsgpack", open_message_pack},
                                                        {"struct", open_struct},
                                                        {"redis", open_redis}};
  for (const auto& [name, open] : more) {
    lua_pushcfunction(lua, open);
    lua_call(lua, 0, 1);
    lua_setglobal(lua, name);
  }
  lua_newtable(lua);
  lua_pushlightuserdata(lua, const_cast<char*>(&kGlobals));
  lua_pushvalue(lua, -2);
  lua_rawset(lua, LUA_REGISTRYINDEX);
  take_functions(lua);
  take_library(lua, "table", adapt_table);
  take_library(lua, "string", adapt_string);
  take_library(lua, "math", adapt_math);
  take_library(lua, "bit", adapt_bit);
  for (const char* name : {"coroutine", "cjson", "cmsgpack", "struct", "redis"}) {
    take_library(lua, name, leave_as_is);
  }
  open_library_globals(lua);
  finish_globals(lua);
  lua_replace(lua, LUA_GLOBALSINDEX);
}

void use_library_globals(lua_State* lua) {
  lua_pushlightuserdata(lua, const_cast<char*>(&kLibraryGlobals));
  lua_rawget(lua, LUA_REGISTRYINDEX);
  lua_setfenv(lua, -2);
}

}  // namespace ostraka::script
